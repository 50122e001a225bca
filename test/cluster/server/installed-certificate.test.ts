import { execFile } from 'node:child_process'
import { X509Certificate } from 'node:crypto'
import { copyFileSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { afterAll, beforeAll, expect, test } from 'vitest'
import type { LabServer } from '../../../lab/cluster/server.ts'
import { TestCluster } from '../../support/cluster.ts'
import { TestCa } from '../../support/test-ca.ts'
import { until } from '../../support/until.ts'

let cluster: TestCluster
let server: LabServer
let ca: TestCa
beforeAll(async () => {
  cluster = new TestCluster(1)
  server = cluster.servers[0]!
  server.startsNetqdOnDemand = false
  ca = new TestCa(join(cluster.folder, 'ca'))
  await cluster.form()
})
afterAll(() => cluster.end())

const ts = (...words: string[]) => cluster.netq('ts01', 'config', 'ts', ...words)
const show = async () => JSON.parse((await ts('show', 'certificate', 'json')).out)
const curl = (...argv: string[]) => promisify(execFile)('curl', ['-sS', '--noproxy', '*', ...argv])
const waitUntilTrusted = (caPath: string, name: string) =>
  until(`curl trusts ${name}`, async () => {
    await curl(
      '--cacert',
      caPath,
      '--connect-to',
      `::${server.address}:`,
      `https://${name}:9002/api/v1/agents`,
    )
    return true
  })

test('an operator installs, renews and deletes a certificate without a restart', async () => {
  expect(await show()).toMatchObject({ status: 'generated', names: expect.arrayContaining([server.address]) })
  await waitUntilTrusted(server.paths.identityCertificate, server.address)

  const first = ca.issue('DNS:one.example.net')
  const second = ca.issue('DNS:two.example.net')
  expect(await ts('add', 'certificate', first.certificatePath, 'key', second.keyPath)).toMatchObject({
    status: 1,
    err: 'Cannot install the certificate: the key does not match the certificate. Nothing was changed.\n',
  })
  expect((await ts('add', 'certificate', '/dev/zero', 'key', first.keyPath)).err).toContain('exceeds 64 kB')
  expect(await ts('add', 'certificate', first.certificatePath, 'key', first.keyPath)).toMatchObject({
    status: 0,
    out: expect.stringMatching(/^Installed the certificate for one\.example\.net on this server\./),
  })
  await waitUntilTrusted(ca.rootPath, 'one.example.net')

  copyFileSync(second.certificatePath, server.paths.operatorCertificate)
  await until('the mismatch is shown', async () =>
    (await ts('show', 'certificate')).out.includes('are not in use: the key does not match the certificate.'),
  )
  copyFileSync(second.keyPath, server.paths.operatorKey)
  await waitUntilTrusted(ca.rootPath, 'two.example.net')
  const { fingerprint256, validToDate } = new X509Certificate(second.certificate)
  const validUntil = validToDate.getTime() / 1000
  expect(await show()).toMatchObject({ status: 'valid', validUntil, problem: null })
  expect((await ts('show', 'server', server.address)).out).toMatch(
    new RegExp(`HTTPS fingerprint +${fingerprint256}`),
  )
  expect(JSON.parse((await ts('show', 'server', server.address, 'json')).out).report).toMatchObject({
    installedCertificate: { validUntil },
  })
  await until('the metric has the expiry', async () => {
    const { stdout } = await curl(`http://${server.address}:9003/metrics`)
    return stdout.includes(`\nnetq_certificate_expiry_timestamp_seconds ${validUntil}\n`)
  })
  expect(readFileSync(server.paths.logs['cts-auth'], 'utf8')).not.toContain(first.key.split('\n')[2])

  expect(await ts('del', 'certificate')).toMatchObject({ status: 0 })
  expect(await show()).toMatchObject({ status: 'generated', problem: null })
  expect(await ts('del', 'certificate')).toMatchObject({ status: 1 })
})
