import { chmodSync, mkdirSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { Agent } from '../../../src/agent/agent.ts'
import { Collector } from '../../../src/agent/collect/collector.ts'
import { queryWarnings } from '../../../src/model/messages/warnings.ts'
import { extractEvents } from '../../../src/notifier/dispatch/events.ts'
import { ClusterObserver } from '../../../src/notifier/observer.ts'
import { createLog } from '../../../src/platform/log.ts'
import { resolvePaths } from '../../../src/platform/paths.ts'
import { evaluateLiveness } from '../../../src/query/core/agent-liveness.ts'
import { listUnreadableTables } from '../../../src/query/core/collection-warnings.ts'
import { formatExposition } from '../../../src/server/health/exposition.ts'
import { collectMetrics } from '../../../src/server/health/metrics.ts'
import { StoreStatsReader } from '../../../src/server/health/store-stats.ts'
import type { StoreStats } from '../../../src/server/health/types.ts'
import { REDIS_PORT } from '../../../src/store/client/constants.ts'
import { buildStoreKeys } from '../../../src/store/client/keys.ts'
import type { LocalStoreReader } from '../../../src/store/read/reader.ts'
import type { Table } from '../../../src/tables/core/table.ts'
import { bgpPrefixesTable, bgpTable } from '../../../src/tables/routing/bgp.ts'
import { freshFolder } from '../../support/agent/helpers.ts'
import { show } from '../../support/query/fake-reader.ts'
import { startStore } from '../../support/redis.ts'
import { master, situation } from '../../support/server/health/situations.ts'
import { captured } from '../../support/tables/fixtures.ts'
import { until } from '../../support/until.ts'

const often = { interval: 20 }
let store: Awaited<ReturnType<typeof startStore>>
let reader: LocalStoreReader
let hosts = 0

beforeAll(async () => {
  store = await startStore()
  reader = await store.reader()
})
afterAll(() => store.stop())

/**
 * A real agent whose bgp is read from a stand-in for vtysh, and the screens of an operator of a real store.
 */
function node() {
  const host = `leaf${++hosts}`
  const folder = freshFolder()
  const vtysh = join(folder, 'vtysh')
  writeFileSync(join(folder, 'summary.json'), captured('bgp'))
  /**
   * What vtysh does from now on, as lines of sh. Replaced at once: a program that is running is not written
   * to.
   */
  const answers = (lines: string) => {
    writeFileSync(`${vtysh}.new`, `#!/bin/sh\n${lines}\n`)
    chmodSync(`${vtysh}.new`, 0o755)
    renameSync(`${vtysh}.new`, vtysh)
  }
  const ofVtysh = (table: Table): Table => ({ ...table, sources: [{ argv: [vtysh], triggers: [] }] })
  const start = (timeoutMs = 700) => {
    mkdirSync(join(folder, 'root'), { recursive: true })
    const agent = new Agent({
      paths: resolvePaths(join(folder, 'root')),
      host,
      servers: [store.address!],
      port: REDIS_PORT,
      heartbeatMs: 30_000,
      log: createLog(host, 'error'),
      createSource: (onRows, onReadability, parts) =>
        new Collector({
          tables: [ofVtysh(bgpTable), ofVtysh(bgpPrefixesTable)],
          onRows,
          onHealthChange: onReadability,
          sink: parts,
          log: { ...createLog(host, 'error'), warning: () => {} },
          periodMs: 100,
          timeoutMs,
        }),
    })
    agent.start()
    onTestFinished(() => agent.stop())
    return agent
  }
  const ask = async (question: string, more: Record<string, true> = {}) => {
    // The master of a cluster signs every second; this store has none.
    const health = { markerTime: Date.now(), writableSince: 1 }
    await store.admin.hset(buildStoreKeys(store.secrets.prefix).cluster, 'marker-time', health.markerTime)
    await store.admin.hset(
      buildStoreKeys(store.secrets.prefix).cluster,
      'writable-since',
      health.writableSince,
    )
    return show({ question, hostname: host, args: more }, reader, Date.now())
  }
  /**
   * What the notifier would tell who is on call if it looked in 30 s and in 80 s, and what Prometheus reads
   * on 9003.
   */
  const events = async () => {
    const notifier = await store.notifier()
    const agents = await reader.agents((name) => name === host)
    const view = { self: store.address!, formed: false, servers: [] }
    const observer = new ClusterObserver(evaluateLiveness, listUnreadableTables)
    for (const now of [Date.now() + 30_000, Date.now() + 80_000]) {
      const look = { agents, asking: [], health: { markerTime: now, writableSince: 1 }, view, now }
      await notifier.writeObservations(observer.findChanges(look, await notifier.readObservations()))
    }
    const told = (await notifier.entriesAfter('0-0', 10_000)).flatMap(extractEvents).map(({ event }) => event)
    return told.filter(({ type, hostname }) => type === 'Agent' && hostname === host)
  }
  const metric = async () => {
    const health = new StoreStatsReader(
      { paths: store.paths, secrets: () => store.secrets },
      evaluateLiveness,
    )
    try {
      // On a machine with other work a reading may be late, which it says; the next one is asked for then.
      let figures: StoreStats | undefined
      await until('the figures are read', async () => {
        figures = await health.readStats()
        return true
      })
      const families = collectMetrics(situation(master), figures, '0.1.0')
      return formatExposition(families).match(/^netq_agents_unreadable\{table="bgp"\} .*$/m)?.[0]
    } finally {
      health.close()
    }
  }
  /** As on a terminal: the notes, then the answer. */
  const text = async (table = 'bgp') => {
    const { warnings: known, body } = await ask(table)
    return `${known.map((note) => `${queryWarnings.format(note)}\n`).join('')}${body}`
  }
  const json = async (table = 'bgp') => JSON.parse((await ask(table, { json: true })).body)
  return { host, vtysh, answers, start, text, json, events, metric }
}

const GOOD = 'cat "$(dirname "$0")/summary.json"'
const HANGS = 'sleep 300'

test('bgpd hangs: every screen says so, since when and why, and marks the sessions; and that it answers again', async () => {
  const { host, vtysh, answers, start, text, json, events, metric } = node()
  answers(GOOD)
  start(5000)
  await expect.poll(() => text(), often).toMatch(/^Matching bgp records:\n/)
  const good = await json()
  expect(good.notes).toBeUndefined()
  expect(good.bgp).toHaveLength(5)
  expect(good.bgp[0].current).toBeUndefined()
  expect((await json('agents')).agents[0].unreadable).toEqual([])

  expect(await events()).toEqual([])
  expect(await metric()).toBe('netq_agents_unreadable{table="bgp"} 0')

  const hung = Date.now()
  answers(HANGS)
  await expect.poll(() => text(), often).toContain('UNREADABLE')
  const why = `${vtysh} did not end within 5 s and was killed`
  const note = new RegExp(
    `^UNREADABLE: bgp of ${host} \\(for \\d+s\\): .*; its rows \\(marked \\?\\) are from before, and newer ones are missing\\.$`,
  )
  const [first, second, , , ...rows] = (await text()).trimEnd().split('\n')
  expect(first).toMatch(note)
  expect(first).toContain(why.slice(0, 60))
  expect(second).toBe('Matching bgp records:')
  expect(rows).toHaveLength(5)
  for (const row of rows) expect(row).toMatch(/ \?$/)
  expect(await text('agents')).toMatch(new RegExp(`^UNREADABLE: bgp of ${host} `))

  const bad = await json()
  expect(bad.notes).toMatchObject([
    { code: 'unreadable', facts: { table: 'bgp' }, sentence: expect.stringMatching(note) },
  ])
  expect(bad.bgp.map((row: { current?: boolean }) => row.current)).toEqual(Array(5).fill(false))
  const [one] = bad.unreadable
  expect(bad.unreadable).toEqual([
    { hostname: host, table: 'bgp', since: expect.any(Number), lastRead: expect.any(Number), reason: why },
  ])
  expect(one.lastRead).toBeLessThanOrEqual(one.since)
  expect(Math.abs(one.since * 1000 - hung)).toBeLessThan(5000)
  expect((await json('agents')).agents[0].unreadable).toEqual([
    { table: 'bgp', since: one.since, lastRead: one.lastRead, reason: why },
  ])

  expect(await metric()).toBe('netq_agents_unreadable{table="bgp"} 1')
  const told = `AGENT: ${host}: bgp cannot be read: ${why}; what is shown of it is from before`
  const event = { severity: 'ERROR', message: told, subject: `Agent ${host} bgp`, recovers: false }
  expect(await events()).toMatchObject([event])
  expect(await events()).toHaveLength(1)

  answers(GOOD)
  await expect.poll(() => text(), often).toMatch(/^Matching bgp records:\n/)
  expect(await metric()).toBe('netq_agents_unreadable{table="bgp"} 0')
  const end = { severity: 'INFO', message: `AGENT: ${host}: bgp can be read again`, recovers: true }
  expect(await events()).toMatchObject([event, { ...end, subject: event.subject }])
  expect((await json()).unreadable).toBeUndefined()
  expect(await text()).not.toMatch(/\?$/m)
})

test.each([
  ['is killed', 'kill -9 $$', /was ended by SIGKILL/],
  [
    'lacks the right',
    'echo "connect: Permission denied" >&2; exit 1',
    /exited with 1: connect: Permission denied/,
  ],
  ['prints what is not understood', 'echo "% Unknown command"', /printed no JSON/],
])('a program that %s leaves its table unreadable', async (_, lines, why) => {
  const { answers, start, text } = node()
  answers(GOOD)
  start()
  await expect.poll(() => text(), often).toMatch(/^Matching bgp records:\n/)
  answers(lines)
  await expect.poll(() => text(), often).toMatch(/^UNREADABLE: bgp of /)
  await expect.poll(() => text(), often).toMatch(why)
})

test('a program that is missing after it was there does so too, until the agent is told that it is meant', async () => {
  const { vtysh, answers, start, text } = node()
  answers(GOOD)
  const agent = start()
  await expect.poll(() => text(), often).toMatch(/^Matching bgp records:\n/)
  rmSync(vtysh)
  await expect.poll(() => text(), often).toContain('was there and is missing now')
  expect(await text()).toContain('Matching bgp records:')
  await agent.stop()
  start()
  await expect.poll(() => text(), often).toBe('No matching bgp records found\n')
})

test('bgpd hangs when the agent starts: no sessions are not none, and those of before are not those of now', async () => {
  const { host, answers, start, text, json } = node()
  answers(HANGS)
  const agent = start()
  await expect.poll(() => text(), often).toContain('was killed')
  expect(await text()).toMatch(
    new RegExp(
      `^UNREADABLE: bgp of ${host} \\(not since its agent was started \\d+s ago\\): .*\nNo matching`,
    ),
  )
  expect((await json()).unreadable[0].lastRead).toBeNull()
  answers(GOOD)
  await expect.poll(() => text(), often).toMatch(/^Matching bgp records:\n/)
  await agent.stop()

  answers(HANGS)
  const patient = start(600_000)
  // From its first heartbeat on, before the reading has failed.
  await expect.poll(() => text(), often).toContain('it has not been read yet since the agent was started')
  await patient.stop()
  start()
  await expect.poll(() => text(), often).toContain('was killed')
  const again = await json()
  expect(again.bgp).toHaveLength(5)
  expect(again.bgp[0].current).toBe(false)
  expect(again.unreadable[0].lastRead).toBeNull()
})
