import { chmodSync, mkdirSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { Agent } from '../../../src/agent/agent.ts'
import { TableCollector } from '../../../src/agent/collect/collector.ts'
import { createLog } from '../../../src/base/platform/log.ts'
import { resolvePaths } from '../../../src/base/platform/paths.ts'
import { formatPrometheusMetrics } from '../../../src/base/text/format/prometheus.ts'
import { collectMetrics } from '../../../src/cluster/health/metrics.ts'
import { StoreStatsReader } from '../../../src/cluster/health/store-stats.ts'
import type { StoreStats } from '../../../src/cluster/health/types.ts'
import type { LinuxTableDefinition } from '../../../src/collect/linux/core/linux-table.ts'
import { linuxBgpPrefixesTable, linuxBgpTable } from '../../../src/collect/linux/routing/bgp.ts'
import { evaluateLiveness } from '../../../src/network/state/agent-liveness.ts'
import { listUnreadableTables } from '../../../src/network/state/unreadable-tables.ts'
import { extractEvents } from '../../../src/notifier/dispatch/event-extraction.ts'
import { StatusChangeObserver } from '../../../src/notifier/status-change-observer.ts'
import { queryWarnings } from '../../../src/protocol/messages/query-warnings.ts'
import { REDIS_PORT } from '../../../src/store/client/constants.ts'
import { buildStoreKeys } from '../../../src/store/client/keys.ts'
import type { LocalStoreReader } from '../../../src/store/read/reader.ts'
import { defineExecSource } from '../../../src/tables/core/source-definitions.ts'
import { createTempDir } from '../../support/agent/helpers.ts'
import { show } from '../../support/query/fake-reader.ts'
import { startStore } from '../../support/redis.ts'
import { healthSnapshot, master } from '../../support/server/health/snapshots.ts'
import { captured } from '../../support/tables/fixtures.ts'
import { until } from '../../support/until.ts'

const FAST_POLL = { interval: 20 }
let store: Awaited<ReturnType<typeof startStore>>
let reader: LocalStoreReader
let hosts = 0

beforeAll(async () => {
  store = await startStore()
  reader = await store.reader()
})
afterAll(() => store.stop())

/**
 * A real agent that collects bgp from a fake vtysh, with helpers that query the real store like an operator.
 */
function createNode() {
  const host = `leaf${++hosts}`
  const directory = createTempDir()
  const vtysh = join(directory, 'vtysh')
  writeFileSync(join(directory, 'summary.json'), captured('bgp'))
  /** Sets the shell code of the fake vtysh. The file is replaced atomically, because it may be running. */
  const setScript = (lines: string) => {
    writeFileSync(`${vtysh}.new`, `#!/bin/sh\n${lines}\n`)
    chmodSync(`${vtysh}.new`, 0o755)
    renameSync(`${vtysh}.new`, vtysh)
  }
  const withFakeVtysh = (table: LinuxTableDefinition): LinuxTableDefinition => ({
    ...table,
    sources: [defineExecSource([vtysh])],
  })
  const start = (timeoutMs = 700) => {
    mkdirSync(join(directory, 'root'), { recursive: true })
    const agent = new Agent({
      paths: resolvePaths(join(directory, 'root')),
      host,
      servers: [store.address!],
      port: REDIS_PORT,
      heartbeatMs: 30_000,
      log: createLog(host, 'error'),
      createSource: (sink) =>
        new TableCollector({
          tables: [withFakeVtysh(linuxBgpTable), withFakeVtysh(linuxBgpPrefixesTable)],
          sink,
          log: { ...createLog(host, 'error'), warning: () => {} },
          periodMs: 100,
          timeoutMs,
        }),
    })
    agent.start()
    onTestFinished(() => agent.stop())
    return agent
  }
  const query = async (question: string, args: Record<string, true> = {}) => {
    // A cluster's master writes a heartbeat every second; this standalone store does not.
    const health = { markerTime: Date.now(), writableSince: 1 }
    await store.admin.hset(buildStoreKeys(store.secrets.prefix).cluster, 'marker-time', health.markerTime)
    await store.admin.hset(
      buildStoreKeys(store.secrets.prefix).cluster,
      'writable-since',
      health.writableSince,
    )
    return show({ question, hostname: host, args }, reader, Date.now())
  }
  /** Returns the events that the notifier would send if it polled 30 s and 80 s from now. */
  const events = async () => {
    const notifier = await store.notifier()
    const agents = await reader.agents((name) => name === host)
    const view = { self: store.address!, formed: false, servers: [] }
    const observer = new StatusChangeObserver(evaluateLiveness, listUnreadableTables)
    for (const now of [Date.now() + 30_000, Date.now() + 80_000]) {
      const snapshot = { agents, asking: [], health: { markerTime: now, writableSince: 1 }, view, now }
      await notifier.writeObservations(observer.findChanges(snapshot, await notifier.readObservations()))
    }
    const emitted = (await notifier.log.readAfter('0-0', 10_000))
      .flatMap(extractEvents)
      .map(({ event }) => event)
    return emitted.filter(({ type, hostname }) => type === 'Agent' && hostname === host)
  }
  const metric = async () => {
    const health = new StoreStatsReader(
      { paths: store.paths, secrets: () => store.secrets },
      evaluateLiveness,
    )
    try {
      // On a busy machine the read may time out, so retry.
      let stats: StoreStats | undefined
      await until('the store stats are read', async () => {
        stats = await health.readStats()
        return true
      })
      const families = collectMetrics(healthSnapshot(master), stats, '0.1.0')
      return formatPrometheusMetrics(families).match(/^netq_agents_unreadable\{table="bgp"\} .*$/m)?.[0]
    } finally {
      health.close()
    }
  }
  /** Formats as the CLI does: warnings first, then the result. */
  const text = async (table = 'bgp') => {
    const { warnings, body } = await query(table)
    return `${warnings.map((warning) => `${queryWarnings.format(warning)}\n`).join('')}${body}`
  }
  const json = async (table = 'bgp') => JSON.parse((await query(table, { json: true })).body)
  return { host, vtysh, setScript, start, text, json, events, metric }
}

const WORKING_SCRIPT = 'cat "$(dirname "$0")/summary.json"'
const HANGING_SCRIPT = 'sleep 300'

test('a hung bgpd is reported with time and reason in all outputs, marks its rows, and recovers', async () => {
  const { host, vtysh, setScript, start, text, json, events, metric } = createNode()
  setScript(WORKING_SCRIPT)
  start(5000)
  await expect.poll(() => text(), FAST_POLL).toMatch(/^Matching bgp records:\n/)
  const good = await json()
  expect(good.notes).toBeUndefined()
  expect(good.bgp).toHaveLength(5)
  expect(good.bgp[0].current).toBeUndefined()
  expect((await json('agents')).agents[0].unreadable).toEqual([])

  expect(await events()).toEqual([])
  expect(await metric()).toBe('netq_agents_unreadable{table="bgp"} 0')

  const hung = Date.now()
  setScript(HANGING_SCRIPT)
  await expect.poll(() => text(), FAST_POLL).toContain('UNREADABLE')
  const reason = `${vtysh} timed out after 5 s and was killed`
  const warning = new RegExp(
    `^UNREADABLE: cannot collect bgp on ${host} \\(for \\d+s\\): .*\\. Rows marked \\? are stale, and newer rows are missing\\.$`,
  )
  const [first, second, , , ...rows] = (await text()).trimEnd().split('\n')
  expect(first).toMatch(warning)
  expect(first).toContain(reason.slice(0, 60))
  expect(second).toBe('Matching bgp records:')
  expect(rows).toHaveLength(5)
  for (const row of rows) expect(row).toMatch(/ \?$/)
  expect(await text('agents')).toMatch(new RegExp(`^UNREADABLE: cannot collect bgp on ${host} `))

  const bad = await json()
  expect(bad.notes).toMatchObject([
    { code: 'unreadable', facts: { table: 'bgp' }, sentence: expect.stringMatching(warning) },
  ])
  expect(bad.bgp.map((row: { current?: boolean }) => row.current)).toEqual(Array(5).fill(false))
  const [failure] = bad.unreadable
  expect(bad.unreadable).toEqual([
    { hostname: host, table: 'bgp', since: expect.any(Number), lastRead: expect.any(Number), reason },
  ])
  expect(failure.lastRead).toBeLessThanOrEqual(failure.since)
  expect(Math.abs(failure.since * 1000 - hung)).toBeLessThan(5000)
  expect((await json('agents')).agents[0].unreadable).toEqual([
    { table: 'bgp', since: failure.since, lastRead: failure.lastRead, reason },
  ])

  expect(await metric()).toBe('netq_agents_unreadable{table="bgp"} 1')
  const eventMessage = `AGENT: ${host}: bgp cannot be read: ${reason}; the data shown for this table is stale`
  const event = { severity: 'ERROR', message: eventMessage, subject: `Agent ${host} bgp`, recovers: false }
  expect(await events()).toMatchObject([event])
  expect(await events()).toHaveLength(1)

  setScript(WORKING_SCRIPT)
  await expect.poll(() => text(), FAST_POLL).toMatch(/^Matching bgp records:\n/)
  expect(await metric()).toBe('netq_agents_unreadable{table="bgp"} 0')
  const end = { severity: 'INFO', message: `AGENT: ${host}: bgp can be read again`, recovers: true }
  expect(await events()).toMatchObject([event, { ...end, subject: event.subject }])
  expect((await json()).unreadable).toBeUndefined()
  expect(await text()).not.toMatch(/\?$/m)
})

test.each([
  ['is killed', 'kill -9 $$', /was terminated by SIGKILL/],
  [
    'lacks permission',
    'echo "connect: Permission denied" >&2; exit 1',
    /exited with status 1: connect: Permission denied/,
  ],
  ['prints unparsable output', 'echo "% Unknown command"', /cannot parse the output of/],
])('a program that %s makes its table unreadable', async (_, lines, reason) => {
  const { setScript, start, text } = createNode()
  setScript(WORKING_SCRIPT)
  start()
  await expect.poll(() => text(), FAST_POLL).toMatch(/^Matching bgp records:\n/)
  setScript(lines)
  await expect.poll(() => text(), FAST_POLL).toMatch(/^UNREADABLE: cannot collect bgp on /)
  await expect.poll(() => text(), FAST_POLL).toMatch(reason)
})

test('a program that disappears makes its table unreadable until the agent is restarted', async () => {
  const { vtysh, setScript, start, text } = createNode()
  setScript(WORKING_SCRIPT)
  const agent = start()
  await expect.poll(() => text(), FAST_POLL).toMatch(/^Matching bgp records:\n/)
  rmSync(vtysh)
  await expect.poll(() => text(), FAST_POLL).toContain('was removed; if intended')
  expect(await text()).toContain('Matching bgp records:')
  await agent.stop()
  start()
  await expect.poll(() => text(), FAST_POLL).toBe('No matching bgp records found\n')
})

test('if bgpd hangs at agent startup, the table is reported as unreadable, not as empty or current', async () => {
  const { host, setScript, start, text, json } = createNode()
  setScript(HANGING_SCRIPT)
  const agent = start()
  await expect.poll(() => text(), FAST_POLL).toContain('was killed')
  expect(await text()).toMatch(
    new RegExp(
      `^UNREADABLE: cannot collect bgp on ${host} \\(since the agent started \\d+s ago\\): .*\nNo matching`,
    ),
  )
  expect((await json()).unreadable[0].lastRead).toBeNull()
  setScript(WORKING_SCRIPT)
  await expect.poll(() => text(), FAST_POLL).toMatch(/^Matching bgp records:\n/)
  await agent.stop()

  setScript(HANGING_SCRIPT)
  const slowAgent = start(600_000)
  // Reported from the first heartbeat, before the poll has failed.
  await expect.poll(() => text(), FAST_POLL).toContain('not collected yet since the agent started')
  await slowAgent.stop()
  start()
  await expect.poll(() => text(), FAST_POLL).toContain('was killed')
  const again = await json()
  expect(again.bgp).toHaveLength(5)
  expect(again.bgp[0].current).toBe(false)
  expect(again.unreadable[0].lastRead).toBeNull()
})

test('an agent that has caught up reports no backlog, although its spool keeps the batches', async () => {
  const node = createNode()
  node.setScript(WORKING_SCRIPT)
  node.start()
  // The heartbeat that reports the table as readable follows the acknowledgment of its rows.
  await expect
    .poll(async () => (await node.json('agents')).agents)
    .toMatchObject([
      { unreadable: [], unacknowledgedBatches: 0, spooledBatches: expect.toSatisfy((n) => n > 0) },
    ])
})
