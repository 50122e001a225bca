import { cpSync, existsSync, readFileSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { LabServer } from '../../../lab/cluster/server.ts'
import { isOnMisplacedServer } from '../../../src/agent/identity/misplaced-server.ts'
import { readSecrets } from '../../../src/base/config/secrets.ts'
import { loadOrCreateTlsIdentity } from '../../../src/cluster/pki/identity.ts'
import { callDaemon } from '../../../src/http/client/rpc-client.ts'
import { callAsAdmin } from '../../support/admin.ts'
import { enableBreakpoints } from '../../support/breakpoint.ts'
import { tryLogins } from '../../support/cluster-key.ts'
import { expectAccurateResult, interruptChange } from '../../support/interrupted.ts'
import { cluster, getServer, loadedClusterForAll } from '../../support/loaded-cluster.ts'
import { until } from '../../support/until.ts'

enableBreakpoints()
loadedClusterForAll()

const ts = (on: string, ...words: string[]) => cluster.netq(on, 'config', 'ts', ...words)
const toNames = (addresses: readonly string[]) => addresses.map((ip) => getServer(ip).name)

/** Waits until the last replacement has rotated the key. Returns the master, then the replicas by age. */
async function waitForRoles(): Promise<[LabServer, LabServer, LabServer]> {
  const names = toNames(cluster.addresses)
  await expect
    .poll(async () => JSON.parse((await ts(names[0]!, 'show', 'server', 'json')).out).clusterKey)
    .toMatchObject({ state: 'current' })
  const master = getServer((await cluster.waitForAgreement(names)).master)
  const [older, newer] = cluster.servers.filter((server) => server !== master)
  return [master, older!, newer!]
}

let serverCount = 3

/** Adds a server without starting it. Its address is new, because members keep the pins of former ones. */
function createServer(): LabServer {
  const name = `ts${String(++serverCount).padStart(2, '0')}`
  const address = cluster.addresses[0]!.replace(/\d+$/, String(10 + serverCount))
  const server = new LabServer(name, address, join(cluster.folder, name))
  server.startsNetqdOnDemand = true
  cluster.add(server)
  return server
}

async function startServer(): Promise<LabServer> {
  const server = createServer()
  await cluster.start()
  await cluster.waitUntilResponsive(server.name)
  return server
}

/** Expects the members to have every change, and leaves only them to the next test. */
async function finishReplacement(replaced: LabServer): Promise<void> {
  const members = cluster.servers.filter((server) => server !== replaced)
  expect(await cluster.findViolations(members.map(({ name }) => name))).toBe('')
  await replaced.kill()
  cluster.servers.splice(cluster.servers.indexOf(replaced), 1)
}

test('replaces a stopped replica as the NetQ 1.2 HA guide instructs, revokes its passwords and keeps it out', async () => {
  const [master, kept, replaced] = await waitForRoles()
  const fresh = await startServer()
  await replaced.kill()
  const members = [master, kept, fresh]
  const order = members.map(({ address }) => address)
  expect((await cluster.addServers(master.name, order)).out).toContain(
    `Now run the same command on ${fresh.address}`,
  )
  for (const { name } of [kept, fresh]) expect((await cluster.addServers(name, order)).status).toBe(0)
  expect(await cluster.waitForAgreement(toNames(order))).toEqual({
    master: master.address,
    order: order.join(' '),
  })
  expect(await tryLogins(members, readSecrets(replaced.paths)!)).toEqual(['rejected'])
  await replaced.start()
  await cluster.waitUntilStandalone(replaced.name)
  await cluster.waitUntilHealthy(master.name)
  await finishReplacement(replaced)
})

test('replaces the master in one command, with a switchover first', async () => {
  const [master, next, third] = await waitForRoles()
  const fresh = await startServer()
  const order = [next.address, third.address, fresh.address]
  await cluster.addServers(fresh.name, order)
  const { status, out } = await cluster.addServers(next.name, order)
  expect(out).toContain(`The current master is ${master.address}; the new master will be ${next.address}`)
  expect(out).toContain(`${fresh.address} replaces ${master.address}.`)
  expect(status).toBe(0)
  expect(await cluster.waitForAgreement(toNames(order))).toEqual({
    master: next.address,
    order: order.join(' '),
  })
  await finishReplacement(master)
})

// test/unit/cluster/control/interruptions.test.ts interrupts every other step.
test('a replacement proceeds while cts-auth on the master is down, without changing the master', async () => {
  const [master, kept, replaced] = await waitForRoles()
  const fresh = await startServer()
  const order = [master.address, kept.address, fresh.address]
  await cluster.addServers(fresh.name, order)
  const hasSynced = () =>
    readFileSync(fresh.paths.logs['cts-auth'], 'utf8').includes(`replicating from ${master.address}`)
  const { out } = await interruptChange(
    kept,
    /adopt: /,
    master,
    () => cluster.addServers(kept.name, order),
    () => until('the new server has synced', hasSynced),
  )
  expect(out).not.toContain('Now run the same command')
  const now = await cluster.waitForAgreement(toNames(order))
  expectAccurateResult(out, now)
  expect(now).toEqual({ master: master.address, order: order.join(' ') })
  await cluster.waitUntilStandalone(replaced.name)
  await finishReplacement(replaced)
})

test('a replacement of the master names the server that is down and has not applied it yet', async () => {
  const [master, next, down] = await waitForRoles()
  const fresh = await startServer()
  const order = [next.address, down.address, fresh.address]
  const [b, c, d] = order
  await down.kill()
  await cluster.addServers(fresh.name, order)
  const { out, status } = await cluster.addServers(next.name, order)
  expect(out).toContain(
    `${b} is the master, ${d} is its replica, and both agree. ${c} is unreachable and will apply the change when it returns.\n`,
  )
  expect(status).toBe(0)
  await down.start()
  expect(await cluster.waitForAgreement(toNames(order))).toEqual({ master: b, order: order.join(' ') })
  await finishReplacement(master)
})

test('the members evict a replaced server whose cts-auth is down, so that it never becomes the master', async () => {
  const [master, kept, replaced] = await waitForRoles()
  const fresh = await startServer()
  await replaced.services.kill('cts-auth')
  const order = [master.address, kept.address, fresh.address]
  await cluster.addServers(fresh.name, order)
  const { out, status } = await cluster.addServers(master.name, order)
  expect(out).not.toContain('Now run the same command')
  expect(status).toBe(0)
  await cluster.waitForAgreement(toNames(order))
  await until('its Sentinel monitors no master and its Redis is fenced', async () => {
    const masters = await callAsAdmin(replaced, 'sentinel', 'SENTINEL', 'MASTERS')
    const [, followed] = (await callAsAdmin(replaced, 'redis', 'ROLE')) as string[]
    return (masters as unknown[]).length === 0 && followed === '127.0.0.1'
  })
  await master.kill()
  await until('another member is the master', async () =>
    (await cluster.showServers(kept.name)).some((line) => / master .* ok$/.test(line)),
  )
  await master.start()
  await replaced.services.start('cts-auth')
  await cluster.waitUntilStandalone(replaced.name)
  expect((await cluster.waitForAgreement(toNames(order))).order).toBe(order.join(' '))
  await finishReplacement(replaced)
})

test('a clone of a member says so, stays out, and joins with a new identity', async () => {
  const [master, original, lost] = await waitForRoles()
  const b = original.address
  const clone = createServer()
  const order = [master.address, b, clone.address]
  const names = toNames(order)
  for (const name of ['etc', 'var']) {
    const filter = (path: string) => existsSync(path) && !statSync(path).isSocket()
    cpSync(join(original.paths.root, name), join(clone.paths.root, name), { recursive: true, filter })
  }
  await cluster.start()
  await lost.kill()
  await until('the clone reports its status', async () => {
    expect(await cluster.showServers(clone.name)).toEqual([
      `${clone.address} unknown - clone or changed address`,
    ])
    return true
  })

  const reason = `${clone.address} has the identity of the cluster member ${b}: it is a clone`
  for (const name of names) {
    const { status, out, err } = await cluster.addServers(name, order)
    expect([status, out + err]).toEqual([1, expect.stringContaining(reason)])
  }
  expect(await ts(clone.name, 'check')).toMatchObject({ status: 2, out: expect.stringContaining(reason) })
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
  expect(await ts(original.name, 'renew', 'identity', 'yes')).toMatchObject({ status: 1 })

  // With one member left, the clone could have the only copy of what its original acknowledged.
  await original.services.stop('cts-auth')
  const listed = (await cluster.readServerList(master.name)).split(' ')
  const silent = listed.filter((ip) => ip !== master.address)
  const refused = await ts(clone.name, 'renew', 'identity', 'yes')
  expect([refused.status, refused.out + refused.err]).toEqual([
    1,
    expect.stringContaining(`no response from ${silent.join(', ')}`),
  ])
  await original.services.start('cts-auth')
  await until('the clone finds its original, and that the cluster accepts writes', async () => {
    expect(await callDaemon(clone.paths.ctsAuthSocket, '/v1/view')).toMatchObject({ acceptsWrites: true })
    expect((await ts(clone.name, 'renew', 'identity')).out).toContain(`It is a clone of ${b}`)
    return true
  })

  const renewed = await ts(clone.name, 'renew', 'identity', 'yes')
  expect(renewed).toMatchObject({ status: 0, out: expect.stringContaining(`It is a clone of ${b}`) })
  await until('cts-auth has exited', async () => !(await clone.services.running('cts-auth')))
  await clone.start()
  await cluster.waitUntilStandalone(clone.name)
  for (const name of [master.name, clone.name]) expect((await cluster.addServers(name, order)).status).toBe(0)
  await cluster.waitForAgreement(names)
  expect(loadOrCreateTlsIdentity(clone.paths).fingerprint).not.toBe(
    loadOrCreateTlsIdentity(original.paths).fingerprint,
  )
  expect(await isOnMisplacedServer(clone.paths)).toBe(false)
  expect(await cluster.findViolations(names)).toBe('')
})
