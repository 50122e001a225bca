import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import type { Redis } from 'ioredis'
import { afterEach, beforeEach, expect, onTestFinished, test } from 'vitest'
import { isLasting } from '../../../src/alerts/event-conditions.ts'
import { compactHostLog } from '../../../src/history/ingest/compactor.ts'
import { ChangeLogConsumer } from '../../../src/history/ingest/log-consumer.ts'
import { PointInTimeReader } from '../../../src/history/read/point-in-time-reader.ts'
import { HistoryDb } from '../../../src/history/storage/history-db.ts'
import { findUnrecordedLosses, readLosses } from '../../../src/history/storage/lost-changes.ts'
import { StatusChangeObserver } from '../../../src/notifier/status-change-observer.ts'
import { batchLineEncoders } from '../../../src/protocol/core/batch.ts'
import { OPEN_LOSS_END } from '../../../src/protocol/core/lost-changes.ts'
import { isReplacedByAlerts } from '../../../src/protocol/events/alert-event.ts'
import { changeToEvent } from '../../../src/protocol/events/events.ts'
import { buildStoreKeys } from '../../../src/store/client/keys.ts'
import { LocalStoreReader } from '../../../src/store/read/reader.ts'
import { selectLosses } from '../../../src/store/read/replica-staleness.ts'
import { linkTable } from '../../../src/tables/link/link.ts'
import { AGENT_SECRET } from '../../support/acceptance.ts'
import { encodeHeartbeat } from '../../support/heartbeat.ts'
import { backfillFrom } from '../../support/history/backfill.ts'
import { startStore } from '../../support/redis.ts'

const REASON = 'the spool was full'
const YEAR_MS = 365 * 86_400_000
const ignore = () => {}
const log = { info: ignore, warning: ignore, error: ignore, debug: ignore }
let store: Awaited<ReturnType<typeof startStore>>
let network: Redis
let keys: ReturnType<typeof buildStoreKeys>
let seq: number

const connection = { get: async () => ({ redis: store.admin, keys }) }
const sayHello = () => network.call('FCALL', 'netq_hello', 0, 'leaf01', 'aa', 'bb', Date.now(), AGENT_SECRET)
const sendHeartbeat = () =>
  network.call(
    'FCALL',
    'netq_beat',
    0,
    'leaf01',
    'bb',
    Date.now(),
    encodeHeartbeat({ unacknowledgedBatches: 0 }),
  )

async function push(payload: string, count = 1): Promise<void> {
  const batch = [seq, seq + count, Date.now(), '', payload]
  seq += count
  expect(await network.call('FCALL', 'netq_push', 0, 'leaf01', 'bb', ...batch)).toContain('OK')
}
const pushGap = () => push(batchLineEncoders.gap(seq + 1, seq + 5, REASON), 5)
const pushFullSync = () =>
  push(`${batchLineEncoders.beginSync('link')}\n${batchLineEncoders.endSync('link')}`)

/** Returns a time that is later than everything so far, and earlier than all that follows. */
async function markTime(): Promise<number> {
  await delay(3)
  const time = Date.now()
  await delay(3)
  return time
}

function createHistory() {
  const directory = mkdtempSync(join(tmpdir(), 'history-'))
  const db = new HistoryDb(join(directory, 'history.db'))
  onTestFinished(() => {
    db.close()
    rmSync(directory, { recursive: true })
  })
  // A new consumer polls the agents in its first step.
  const catchUp = async (consumer = new ChangeLogConsumer(connection, db, log)) => {
    await store.admin.hset(keys.cluster, 'marker-time', await markTime(), 'writable-since', 1)
    while ((await consumer.step()) === 0);
  }
  return { db, catchUp, isLostAt: (at: number) => readLosses(db, at, at).length > 0 }
}

beforeEach(async () => {
  store = await startStore()
  network = await store.as()
  keys = buildStoreKeys(store.secrets.prefix)
  seq = 0
  await sayHello()
  // The store recognizes a session's first heartbeat by its time.
  await markTime()
  await sendHeartbeat()
  await push(batchLineEncoders.put('link', 'swp1', '{"interface":"swp1"}'))
})
afterEach(() => store.stop())

test('a loss lasts from when the host was last complete until its full sync', async () => {
  const { db, catchUp, isLostAt } = createHistory()
  const consumer = new ChangeLogConsumer(connection, db, log)
  await catchUp(consumer)
  const idle = await markTime()
  await sendHeartbeat()
  const away = await markTime()
  await sayHello()
  await sendHeartbeat()
  await pushGap()
  await catchUp(consumer)
  expect(readLosses(db, away, away)).toMatchObject([
    { hostname: 'leaf01', until: OPEN_LOSS_END, reason: REASON },
  ])
  const unrepaired = await markTime()
  await pushFullSync()
  const repaired = await markTime()
  await catchUp()
  expect([idle, away, unrepaired, repaired].map(isLostAt)).toEqual([false, true, true, false])
})

test('a table that was given up is a gap of that table alone, until its own full sync', async () => {
  const { db, catchUp } = createHistory()
  const tend = () => store.admin.call('FCALL', 'netq_tend', 0, 'rows=2')
  await network.call(
    'FCALL',
    'netq_beat',
    0,
    'leaf01',
    'bb',
    Date.now(),
    encodeHeartbeat({ canGiveUp: true }),
  )
  await tend()
  await catchUp()
  const before = await markTime()
  await push(batchLineEncoders.put('link', 'swp1', '{"interface":"swp1","mtu":1}'))
  await tend()
  await push(['a', 'b', 'c'].map((key) => batchLineEncoders.put('route', key, '{}')).join('\n'))
  const unrecorded = await markTime()
  await pushFullSync()
  await catchUp()
  const recorded = await markTime()
  await push(`${batchLineEncoders.beginSync('route')}\n${batchLineEncoders.endSync('route')}`)
  await catchUp()
  const after = await markTime()
  const listUnknown = async (at: number) => {
    const reader = new PointInTimeReader(db, at)
    expect((await reader.health()).past?.losses).toBeUndefined()
    return Object.keys((await reader.agents())[0]!.info.unreadable ?? {})
  }
  const unknown = await Promise.all([before, unrecorded, recorded, after].map(listUnknown))
  expect(unknown).toEqual([[], ['route'], ['route'], []])
  const losses = readLosses(db, before, after)
  expect(losses).toMatchObject([{ hostname: 'leaf01', table: 'route' }])
  expect(losses[0]!.until).toBeGreaterThan(recorded)
  expect(selectLosses(losses, [linkTable])).toEqual([])
})

test.each([
  ['repair', { repairedAt: YEAR_MS }],
  ['whole period', { from: YEAR_MS, reportedAt: YEAR_MS, repairedAt: YEAR_MS + 1 }],
  ['report', { from: YEAR_MS, reportedAt: YEAR_MS }],
  ['repair, backward', { repairedAt: -YEAR_MS }],
])('a loss ends in the present if a wrong clock has dated its %s', async (_, errors) => {
  const { db, catchUp } = createHistory()
  await pushGap()
  await pushFullSync()
  const [loss] = JSON.parse((await store.admin.hget(keys.agent('leaf01'), 'lost'))!)
  const start = loss.from
  for (const [key, errorMs] of Object.entries(errors)) loss[key] += errorMs
  await store.admin.hset(keys.agent('leaf01'), 'lost', JSON.stringify([loss]))
  await catchUp()
  const corrected = await markTime()
  const losses = readLosses(db, start, corrected)
  expect(losses).toHaveLength(1)
  expect(losses[0]!.until).toBeLessThan(corrected)
  const agents = await new LocalStoreReader(connection).agents()
  expect(findUnrecordedLosses(db, agents, corrected + 2 * YEAR_MS)).toEqual([])
})

test('a loss outlives the store and compaction, and reaches a new server by backfill', async () => {
  const old = createHistory()
  await old.catchUp()
  const away = await markTime()
  await pushGap()
  await pushFullSync()
  await old.catchUp()
  await store.admin.hdel(keys.agent('leaf01'), 'lost')
  await old.catchUp()
  compactHostLog(old.db, 'leaf01', Date.now())
  const added = createHistory()
  await added.catchUp()
  expect(added.isLostAt(away)).toBe(false)
  await old.catchUp()
  // Backfill skips a short history.
  old.db.metadata.setStartTime(away - 3_600_000)
  await backfillFrom(added.db, old.db, Date.now())
  expect([old.isLostAt(away), added.isLostAt(away)]).toEqual([true, true])
})

test('after a restore, what the history had recorded is not lost, even if it missed the report', async () => {
  const { catchUp, isLostAt } = createHistory()
  await catchUp()
  const recorded = await markTime()
  await store.admin.hset(keys.cluster, 'restored', `id ${Date.now()} name`)
  const restored = await markTime()
  await pushGap()
  await pushFullSync()
  await catchUp()
  expect([recorded, restored].map(isLostAt)).toEqual([false, true])
})

test('a loss is one event, which is notified as it is and opens no alert', async () => {
  const reader = new LocalStoreReader(connection)
  const observer = new StatusChangeObserver(
    () => ({ status: 'Fresh' }),
    () => [],
  )
  const observe = async () => {
    const agents = await reader.agents()
    const health = await reader.health()
    const rows = observer.findChanges(
      { agents, health, asking: [], view: { self: '', formed: false, servers: [] }, now: Date.now() },
      {},
    )
    return JSON.stringify(rows.find(({ key }) => key === 'lost changes')?.row)
  }
  await pushGap()
  const change = { hostname: 'leaf01', table: 'agent', key: 'lost changes', after: await observe() }
  const event = changeToEvent(change, 0)!
  expect(event.message).toMatch(/^AGENT: leaf01: changes were lost between \S+ and \S+: the spool was full; /)
  expect([event.severity, isReplacedByAlerts(event), isLasting(event, change)]).toEqual([
    'WARNING',
    false,
    false,
  ])
  await pushFullSync()
  expect(changeToEvent({ ...change, before: change.after, after: await observe() }, 0)).toBeUndefined()
})
