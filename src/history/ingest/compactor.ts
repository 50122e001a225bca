import { SERVER_WRITTEN_TABLES } from '../../model/events/system-events.ts'
import { tables } from '../../tables/index.ts'
import { applyChange, type Chunk, encodeChunk, type RowChange, type TableState } from '../storage/chunk.ts'
import type { EncodedChunk, HistoryDb, StoredLogEntry } from '../storage/history-db.ts'
import { affectsTable, parseRowChanges } from '../storage/row-changes.ts'

/** Younger entries are not compacted, because a failover can discard the old master's last writes. */
export const FINALITY_DELAY_MS = 15 * 60_000
/**
 * A chunk holds this many changes, or as many as its base has rows, so a read costs at most twice the base.
 */
const MIN_CHUNK_CHANGES = 500
/**
 * A chunk holds this many characters of changes, or half its base. One row may be 1 MB, and a chunk must fit
 * in memory.
 */
const MIN_CHUNK_CHARS = 2 ** 20
/** Bounds the memory of one compaction step, however much an agent sends. */
const COMPACTION_BATCH_BYTES = 8 * 2 ** 20

/** Stored in the checkpoint. When the list changes, the log consumer takes a new baseline. */
export const RECORDED_TABLE_LIST = [...tables.map(({ name }) => name), ...SERVER_WRITTEN_TABLES].join(' ')
export const RECORDED_TABLES: ReadonlySet<string> = new Set(RECORDED_TABLE_LIST.split(' '))

/** Compacts a host's log entries up to `until` into per-table chunks. */
export function compactHost(db: HistoryDb, host: string, until: number): void {
  while (compactBatch(db, host, until));
}

/** Compacts one batch. Returns false if nothing was left to compact. */
export function compactBatch(db: HistoryDb, host: string, until: number): boolean {
  const entries = db.readHostEntries(host, until, COMPACTION_BATCH_BYTES)
  const last = entries.at(-1)
  if (!last) return false
  db.sql.writeTransaction(() => {
    for (const [table, changes] of groupChangesByTable(db, host, entries)) {
      const latest = db.readChunkAt(host, table, Number.MAX_SAFE_INTEGER)
      appendChanges(db, { host, table }, latest, changes)
    }
    db.deleteCompactedEntries(host, last.id)
  })
  return true
}

function groupChangesByTable(
  db: HistoryDb,
  host: string,
  entries: readonly StoredLogEntry[],
): Map<string, RowChange[]> {
  const byTable = new Map<string, RowChange[]>()
  const listFor = (table: string) => {
    const changes = byTable.get(table) ?? []
    byTable.set(table, changes)
    return changes
  }
  for (const tableChange of entries.flatMap(parseRowChanges)) {
    const { table, ...change } = tableChange
    // Agents can push arbitrary table names, but only known tables can be queried.
    if (table !== undefined && !RECORDED_TABLES.has(table)) continue
    const names = table === undefined ? new Set([...db.listTables(host), ...byTable.keys()]) : [table]
    for (const name of names) if (affectsTable(tableChange, name)) listFor(name).push(change)
  }
  return byTable
}

function appendChanges(
  db: HistoryDb,
  series: Pick<EncodedChunk, 'host' | 'table'>,
  latest: Chunk | undefined,
  changes: readonly RowChange[],
): void {
  let chunk = latest ?? { base: new Map(), changes: [] }
  let isNew = !latest
  let rest = changes
  while (rest.length > 0) {
    const fitting = rest.slice(0, countFitting(chunk, rest))
    if (fitting.length > 0) {
      chunk = { base: chunk.base, changes: [...chunk.changes, ...fitting] }
      const bytes = encodeChunk(chunk)
      if (isNew) db.addChunk({ ...series, ms: fitting[0]!.at, bytes })
      else db.replaceChunk({ ...series, ms: Number.MAX_SAFE_INTEGER, bytes })
      isNew = false
      rest = rest.slice(fitting.length)
    } else {
      chunk = { base: toFinalState(chunk), changes: [] }
      isNew = true
    }
  }
}

/** Returns how many pending changes fit into a chunk. An empty chunk accepts at least one. */
function countFitting({ base, changes }: Chunk, pending: readonly RowChange[]): number {
  const maxChanges = Math.max(0, Math.max(MIN_CHUNK_CHANGES, base.size) - changes.length)
  let chars = Math.max(MIN_CHUNK_CHARS, countChars(base.values()) / 2) - countChars(changes)
  const end = pending.slice(0, maxChanges).findIndex(({ row = '' }) => {
    chars -= row.length
    return chars < 0
  })
  return end === -1 ? Math.min(maxChanges, pending.length) : Math.max(end, changes.length === 0 ? 1 : 0)
}

function countChars(rows: Iterable<{ readonly row?: string }>): number {
  let chars = 0
  for (const { row = '' } of rows) chars += row.length
  return chars
}

function toFinalState({ base, changes }: Chunk): TableState {
  const state = new Map(base)
  for (const change of changes) applyChange(state, change)
  return state
}
