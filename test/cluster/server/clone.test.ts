import { cpSync, existsSync, readFileSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { LabServer } from '../../../lab/cluster/server.ts'
import { isOnMisplacedServer } from '../../../src/agent/identity/misplaced-server.ts'
import { loadOrCreateTlsIdentity } from '../../../src/cluster/pki/identity.ts'
import { callDaemon } from '../../../src/http/client/rpc-client.ts'
import { TestCluster } from '../../support/cluster.ts'
import { until } from '../../support/until.ts'

const cluster = new TestCluster()
beforeAll(() => cluster.form())
afterAll(() => cluster.end())

const ts = (on: string, ...words: string[]) => cluster.netq(on, 'config', 'ts', ...words)

test('a clone of a member says so, stays out, and joins with a new identity', async () => {
  const [a, b, c] = cluster.addresses as [string, string, string]
  const original = cluster.getServer('ts02')
  const clone = new LabServer('ts04', a.replace(/\d+$/, '8'), join(cluster.folder, 'ts04'))
  const order = [a, b, clone.address]
  await cluster.load()
  for (const name of ['etc', 'var']) {
    const filter = (path: string) => existsSync(path) && !statSync(path).isSocket()
    cpSync(join(original.paths.root, name), join(clone.paths.root, name), { recursive: true, filter })
  }
  clone.startsNetqdOnDemand = true
  cluster.add(clone)
  await cluster.start()
  await cluster.getServer('ts03').kill()
  await until('the clone reports its status', async () => {
    expect(await cluster.showServers('ts04')).toEqual([`${clone.address} unknown - clone or changed address`])
    return true
  })

  const reason = `${clone.address} has the identity of the cluster member ${b}: it is a clone`
  for (const name of ['ts01', 'ts02', 'ts04']) {
    const { status, out, err } = await cluster.addServers(name, order)
    expect([status, out + err]).toEqual([1, expect.stringContaining(reason)])
  }
  expect(await ts('ts04', 'check')).toMatchObject({ status: 2, out: expect.stringContaining(reason) })
  expect([await clone.services.running('redis'), await clone.services.running('sentinel')]).toEqual([
    undefined,
    undefined,
  ])
  expect([await isOnMisplacedServer(clone.paths), await isOnMisplacedServer(original.paths)]).toEqual([
    true,
    false,
  ])
  expect(await callDaemon(clone.paths.ctsAuthSocket, '/v1/view')).toMatchObject({ servers: [] })
  expect(readFileSync(original.paths.clusterState, 'utf8')).not.toContain(clone.address)
  expect(await ts('ts02', 'renew', 'identity', 'yes')).toMatchObject({ status: 1 })

  // With one member left, the clone could have the only copy of what its original acknowledged.
  await original.services.stop('cts-auth')
  const refused = await ts('ts04', 'renew', 'identity', 'yes')
  expect([refused.status, refused.out + refused.err]).toEqual([
    1,
    expect.stringContaining(`no response from ${b}, ${c}`),
  ])
  await original.services.start('cts-auth')
  await until('the clone finds its original, and that the cluster accepts writes', async () => {
    expect(await callDaemon(clone.paths.ctsAuthSocket, '/v1/view')).toMatchObject({ acceptsWrites: true })
    expect((await ts('ts04', 'renew', 'identity')).out).toContain(`It is a clone of ${b}`)
    return true
  })

  const renewed = await ts('ts04', 'renew', 'identity', 'yes')
  expect(renewed).toMatchObject({ status: 0, out: expect.stringContaining(`It is a clone of ${b}`) })
  await until('cts-auth has exited', async () => !(await clone.services.running('cts-auth')))
  await clone.start()
  await cluster.waitUntilStandalone('ts04')
  for (const name of ['ts01', 'ts04']) expect((await cluster.addServers(name, order)).status).toBe(0)
  await cluster.waitForAgreement(['ts01', 'ts02', 'ts04'])
  expect(loadOrCreateTlsIdentity(clone.paths).fingerprint).not.toBe(
    loadOrCreateTlsIdentity(original.paths).fingerprint,
  )
  expect(await isOnMisplacedServer(clone.paths)).toBe(false)
  expect(await cluster.findViolations(['ts01', 'ts02', 'ts04'])).toBe('')
})
