import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { createConnection } from 'node:net'
import { dirname } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { REDIS_PORT } from '../../../src/store/client/constants.ts'
import { IngestSession } from '../../../src/store/ingest/session.ts'
import { connect } from '../../support/connection.ts'
import { FailoverRig } from '../../support/failover-rig.ts'
import { rig, useSharedRig } from '../../support/failover-rig-hooks.ts'
import { until } from '../../support/until.ts'

useSharedRig()

test('trap 20: the list of before, run again after a failover, does not undo it', async () => {
  const [a, b, c] = await rig.waitForRoles()
  await rig.getServer(a).kill()
  await rig.waitForPromotion(b, c)
  await rig.getServer(a).start()
  const master = await rig.waitUntilHealthy()
  for (const { name } of rig.cluster.servers) {
    const { out, status } = await rig.add(name)
    expect(status).toBe(0)
    expect(out).toContain(`already; ${master} is the master. Nothing was changed.`)
  }
  expect(await rig.waitUntilHealthy()).toBe(master)
  expect(await rig.isMaster(a)).toBe(false)
})

test('trap 14: what no replica has is not acknowledged, though a WAIT alone would say so', async () => {
  const [a, b, c] = await rig.waitForRoles()
  await until('the master counts both replicas', async () => {
    return (await rig.redis(a, 'INFO', 'replication')).match(/state=online/g)?.length === 2
  })
  await rig.pause(b, 'redis')
  await rig.pause(c, 'redis')
  const [writer, agent] = await Promise.all([1, 2].map(() => connect({ host: a, port: REDIS_PORT })))
  await writer!.call('FCALL', 'netq_hello', 0, 'sw1', 'aa', 'bb', 1)
  expect(await firstAnswer(a, 'WAIT 2 600')).toBe(':2')
  await expect(new IngestSession(a, agent!, 'sw2', 'aa').hello(Date.now())).rejects.toThrow(
    `no replica of ${a} confirmed within 600 ms`,
  )
  for (const redis of [writer, agent]) redis!.disconnect()
  for (const ip of [b, c]) await rig.resume(ip, 'redis')
})

/** What Redis answers to the very first command of a connection. */
function firstAnswer(host: string, command: string): Promise<string> {
  return new Promise((resolve, reject) => {
    const socket = createConnection({ host, port: REDIS_PORT }, () => socket.write(`${command}\r\n`))
    socket.once('error', reject)
    socket.once('data', (data) => {
      socket.destroy()
      resolve(data.toString().trim())
    })
  })
}

test('trap 5: a master that was frozen and goes on when another is the master loses nothing', async () => {
  const [a, b, c] = await rig.waitForRoles()
  const load = await rig.load({ kind: 'agent', count: 3 })
  await rig.pause(a, 'redis')
  await rig.waitForPromotion(b, c)
  await rig.resume(a, 'redis')
  expect(await rig.waitUntilHealthy()).not.toBe(a)
  await rig.expectNothingLost(load)
})

test('trap 7: a master that dies and comes back empty at once does not empty the others', async () => {
  const [a] = await rig.waitForRoles()
  const load = await rig.load({ kind: 'agent', count: 3 })
  const { paths, services } = rig.getServer(a)
  await services.kill('redis')
  rmSync(paths.redisData, { recursive: true, force: true })
  expect(await rig.waitUntilHealthy()).not.toBe(a)
  await rig.expectNothingLost(load)
})

test('trap 8: the old master takes no write when it comes back, also from one who writes to it alone', async () => {
  const [a, b, c] = await rig.waitForRoles()
  const load = await rig.load({ kind: 'agent', count: 3 })
  await rig.getServer(a).kill()
  await rig.waitForPromotion(b, c)
  let [taken, over] = [0, false]
  const refusals = new Set<string>()
  const writer = (async () => {
    while (!over) {
      try {
        const redis = await connect({ host: a, port: REDIS_PORT })
        try {
          await redis.call('FCALL', 'netq_hello', 0, 'direct', 'aa', 'bb', 1)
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

test('trap 13: after an attempt that found no replica the next one comes in seconds, not minutes', async () => {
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

test('trap 5, without the protection: writers that believe an answer lose what the frozen master took', async () => {
  const [a, b, c] = await rig.waitForRoles()
  const load = await rig.load({ kind: 'plain', count: 10 })
  await rig.pause(a, 'redis')
  await rig.waitForPromotion(b, c)
  await rig.resume(a, 'redis')
  const master = await rig.waitUntilHealthy()
  await load.quiet()
  expect((await load.check(rig.getServer(master))).lost).toBeGreaterThan(0)
})

test('trap 7, without the protection: an empty Redis that starts as a master empties its replicas', async () => {
  // Nobody would mend this one.
  const ground = FailoverRig.onLoopback()
  onTestFinished(() => ground.stop())
  await ground.form()
  const [a, b] = ground.addresses
  const load = await ground.load({ kind: 'plain', count: 2, replicas: 1 })
  await load.quiet()
  // Nor may the Sentinels see it: it is back before they do, here however busy the machine is.
  for (const server of ground.cluster.servers) await server.services.stop('cts-auth')
  for (const server of ground.cluster.servers) await server.services.stop('sentinel')
  const { paths, services } = ground.getServer(a)
  await services.kill('redis')
  rmSync(paths.redisData, { recursive: true, force: true })
  mkdirSync(paths.redisData)
  writeFileSync(paths.redisConfig, readFileSync(paths.redisConfig, 'utf8').replace(/^replicaof .*$/m, ''))
  await services.start('redis')
  await until('the replica has lost what was acknowledged', async () => {
    return (await load.check(ground.getServer(b))).lost > 0
  })
})

test('trap 17: a configuration that could not be written does not bring a master back as a master', async () => {
  const [a, b, c] = await rig.waitForRoles()
  const load = await rig.load({ kind: 'agent', count: 3 })
  const asMaster = readFileSync(rig.getServer(a).paths.redisConfig, 'utf8').replace(/^replicaof .*$/m, '')
  // Without its folder, what Redis and Sentinel write of themselves fails, on all three.
  for (const { paths } of rig.cluster.servers) rmSync(dirname(paths.redisConfig), { recursive: true })
  await rig.getServer(a).kill()
  const master = await rig.waitForPromotion(b, c)
  mkdirSync(dirname(rig.getServer(a).paths.redisConfig))
  writeFileSync(rig.getServer(a).paths.redisConfig, asMaster)
  writeFileSync(rig.getServer(a).paths.sentinelConfig, 'sentinel monitor netq 127.0.0.1 1 half a li')
  await rig.getServer(a).start()
  expect(await rig.waitUntilHealthy()).toBe(master)
  await rig.expectNothingLost(load)
})
