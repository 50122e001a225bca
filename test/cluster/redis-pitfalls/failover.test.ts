import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { connect as connectTls } from 'node:tls'
import { expect, test } from 'vitest'
import { openAdminConnection } from '../../../lab/cluster/admin-connection.ts'
import { REDIS_PORT } from '../../../src/store/client/constants.ts'
import { IngestSession } from '../../../src/store/ingest/session.ts'
import { AGENT_SECRET } from '../../support/acceptance.ts'
import { rig, useSharedRig } from '../../support/failover-rig-hooks.ts'
import { until } from '../../support/until.ts'

useSharedRig()

test('repeating the previous server list after a failover does not undo the failover', async () => {
  const [a, b, c] = await rig.waitForRoles()
  await rig.getServer(a).kill()
  await rig.waitForPromotion(b, c)
  await rig.getServer(a).start()
  const master = await rig.waitUntilHealthy()
  for (const { name } of rig.cluster.servers) {
    const { out, status } = await rig.add(name)
    expect(status).toBe(0)
    expect(out).toContain(`already ${rig.addresses.join(' ')}; ${master} is the master. Nothing was changed.`)
  }
  expect(await rig.waitUntilHealthy()).toBe(master)
  expect(await rig.isMaster(a)).toBe(false)
})

test('a write that no replica has is not acknowledged, although a bare WAIT would confirm it', async () => {
  const [a, b, c] = await rig.waitForRoles()
  await until('the master counts both replicas', async () => {
    return (await rig.redis(a, 'INFO', 'replication')).match(/state=online/g)?.length === 2
  })
  await rig.pause(b, 'redis')
  await rig.pause(c, 'redis')
  const [writer, agent] = await Promise.all([1, 2].map(() => openAdminConnection(rig.getServer(a))))
  await writer!.call('FCALL', 'netq_hello', 0, 'sw1', 'aa', 'bb', 1, AGENT_SECRET)
  expect(await readFirstReply(a, 'WAIT 2 600')).toBe(':2')
  await expect(
    new IngestSession(a, agent!, 'sw2', 'aa').hello(Date.now(), { secret: AGENT_SECRET }),
  ).rejects.toThrow(`no replica of ${a} acknowledged the write within 3000 ms`)
  for (const redis of [writer, agent]) redis!.disconnect()
  for (const ip of [b, c]) await rig.resume(ip, 'redis')
})

/** Returns Redis's reply to the very first command on a connection. */
function readFirstReply(host: string, command: string): Promise<string> {
  return new Promise((resolve, reject) => {
    const socket = connectTls({ host, port: REDIS_PORT, rejectUnauthorized: false }, () =>
      socket.write(`${command}\r\n`),
    )
    socket.once('error', reject)
    socket.once('data', (data) => {
      socket.destroy()
      resolve(data.toString().trim())
    })
  })
}

test('nothing is lost when a frozen master resumes after it was replaced', async () => {
  const [a, b, c] = await rig.waitForRoles()
  const load = await rig.load({ kind: 'agent', count: 3 })
  await rig.pause(a, 'redis')
  await rig.waitForPromotion(b, c)
  await rig.resume(a, 'redis')
  expect(await rig.waitUntilHealthy()).not.toBe(a)
  await rig.expectNothingLost(load)
})

test('a master that restarts empty right after a crash does not wipe its replicas', async () => {
  const [a] = await rig.waitForRoles()
  const load = await rig.load({ kind: 'agent', count: 3 })
  const { paths, services } = rig.getServer(a)
  await services.kill('redis')
  rmSync(paths.redisData, { recursive: true, force: true })
  expect(await rig.waitUntilHealthy()).not.toBe(a)
  await rig.expectNothingLost(load)
})

test('a returning old master accepts no writes, even from a client that connects directly', async () => {
  const [a, b, c] = await rig.waitForRoles()
  const load = await rig.load({ kind: 'agent', count: 3 })
  await rig.getServer(a).kill()
  await rig.waitForPromotion(b, c)
  let taken = 0
  let over = false
  const refusals = new Set<string>()
  const writer = (async () => {
    while (!over) {
      try {
        const redis = await openAdminConnection(rig.getServer(a))
        try {
          await redis.call('FCALL', 'netq_hello', 0, 'direct', 'aa', 'bb', 1, AGENT_SECRET)
          taken += 1
        } finally {
          redis.disconnect()
        }
      } catch (error) {
        refusals.add((error as Error).message.split(' ')[0]!)
      }
      await new Promise((resolve) => setTimeout(resolve, 2))
    }
  })()
  await rig.getServer(a).start()
  expect(await rig.waitUntilHealthy()).not.toBe(a)
  over = true
  await writer
  expect(taken).toBe(0)
  expect(refusals).toContain('READONLY')
  await rig.expectNothingLost(load)
})

test('a failover attempt that found no replica is retried in seconds, not minutes', async () => {
  const [a, b, c] = await rig.waitForRoles()
  const load = await rig.load({ kind: 'agent', count: 3 })
  const aborted = () => rig.sentinelLogs().match(/-failover-abort/g)?.length ?? 0
  const before = aborted()
  await rig.pause(b, 'redis')
  await rig.pause(c, 'redis')
  await rig.getServer(a).kill()
  await until('the first attempt is given up', () => aborted() > before)
  await rig.resume(b, 'redis')
  await rig.resume(c, 'redis')
  const start = Date.now()
  await rig.waitForPromotion(b, c)
  expect(Date.now() - start).toBeLessThan(30_000)
  await rig.getServer(a).start()
  await rig.waitUntilHealthy()
  await rig.expectNothingLost(load)
})

test('unprotected: writers that trust a reply lose what a frozen master accepted', async () => {
  const [a, b, c] = await rig.waitForRoles()
  const load = await rig.load({ kind: 'plain', count: 10 })
  await rig.pause(a, 'redis')
  await rig.waitForPromotion(b, c)
  await rig.resume(a, 'redis')
  const master = await rig.waitUntilHealthy()
  await load.quiet()
  expect((await load.check(rig.getServer(master))).lost).toBeGreaterThan(0)
})

// The cluster cannot be repaired afterward.
test('unprotected: an empty Redis that starts as master wipes its replicas', async () => {
  const [a, b] = await rig.waitForRoles()
  const load = await rig.load({ kind: 'plain', count: 2, replicas: 1 })
  await load.quiet()
  // Stop the Sentinels too, so that they miss the restart however busy the machine is.
  for (const server of rig.cluster.servers) await server.services.stop('cts-auth')
  for (const server of rig.cluster.servers) await server.services.stop('sentinel')
  const { paths, services } = rig.getServer(a)
  await services.kill('redis')
  rmSync(paths.redisData, { recursive: true, force: true })
  mkdirSync(paths.redisData)
  writeFileSync(paths.redisConfig, readFileSync(paths.redisConfig, 'utf8').replace(/^replicaof .*$/m, ''))
  await services.start('redis')
  await until('the replica has lost what was acknowledged', async () => {
    return (await load.check(rig.getServer(b))).lost > 0
  })
})
