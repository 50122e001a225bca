import { expect, onTestFinished, test } from 'vitest'
import { ANY_CERTIFICATE } from '../../../lab/cluster/store-client.ts'
import { MasterLossDetector } from '../../../src/cluster/control/observe/master-loss-detector.ts'
import { REDIS_PORT, SENTINEL_MASTER_NAME } from '../../../src/store/client/constants.ts'
import { PingConnection } from '../../../src/store/client/ping-connection.ts'
import { freshAddresses } from '../../support/addresses.ts'
import type { FailoverRig } from '../../support/failover-rig.ts'
import { createNamespacedRig, network } from '../../support/failover-rig-hooks.ts'
import { startFakeRedis } from '../../support/fake-redis.ts'
import { following } from '../../support/server/model/reports.ts'
import { until } from '../../support/until.ts'

/**
 * Creates a cluster whose Sentinels take a minute to detect a failure, so that any faster failover is due to
 * cts-auth.
 */
async function withSlowSentinels(): Promise<FailoverRig> {
  const rig = await createNamespacedRig()
  for (const address of rig.addresses)
    await rig.sentinel(address, 'SENTINEL', 'SET', SENTINEL_MASTER_NAME, 'down-after-milliseconds', '60000')
  return rig
}

test('fails over when the master is isolated, and when its processes die', async () => {
  const rig = await withSlowSentinels()
  const [a, b, c] = rig.addresses
  const load = await rig.load({ kind: 'agent', count: 3 })
  network.isolate(a)
  const second = await rig.waitForPromotion(b, c)
  network.heal()
  expect(await rig.waitUntilHealthy()).toBe(second)
  await rig.getServer(second).kill()
  const third = await rig.waitForPromotion(...rig.addresses.filter((ip) => ip !== second))
  await rig.getServer(second).start()
  expect(await rig.waitUntilHealthy()).toBe(third)
  await rig.expectNothingLost(load)
})

test('does not fail over when the master is only paused, or unreachable from one server', async () => {
  const rig = await withSlowSentinels()
  const [a, b] = rig.addresses
  const load = await rig.load({ kind: 'agent', count: 3 })
  await rig.pause(a, 'redis')
  const paused = Date.now()
  await until('it has been paused for 5 s', () => Date.now() - paused > 5000)
  await rig.resume(a, 'redis')
  expect(await rig.waitUntilHealthy()).toBe(a)
  network.partition(a, b)
  const partitionedAt = Date.now()
  await until('it has been partitioned for 5 s', () => Date.now() - partitionedAt > 5000)
  network.heal()
  expect(await rig.waitUntilHealthy()).toBe(a)
  await rig.expectNothingLost(load)
})

test('considers the master down if it refuses connections and the replication link is down', async () => {
  const [master, self] = freshAddresses()
  const losses: (number | undefined)[] = []
  const detector = new MasterLossDetector({
    localAddress: self,
    connect: (host) => PingConnection.open({ host, port: REDIS_PORT, ...ANY_CERTIFICATE }, 2000),
    onLost: (_, silentMs) => losses.push(silentMs),
  })
  onTestFinished(() => detector.stop())
  const orphan = following(master, { linkUp: false })
  await until('it refuses', () => detector.check(orphan) === 'refuses')
  expect(detector.isSuspect).toBe(true)
  // An established link proves that Redis is alive, even if new connections are refused.
  expect(detector.check(following(master, { silentSeconds: 1 }))).toBeUndefined()
  // A stalled Redis accepts connections and never replies.
  const stalled = await startFakeRedis(master, REDIS_PORT)
  await until('it accepts', () => detector.check(orphan) === undefined && !detector.isSuspect)
  await until('a ping is pending', () => stalled.size > 0)
  expect(detector.check(undefined)).toBeUndefined()
  expect(losses).toEqual([undefined])
})
