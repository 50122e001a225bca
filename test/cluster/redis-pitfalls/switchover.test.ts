import { expect, test } from 'vitest'
import { openAdminConnection } from '../../../lab/cluster/admin-connection.ts'
import { demoteMaster, promoteAtOffset } from '../../../src/server/redis/switchover.ts'
import { SENTINEL_MASTER_NAME } from '../../../src/store/client/constants.ts'
import { ground, groundForAll } from '../../support/grounds.ts'
import { until } from '../../support/until.ts'

groundForAll()

test('traps 1, 3 and 22: the master is changed under load; nothing is lost, copied whole, or taken for a loss', async () => {
  const [a, b, c] = ground.addresses
  const load = await ground.load({ kind: 'agent', count: 3 })
  const changed = await ground.add('ts01', [b, a, c])
  expect(changed.out).toContain(`${b} is the master, ${a} and ${c} are its replicas; all three agree.`)
  expect(changed).toMatchObject({ status: 0, err: '' })
  expect(await ground.settled()).toBe(b)
  expect(await ground.info(b, 'stats', 'sync_full')).toBe('0')
  expect(await ground.info(b, 'stats', 'sync_partial_ok')).toBe('2')
  for (const order of [
    [c, b, a],
    [a, b, c],
  ]) {
    const { out, status } = await ground.add('ts02', order)
    expect(out).toContain(
      `${order[0]} is the master, ${order[1]} and ${order[2]} are its replicas; all three agree.`,
    )
    expect(status).toBe(0)
    expect(await ground.settled()).toBe(order[0])
  }
  expect(ground.sentinelLogs()).not.toMatch(/\+odown/)
  await ground.expectWhole(load)
})

test('trap 19: two operators at once get one change, and the other is told', async () => {
  const [a, b, c] = await ground.places()
  const load = await ground.load({ kind: 'agent', count: 3 })
  const answers = await Promise.all([ground.add('ts02', [b, a, c]), ground.add('ts03', [c, a, b])])
  const master = await ground.settled()
  const [won, other] = master === b ? answers : answers.toReversed()
  expect(won!.out).toContain(`${master} is the master,`)
  expect(won!.status).toBe(0)
  expect(other!.out).toMatch(/changed meanwhile|was asked for on/)
  expect(other!.status).toBe(1)
  await ground.expectWhole(load)
})

test('trap 2: a hand-over whose controllers die in the middle ends with the server that was wanted', async () => {
  const [a, b] = await ground.places()
  const load = await ground.load({ kind: 'agent', count: 3 })
  for (const ip of [a, b]) await ground.at(ip).services.kill('cts-auth')
  await ground.redis(b, 'CONFIG', 'SET', 'replica-priority', '1')
  await until('every Sentinel knows which one is wanted', async () => {
    const known = await Promise.all(
      ground.addresses.map((ip) => ground.sentinel(ip, 'SENTINEL', 'REPLICAS', SENTINEL_MASTER_NAME)),
    )
    return known.every((replicas) => /^slave-priority\n1$/m.test(replicas))
  })
  const [master, successor] = await Promise.all([a, b].map((ip) => openAdminConnection(ground.at(ip))))
  await demoteMaster(master!, b, (offset) => promoteAtOffset(successor!, b, a, offset))
  for (const redis of [master, successor]) redis!.disconnect()
  expect(await ground.named(a)).toBe(a)
  for (const ip of [a, b]) await ground.at(ip).start()
  expect(await ground.settled()).toBe(b)
  await ground.expectWhole(load)
  await until('all priorities are equal again', async () => {
    return /100$/.test(await ground.redis(b, 'CONFIG', 'GET', 'replica-priority'))
  })
})

test('trap 3: writes that stay paused too long cost a failover at most, and no change', async () => {
  const [master] = await ground.places()
  const load = await ground.load({ kind: 'agent', count: 3 })
  const paused = Date.now()
  await ground.redis(master, 'CLIENT', 'PAUSE', '4000', 'WRITE')
  await until('changes are acknowledged again', () => load.acknowledgedSince(paused + 1000))
  await ground.settled()
  await ground.expectWhole(load)
})

test('trap 1: nothing is lost either when somebody forces the Sentinels to replace a master that lives', async () => {
  const [, b, c] = await ground.places()
  const load = await ground.load({ kind: 'agent', count: 3 })
  await ground.sentinel(c, 'SENTINEL', 'FAILOVER', SENTINEL_MASTER_NAME)
  await ground.promoted(b, c)
  await ground.settled()
  await ground.expectWhole(load)
})

test('trap 1, without the protection: writers that trust WAIT lose what the live master took meanwhile', async () => {
  const [, b, c] = await ground.places()
  const load = await ground.load({ kind: 'plain', count: 10, replicas: 1 })
  await ground.sentinel(c, 'SENTINEL', 'FAILOVER', SENTINEL_MASTER_NAME)
  await ground.promoted(b, c)
  const master = await ground.settled()
  await load.quiet()
  expect((await load.check(ground.at(master))).lost).toBeGreaterThan(0)
})
