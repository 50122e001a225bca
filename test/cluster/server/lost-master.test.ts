import { createServer } from 'node:net'
import { expect, test } from 'vitest'
import { MasterProbe } from '../../../src/server/control/observe/master-probe.ts'
import { REDIS_PORT, SENTINEL_MASTER_NAME } from '../../../src/store/client/constants.ts'
import { freshAddresses } from '../../support/addresses.ts'
import type { FailoverRig } from '../../support/failover-rig.ts'
import { createNamespacedRig, network } from '../../support/failover-rig-hooks.ts'
import { following } from '../../support/server/model/reports.ts'
import { until } from '../../support/until.ts'

/**
 * A cluster whose Sentinels would take a minute to hold anybody for lost: what happens sooner is the servers'
 * doing.
 */
async function withSlowSentinels(): Promise<FailoverRig> {
  const ground = await createNamespacedRig()
  for (const address of ground.addresses)
    await ground.sentinel(
      address,
      'SENTINEL',
      'SET',
      SENTINEL_MASTER_NAME,
      'down-after-milliseconds',
      '60000',
    )
  return ground
}

test('a master that is gone is replaced by the servers: one that falls silent, and one whose processes die', async () => {
  const ground = await withSlowSentinels()
  const [a, b, c] = ground.addresses
  const load = await ground.load({ kind: 'agent', count: 3 })
  network.isolate(a)
  const second = await ground.waitForPromotion(b, c)
  network.heal()
  expect(await ground.waitUntilHealthy()).toBe(second)
  await ground.getServer(second).kill()
  const third = await ground.waitForPromotion(...ground.addresses.filter((ip) => ip !== second))
  await ground.getServer(second).start()
  expect(await ground.waitUntilHealthy()).toBe(third)
  await ground.expectNothingLost(load)
})

test('a master that only stands still is not replaced by them, nor one that a single server cannot reach', async () => {
  const ground = await withSlowSentinels()
  const [a, b] = ground.addresses
  const load = await ground.load({ kind: 'agent', count: 3 })
  await ground.pause(a, 'redis')
  const paused = Date.now()
  await until('it has stood still for long', () => Date.now() - paused > 5000)
  await ground.resume(a, 'redis')
  expect(await ground.waitUntilHealthy()).toBe(a)
  network.partition(a, b)
  const cut = Date.now()
  await until('it was cut off from one for long', () => Date.now() - cut > 5000)
  network.heal()
  expect(await ground.waitUntilHealthy()).toBe(a)
  await ground.expectNothingLost(load)
})

test('what refuses connections is lost once the link to it is down; what accepts them is not', async () => {
  const [master, self] = freshAddresses()
  const watch = new MasterProbe(self)
  const orphan = following(master, { linkUp: false })
  await until('it refuses', async () => (await watch.check(orphan)) === 'refuses')
  expect(watch.isSuspect).toBe(true)
  // The link of before is up: that Redis lives, whatever refuses new ones.
  expect(await watch.check(following(master, { silentSeconds: 1 }))).toBeUndefined()
  const accepts = createServer().listen(REDIS_PORT, master)
  try {
    await until('it accepts', async () => (await watch.check(orphan)) === undefined && !watch.isSuspect)
  } finally {
    accepts.close()
  }
  expect(await watch.check(following(master, { silentSeconds: 0 }))).toBeUndefined()
  expect(await watch.check(undefined)).toBeUndefined()
})
