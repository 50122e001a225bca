import { mkdirSync, readFileSync, rmSync, statSync, truncateSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import type { LabServer } from '../../../lab/cluster/server.ts'
import { listDirectory } from '../../../src/base/platform/files.ts'
import { loadOrCreateTlsIdentity } from '../../../src/cluster/pki/identity.ts'
import { callAsAdmin } from '../../support/admin.ts'
import { TestCluster } from '../../support/cluster.ts'
import { until } from '../../support/until.ts'

const names = ['ts01', 'ts02', 'ts03']
// The tests share one cluster. Each recovers from its corruption, except the last.
let cluster: TestCluster
beforeAll(async () => {
  cluster = new TestCluster()
  await cluster.form()
})
afterAll(() => cluster.end())

const readLog = ({ paths }: LabServer) => readFileSync(paths.logs['cts-auth'], 'utf8')

/** Replaces a file with a directory, as a faulty restore script might. */
function replaceWithDirectory(path: string): void {
  rmSync(path)
  mkdirSync(join(path, 'inside'), { recursive: true })
}

/** Lists the quarantined copies of a file. */
const listQuarantined = (path: string) =>
  listDirectory(dirname(path))
    .map((name) => join(dirname(path), name))
    .filter((candidate) => candidate.startsWith(`${path}.damaged-`))

const readMonitoredMaster = async (name: string) => {
  const reply = await callAsAdmin(
    cluster.getServer(name),
    'sentinel',
    'SENTINEL',
    'GET-MASTER-ADDR-BY-NAME',
    'netq',
  )
  return (reply as string[])[0]
}

test('a Sentinel whose file has a different master in the same epoch converges with the others', async () => {
  const [a, b, c] = cluster.addresses as [string, string, string]
  expect((await cluster.waitForAgreement(names)).master).toBe(a)
  const { services, paths } = cluster.getServer('ts03')
  await services.stop('cts-auth')
  await services.stop('sentinel')
  // Reproduce the result of two failovers in one epoch.
  const config = readFileSync(paths.sentinelConfig, 'utf8')
  const other = config
    .replace(`sentinel monitor netq ${a} `, `sentinel monitor netq ${b} `)
    .replace(`sentinel known-replica netq ${b} `, `sentinel known-replica netq ${a} `)
  expect(other).not.toBe(config)
  writeFileSync(paths.sentinelConfig, other)
  await services.start('sentinel')
  await until('it monitors the wrong master', async () => (await readMonitoredMaster('ts03')) === b)
  await services.start('cts-auth')
  const change = cluster.addServers('ts01', [a, c, b])
  await until('it monitors the right master', async () => (await readMonitoredMaster('ts03')) === a)
  expect(await change).toMatchObject({ status: 0 })
  expect((await cluster.waitForAgreement(names)).master).toBe(a)
})

test('repairs and logs files that were replaced by directories, and keeps its certificate', async () => {
  const server = cluster.getServer('ts03')
  const { paths } = server
  const fingerprint = loadOrCreateTlsIdentity(paths).fingerprint
  const files = [
    paths.clusterState,
    paths.identityKey,
    paths.identityCertificate,
    paths.secrets,
    paths.serviceSecrets,
    paths.adminPassword,
    paths.redisConfig,
    paths.sentinelConfig,
    paths.httpsCertificate,
    paths.storeKey,
    paths.storeCertificate,
    paths.peerCaBundle,
  ]
  await server.kill()
  for (const file of files) replaceWithDirectory(file)
  await server.start()
  await cluster.waitForAgreement(names)
  expect(loadOrCreateTlsIdentity(paths).fingerprint).toBe(fingerprint)
  for (const file of files) {
    const quarantined = listQuarantined(file)
    expect(quarantined.map(listDirectory), file).toEqual([['inside']])
    expect(readLog(server)).toContain(file)
    expect(readLog(server)).toContain(quarantined[0])
  }
})

test('rewrites corrupt backup copies of its files', async () => {
  const server = cluster.getServer('ts03')
  const { paths } = server
  const files = [paths.clusterStateCopy, paths.identityCopy, paths.secretsCopy]
  await server.kill()
  for (const file of files) replaceWithDirectory(file)
  await server.start()
  await cluster.waitForAgreement(names)
  for (const file of files) {
    expect(statSync(file).mode & 0o777).toBe(0o600)
    expect(listQuarantined(file).map(listDirectory), file).toEqual([['inside']])
  }
})

test('rejoins the cluster when both the key and its copy are lost', async () => {
  const server = cluster.getServer('ts02')
  const { paths } = server
  await server.kill()
  rmSync(paths.secretsCopy)
  writeFileSync(paths.secrets, 'garbage')
  await server.start()
  await cluster.waitForAgreement(names)
  expect(readLog(server)).toContain(
    `${paths.secrets} is corrupt and was moved to ${listQuarantined(paths.secrets)[0]}`,
  )
})

test.each([
  ['truncated', (path: string) => truncateSync(path, 20)],
  ['empty', (path: string) => truncateSync(path, 0)],
  ['garbage', (path: string) => writeFileSync(path, 'garbage')],
])('repairs files that are %s', async (_, corrupt) => {
  const server = cluster.getServer('ts02')
  const { paths } = server
  await server.kill()
  for (const file of [paths.clusterState, paths.identityCertificate, paths.secrets, paths.adminPassword])
    corrupt(file)
  await server.start()
  await cluster.waitForAgreement(names)
})

test('rewrites configuration files that become directories on a running master', async () => {
  const server = cluster.getServer('ts01')
  const { paths } = server
  const files = [paths.redisConfig, paths.sentinelConfig]
  for (const file of files) replaceWithDirectory(file)
  await server.services.restart('cts-auth')
  // Sentinel's file is repaired first, and that of Redis after a switchover.
  await until('the Sentinel has its file', () => listQuarantined(paths.sentinelConfig).length === 1)
  const { master } = await cluster.waitForAgreement(names)
  expect(master).toBe(server.address)
  await cluster.addServers('ts01', [cluster.addresses[1]!, cluster.addresses[0]!, cluster.addresses[2]!])
  await until('Redis has its file', () => listQuarantined(paths.redisConfig).length === 1)
  await cluster.waitForAgreement(names)
})

test('logs the trust command to run when both the certificate and its copy are lost', async () => {
  const server = cluster.getServer('ts03')
  const { paths } = server
  await server.kill()
  rmSync(paths.identityCertificate)
  rmSync(paths.identityCopy)
  await server.start()
  await cluster.waitUntilResponsive('ts03')
  const [, command = ''] =
    /On one of the peers, run: netq (config ts trust server .*)$/m.exec(readLog(server)) ?? []
  const { out } = await cluster.netq('ts01', ...command.split(' '))
  for (const expectLogged of ['is now trusted', 'It is also trusted on']) expect(out).toContain(expectLogged)
  await cluster.waitForAgreement(names)
})

test('reports an unrecoverable file and leaves it untouched', async () => {
  const server = cluster.getServer('ts03')
  const { paths } = server
  const expectLogged = (message: string) =>
    until(`it logs: ${message}`, () => readLog(server).split('\n').at(-2)!.includes(message))
  await server.kill()
  rmSync(paths.clusterStateCopy)
  replaceWithDirectory(paths.clusterState)
  await server.services.start('cts-auth')
  await expectLogged(
    `cannot start: ${paths.clusterState} is corrupt. Nothing was changed. Restore the file, or remove it`,
  )
  expect(listDirectory(paths.clusterState)).toEqual(['inside'])
})
