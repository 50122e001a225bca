import { readFileSync } from 'node:fs'
import { connect } from 'node:net'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import type { AttackName } from '../../../../lab/attack/kinds/index.ts'
import { runAttack } from '../../../../lab/attack/trial.ts'
import { TestCluster } from '../../../support/cluster.ts'
import { until } from '../../../support/until.ts'
import { expectHarmless } from './expect-impact.ts'

/** `npm run lab -- attack` runs longer attacks. */
const ATTACK_MS = 3000
/**
 * Maximum client memory of Redis and Sentinel, in MiB. The configured limits are half and two thirds of this;
 * Redis enforces them periodically, and 3,000 MiB can arrive in between.
 */
const ALL = { redis: 4096, sentinel: 384 }
/** The bound for attacks whose huge command is rejected when it is announced. */
const NOTHING = { redis: 256, sentinel: 64 }
const programs = join(import.meta.dirname, '../../../../dist')

let cluster: TestCluster
let rogue: string
beforeAll(async () => {
  cluster = new TestCluster()
  await cluster.form()
  await cluster.prioritizeRedis()
  // The attacks on port 9002 need netqd.
  await Promise.all(cluster.servers.map((server) => server.ensureNetqd()))
  await cluster.load(5)
  await (await cluster.master()).services.start('netq-notifier')
  rogue = cluster.addresses[0]!.replace(/\d+$/, '99')
})
afterAll(() => cluster.end())

// Runs before the attacks, because a port reports only one address per minute.
test.each([9002, 9003])('shows a client that exceeds its connection limit on port %i', async (port) => {
  const { address: host, name } = cluster.getServer('ts03')
  const localAddress = rogue.replace(/\d+$/, String(port - 8750))
  await until('it is named', async () => {
    const sockets = Array.from({ length: 100 }, () =>
      connect({ host, port, localAddress }).on('error', () => {}),
    )
    const { out } = await cluster.netq(name, 'config', 'ts', 'show', 'server', host)
    for (const socket of sockets) socket.destroy()
    return new RegExp(`^Held back.*${localAddress}`, 'm').test(out)
  })
})

test.each<[AttackName, typeof ALL]>([
  // These run first, because the other attacks leave client memory in use for a while.
  ['announce', NOTHING],
  ['sentinel-memory', NOTHING],
  ['long-password', NOTHING],
  ['unread', ALL],
  ['waiting', ALL],
  ['many-large', ALL],
  ['idle-redis', ALL],
  ['idle-sentinel', ALL],
  ['forbidden', ALL],
  ['names', ALL],
  ['flood', ALL],
  ['askers', ALL],
  ['silent', ALL],
  ['questions', ALL],
  ['handshakes', ALL],
  ['vanishing', ALL],
  ['user-flood', ALL],
  ['user-idle', ALL],
])('attack %s causes no failover, and the cluster recovers', async (name, most) => {
  const { history } = cluster
  const before = history.acknowledged()
  const found = await runAttack(programs, cluster, history, name, { from: rogue, ms: ATTACK_MS })
  const { redisBytes, sentinelBytes } = found
  expectHarmless(found)
  expect(history.acknowledged()).toBeGreaterThan(before)
  expect(redisBytes / 2 ** 20).toBeLessThan(most.redis)
  expect(sentinelBytes / 2 ** 20).toBeLessThan(most.sentinel)
})

test('logs a client that exceeded its connection limit', () => {
  const logs = cluster.servers.map(({ paths }) => readFileSync(paths.logs['cts-auth'], 'utf8')).join('')
  expect(logs).toContain(`WARNING: ${rogue} exceeded its connection or request limit on port 9003`)
})

test('sends an event for a throttled client', async () => {
  await until('the event is listed', async () => {
    const { out } = await cluster.netq('ts02', 'show', 'notifications')
    expect(out).toMatch(new RegExp(`holds back what sends too much: .*${rogue}`))
    return true
  })
})

test('every server has each acknowledged change once', async () => {
  expect(await cluster.findViolations(['ts01', 'ts02', 'ts03'])).toBe('')
})
