import { setImmediate as yieldToEventLoop } from 'node:timers/promises'
import {
  applyChange,
  createEmptyChunk,
  type HistoryChunk,
  isTableCleared,
  type RowChange,
  type RowKeyFilter,
  replayChunk,
  selectChanges,
  type TableRowsByKey,
} from '../storage/chunk.ts'
import type { HistoryDb } from '../storage/history-db.ts'
import { indexChangesByTable } from '../storage/row-changes.ts'
import { NewestChangesBuffer } from './newest-changes-buffer.ts'

/** Long scans yield to the event loop this often. */
export const SCAN_YIELD_INTERVAL_MS = 10

/** A change of one row. `before` is absent for a new row, `after` for a deleted one. */
export interface RowTransition {
  readonly hostname: string
  readonly table: string
  readonly key: string
  /** When the master applied the change, in ms since the epoch. */
  readonly at: number
  /** When the agent saw the change, on the master's clock. */
  readonly changed: number
  readonly before?: string | undefined
  readonly after?: string | undefined
  /** The row was deleted because its host was decommissioned. */
  readonly isDecommission?: true
}

/** The half-open range (from, to], in ms since the epoch. */
export interface HistoryRange {
  readonly from: number
  readonly to: number
}

/** A range, and the rows whose changes are wanted. The default is all rows. */
export interface ChangeSelection extends HistoryRange {
  readonly isKeyWanted?: RowKeyFilter | undefined
}

type Series = Pick<RowTransition, 'hostname' | 'table'>
type Emit = (transition: RowTransition) => void

/** Emits a host's changes table by table, each in log order, as far back as the table is retained. */
export function forEachTransition(
  db: HistoryDb,
  hostname: string,
  tables: readonly string[],
  range: ChangeSelection,
  emit: Emit,
): void {
  db.sql.readTransaction(() => {
    const retentionStart = db.metadata.readRetentionStart(hostname)
    for (const [table, tail] of readTails(db, hostname, tables, range)) {
      const { to, isKeyWanted } = range
      const retained = { from: Math.max(range.from, retentionStart(table)), to, isKeyWanted }
      if (retained.from > to) continue
      const changes = selectChanges(selectTail(db, { hostname, table }, to, tail), isKeyWanted)
      emitChanges(db, { hostname, table }, retained, changes, emit)
    }
  })
}

/**
 * Emits the rows that differ between two points in time, ignoring changes in between. Skips tables that are
 * pruned at `from` or corrupt at either time.
 */
export function forEachDifference(
  db: HistoryDb,
  hostname: string,
  tables: readonly string[],
  { from, to }: HistoryRange,
  emit: Emit,
): void {
  db.sql.readTransaction(() => {
    const retentionStart = db.metadata.readRetentionStart(hostname)
    const corrupt = [from, to].flatMap((at) => db.metadata.readCorruptRangesAt(at))
    for (const [table, tail] of readTails(db, hostname, tables, { from, to })) {
      const isCorrupt = corrupt.some((range) => range.host === hostname && range.table === table)
      if (retentionStart(table) > from || isCorrupt) continue
      const series = { hostname, table }
      const changes = selectTail(db, series, to, tail)
      if (db.hasChunkAfter(hostname, table, from, to)) {
        const before = replayChunk(db.readChunkAt(hostname, table, from), [], from)
        emitDifferences(
          series,
          before,
          replayChunk(db.readChunkAt(hostname, table, to), changes, to),
          to,
          emit,
        )
        continue
      }
      const chunk = readChangedRows(db, series, { from, to }, changes)
      if (!chunk) continue
      emitDifferences(series, replayChunk(chunk, changes, from), replayChunk(chunk, changes, to), to, emit)
    }
  })
}

/**
 * Returns each table that may have changed in the range, with its uncompacted changes. Those are few, and
 * looking up the others would dominate the cost.
 */
function readTails(db: HistoryDb, hostname: string, tables: readonly string[], { from, to }: HistoryRange) {
  const compacted = new Set(db.tableEnds.listChangedAfter(hostname, from))
  // Earlier entries matter only for the state before a change in the range, and may hold a whole first sync.
  const isNeeded =
    db.hasEntryBetween(hostname, from, to) ||
    tables.some((table) => compacted.has(table) && db.hasChunkAfter(hostname, table, from, to))
  const getTail = indexChangesByTable(isNeeded ? db.readTableEntries(hostname, tables, to) : [])
  const tails = tables.map((table) => [table, getTail(table)] as const)
  return tails.filter(([table, tail]) => compacted.has(table) || tail.length > 0)
}

/** Uncompacted changes follow the newest chunk, so they apply only if `at` is in that chunk. */
function selectTail(db: HistoryDb, { hostname, table }: Series, at: number, tail: readonly RowChange[]) {
  return tail.length === 0 || db.hasChunkAfter(hostname, table, at) ? [] : tail
}

/**
 * Reads the chunk that covers a whole range, with only those base rows that change within the range. Returns
 * undefined if none does.
 */
function readChangedRows(
  db: HistoryDb,
  { hostname, table }: Series,
  { from, to, isKeyWanted }: ChangeSelection,
  uncompacted: readonly RowChange[],
): HistoryChunk | undefined {
  const decoder = db.openChunkAt(hostname, table, from)
  const changes = selectChanges(decoder?.decodeChanges() ?? [], isKeyWanted)
  const within = [...changes, ...uncompacted].filter(({ at }) => at > from && at <= to)
  if (within.length === 0) return undefined
  const keys = new Set(within.map(({ key }) => key))
  const isNeeded = within.some(isTableCleared) ? isKeyWanted : (key: string) => keys.has(key)
  return { base: decoder?.decodeBase(isNeeded) ?? new Map(), changes }
}

/** Avoids generators and object spread, because a query may scan millions of changes. */
function emitChanges(
  db: HistoryDb,
  { hostname, table }: Series,
  selection: ChangeSelection,
  uncompacted: readonly RowChange[],
  emit: Emit,
): void {
  const { from, to, isKeyWanted } = selection
  let chunk = db.hasChunkAfter(hostname, table, from, to)
    ? (db.openChunkAt(hostname, table, from)?.decode(isKeyWanted) ?? createEmptyChunk())
    : readChangedRows(db, { hostname, table }, selection, uncompacted)
  if (!chunk) return
  const later = db.readChunksBetween(hostname, table, from, to, isKeyWanted)
  let state: TableRowsByKey | undefined
  for (let ms = from + 1; ; ) {
    const next = later.next()
    const changes: readonly RowChange[] = next.done ? [...chunk.changes, ...uncompacted] : chunk.changes
    const within = changes.filter(({ at }) => at >= ms && at <= to)
    const start: TableRowsByKey = chunk.base
    for (const change of changes) if (change.at < ms) applyChange(start, change)
    // Consecutive chunks differ only across a gap. The time of such a change is unknown.
    if (state) emitDifferences({ hostname, table }, state, start, ms, emit)
    state = start
    for (const change of within) {
      const { at, changed, key, row: after } = change
      const before = state.get(key)?.row
      if (isTableCleared(change))
        for (const [removedKey, { row }] of state)
          emit({ hostname, table, key: removedKey, at, changed, before: row, isDecommission: true })
      else if (before !== after) emit({ hostname, table, key, at, changed, before, after })
      applyChange(state, change)
    }
    if (next.done) return
    ;({ ms, chunk } = next.value)
  }
}

function emitDifferences(
  series: Series,
  oldState: TableRowsByKey,
  newState: TableRowsByKey,
  at: number,
  emit: Emit,
) {
  const { hostname, table } = series
  for (const [key, { row: before }] of oldState)
    if (!newState.has(key)) emit({ hostname, table, key, at, changed: at, before })
  for (const [key, { row: after, changed }] of newState) {
    const before = oldState.get(key)?.row
    if (before !== after) emit({ hostname, table, key, at, changed, before, after })
  }
}

/**
 * Visits each host, yielding to the event loop in between.
 * @param deadline on the performance.now() clock
 * @returns false if the deadline passed first
 */
export async function forEachHost(hosts: readonly string[], deadline: number, visit: (host: string) => void) {
  let lastYieldMs = performance.now()
  for (const host of hosts) {
    visit(host)
    if (performance.now() - lastYieldMs < SCAN_YIELD_INTERVAL_MS) continue
    if (performance.now() > deadline) return false
    await yieldToEventLoop()
    lastYieldMs = performance.now()
  }
  return true
}

export interface NewestChanges<T> {
  /** Newest first. */
  readonly found: readonly T[]
  readonly count: number
  /** The result is complete after this time, in ms since the epoch. */
  readonly since: number
}

export interface NewestChangesRequest extends ChangeSelection {
  readonly hosts: readonly string[]
  readonly tables: readonly string[]
  /** Returns the time up to which a host's changes are unwanted, and so are not decoded. */
  readonly getHostStart?: ((host: string) => number) | undefined
}

/** The first window searched. Each earlier window is four times as long. */
const FIRST_WINDOW_MS = 15 * 60_000

/**
 * Searches backward in growing windows until it has `limit` changes. On timeout it returns the completed
 * windows. With `countAll` it scans the whole range to count the matches.
 * @param select maps a change to a result, or to undefined to skip it
 */
export async function findNewestChanges<T>(
  db: HistoryDb,
  request: NewestChangesRequest,
  { limit, timeoutMs, countAll }: { limit: number; timeoutMs: number; countAll: boolean },
  select: (change: RowTransition) => T | undefined,
): Promise<NewestChanges<T>> {
  const deadline = performance.now() + timeoutMs
  const buffer = new NewestChangesBuffer<T>(limit)
  let since = request.to
  let count = 0
  // Each window decodes the chunks again, so a count scans the range in one piece.
  let windowMs = countAll ? Number.POSITIVE_INFINITY : FIRST_WINDOW_MS
  for (; since > request.from && (countAll || !buffer.isFull); windowMs *= 4) {
    const windowStart = Math.max(request.from, since - windowMs)
    const to = since
    const isComplete = await forEachHost(request.hosts, deadline, (host) => {
      const from = Math.max(windowStart, request.getHostStart?.(host) ?? windowStart)
      if (from >= to) return
      forEachTransition(
        db,
        host,
        request.tables,
        { from, to, isKeyWanted: request.isKeyWanted },
        (change) => {
          if (!countAll && buffer.wouldEvict(change.at)) return
          const value = select(change)
          if (value !== undefined) buffer.add(change, value)
        },
      )
    })
    if (!isComplete) return { found: buffer.listAfter(since).found, count, since }
    since = windowStart
    count = buffer.count
  }
  const { found, oldest } = buffer.listAfter(since)
  return { found, count, since: countAll || oldest === undefined ? since : oldest }
}
