import { expect, test } from 'vitest'
import { openAdminConnection } from '../../../lab/cluster/admin-connection.ts'
import { demoteMaster, promoteWhenCaughtUp } from '../../../src/cluster/redis/switchover.ts'
import { SENTINEL_MASTER_NAME } from '../../../src/store/client/constants.ts'
import { rig, useSharedRig } from '../../support/failover-rig-hooks.ts'
import { until } from '../../support/until.ts'

useSharedRig()

test('a switchover under load loses nothing, needs no full sync, and is not mistaken for an outage', async () => {
  const [a, b, c] = rig.addresses
  const load = await rig.load({ kind: 'agent', count: 3 })
  const changed = await rig.add('ts01', [b, a, c])
  expect(changed.out).toContain(`${b} is the master, ${a} and ${c} are its replicas; all three agree.`)
  expect(changed).toMatchObject({ status: 0, err: '' })
  expect(await rig.waitUntilHealthy()).toBe(b)
  expect(await rig.info(b, 'stats', 'sync_full')).toBe('0')
  expect(await rig.info(b, 'stats', 'sync_partial_ok')).toBe('2')
  for (const order of [
    [c, b, a],
    [a, b, c],
  ]) {
    const { out, status } = await rig.add('ts02', order)
    expect(out).toContain(
      `${order[0]} is the master, ${order[1]} and ${order[2]} are its replicas; all three agree.`,
    )
    expect(status).toBe(0)
    expect(await rig.waitUntilHealthy()).toBe(order[0])
  }
  expect(rig.sentinelLogs()).not.toMatch(/\+odown/)
  await rig.expectNothingLost(load)
})

test('of two concurrent changes one is applied, and the other operator is informed', async () => {
  const [a, b, c] = await rig.waitForRoles()
  const load = await rig.load({ kind: 'agent', count: 3 })
  const answers = await Promise.all([rig.add('ts02', [b, a, c]), rig.add('ts03', [c, a, b])])
  const master = await rig.waitUntilHealthy()
  const [won, other] = master === b ? answers : answers.toReversed()
  expect(won!.out).toContain(`${master} is the master,`)
  expect(won!.status).toBe(0)
  expect(other!.out).toMatch(/was changed .*in the meantime|Another change is pending/)
  expect(other!.status).toBe(1)
  await rig.expectNothingLost(load)
})

test('a switchover completes even if both controllers die in the middle', async () => {
  const [a, b] = await rig.waitForRoles()
  const load = await rig.load({ kind: 'agent', count: 3 })
  for (const ip of [a, b]) await rig.getServer(ip).services.kill('cts-auth')
  await rig.redis(b, 'CONFIG', 'SET', 'replica-priority', '1')
  await until('every Sentinel knows which one is wanted', async () => {
    const known = await Promise.all(
      rig.addresses.map((ip) => rig.sentinel(ip, 'SENTINEL', 'REPLICAS', SENTINEL_MASTER_NAME)),
    )
    return known.every((replicas) => /^slave-priority\n1$/m.test(replicas))
  })
  const [master, successor] = await Promise.all([a, b].map((ip) => openAdminConnection(rig.getServer(ip))))
  await demoteMaster(
    master!,
    b,
    (offset) => promoteWhenCaughtUp(successor!, b, a, offset),
    () => openAdminConnection(rig.getServer(b)),
  )
  for (const redis of [master, successor]) redis!.disconnect()
  expect(await rig.getSentinelMaster(a)).toBe(a)
  for (const ip of [a, b]) await rig.getServer(ip).start()
  expect(await rig.waitUntilHealthy()).toBe(b)
  await rig.expectNothingLost(load)
  await until('all priorities are equal again', async () => {
    return /100$/.test(await rig.redis(b, 'CONFIG', 'GET', 'replica-priority'))
  })
})

test('a long write pause causes at most a failover, and loses nothing', async () => {
  const [master] = await rig.waitForRoles()
  const load = await rig.load({ kind: 'agent', count: 3 })
  const paused = Date.now()
  await rig.redis(master, 'CLIENT', 'PAUSE', '4000', 'WRITE')
  await until('changes are acknowledged again', () => load.acknowledgedSince(paused + 1000))
  await rig.waitUntilHealthy()
  await rig.expectNothingLost(load)
})

test('nothing is lost when an operator forces a Sentinel failover of a live master', async () => {
  const [, b, c] = await rig.waitForRoles()
  const load = await rig.load({ kind: 'agent', count: 3 })
  await rig.sentinel(c, 'SENTINEL', 'FAILOVER', SENTINEL_MASTER_NAME)
  await rig.waitForPromotion(b, c)
  await rig.waitUntilHealthy()
  await rig.expectNothingLost(load)
})

test('unprotected: writers that trust WAIT lose what the live master accepted during a forced failover', async () => {
  const [, b, c] = await rig.waitForRoles()
  const load = await rig.load({ kind: 'plain', count: 10, replicas: 1 })
  await rig.sentinel(c, 'SENTINEL', 'FAILOVER', SENTINEL_MASTER_NAME)
  await rig.waitForPromotion(b, c)
  const master = await rig.waitUntilHealthy()
  await load.quiet()
  expect((await load.check(rig.getServer(master))).lost).toBeGreaterThan(0)
})
