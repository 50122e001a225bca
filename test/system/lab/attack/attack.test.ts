import { readFileSync } from 'node:fs'
import { connect } from 'node:net'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import type { AttackName } from '../../../../lab/attack/kinds/index.ts'
import { runAttack } from '../../../../lab/attack/trial.ts'
import { TestCluster } from '../../../support/cluster.ts'
import { until } from '../../../support/until.ts'
import { expectHarmless } from './expect-impact.ts'

/** For how long each attack goes on, in milliseconds; `npm run lab -- attack` takes longer ones. */
const ATTACK_MS = 3000
/**
 * What all connections may take of Redis and of a Sentinel, in MiB. Their settings have half and two thirds
 * of it; Redis looks at it now and then, and 3,000 MiB may come between two looks.
 */
const ALL = { redis: 4096, sentinel: 384 }
/** Where a huge command is refused as soon as it is announced, that is next to nothing. */
const NOTHING = { redis: 256, sentinel: 64 }
const programs = join(import.meta.dirname, '../../../../dist')

let cluster: TestCluster
let rogue: string
beforeAll(async () => {
  cluster = new TestCluster()
  await cluster.form()
  await cluster.prioritizeRedis()
  // Or what attacks port 9002 would find nobody there.
  await Promise.all(cluster.servers.map((server) => server.ensureNetqd()))
  await cluster.load(5)
  await (await cluster.master()).services.start('netq-notifier')
  rogue = cluster.addresses[0]!.replace(/\d+$/, '99')
})
afterAll(() => cluster.end())

// Before the attacks: a port names one address a minute.
test.each([9002, 9003])('who takes more than its share of port %i is on the screen', async (port) => {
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
  // Before the others, of which something is left for a while. It was 15 GiB, 448 MiB, 320 MiB in each.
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
])(
  'a host on the network that tries %s changes no master, and all is in order after it',
  async (name, most) => {
    const { history } = cluster
    const before = history.acknowledged()
    const found = await runAttack(programs, cluster, history, name, { from: rogue, ms: ATTACK_MS })
    const { redisBytes, sentinelBytes } = found
    expectHarmless(found)
    expect(history.acknowledged()).toBeGreaterThan(before)
    expect(redisBytes / 2 ** 20).toBeLessThan(most.redis)
    expect(sentinelBytes / 2 ** 20).toBeLessThan(most.sentinel)
  },
)

test('who took more than its share of a port is named in the log', () => {
  const logs = cluster.servers.map(({ paths }) => readFileSync(paths.logs['cts-auth'], 'utf8')).join('')
  expect(logs).toContain(`WARNING: ${rogue} has more connections or questions than its share of port 9003`)
})

test('who is held back is an event', async () => {
  await until('it is told', async () => {
    const { out } = await cluster.netq('ts02', 'show', 'notifications')
    expect(out).toMatch(new RegExp(`holds back what sends too much: .*${rogue}`))
    return true
  })
})

test('and everything that was acknowledged meanwhile is on every server, once', async () => {
  expect(await cluster.findViolations(['ts01', 'ts02', 'ts03'])).toBe('')
})
