import { SERVER_WRITTEN_TABLES } from '../../protocol/events/system-events.ts'
import { tables } from '../../tables/index.ts'
import {
  createEmptyChunk,
  encodeChunk,
  type HistoryChunk,
  type RowChange,
  trimChunkStart,
} from '../storage/chunk.ts'
import type { HistoryDb, StoredLogEntry } from '../storage/history-db.ts'
import { affectsTable, parseRowChanges } from '../storage/row-changes.ts'

/** Younger entries are not compacted, because a failover can discard the old master's last writes. */
export const COMPACTION_DELAY_MS = 15 * 60_000
/** A chunk holds this many changes, or as many as its base has rows: a read costs at most twice the base. */
const MIN_CHUNK_CHANGES = 500
/** A chunk holds this many characters of changes, or half its base. It must fit in memory. */
const MIN_CHUNK_CHARS = 2 ** 20
/** Bounds the memory of one compaction step, however much an agent sends. */
const COMPACTION_BATCH_BYTES = 8 * 2 ** 20

/** Stored in the checkpoint. When the list changes, the log consumer takes a new baseline. */
export const RECORDED_TABLE_LIST = [...tables.map(({ name }) => name), ...SERVER_WRITTEN_TABLES].join(' ')
export const RECORDED_TABLES: ReadonlySet<string> = new Set(RECORDED_TABLE_LIST.split(' '))

/** Compacts a host's log entries up to `until` into per-table chunks. */
export function compactHostLog(db: HistoryDb, host: string, until: number): void {
  while (compactLogBatch(db, host, until));
}

/** Compacts one batch. Returns false if nothing was left to compact. */
export function compactLogBatch(db: HistoryDb, host: string, until: number): boolean {
  const entries = db.readHostEntries(host, until, COMPACTION_BATCH_BYTES)
  const last = entries.at(-1)
  if (!last) return false
  db.sql.writeTransaction(() => {
    for (const [table, changes] of groupChangesByTable(db, host, entries))
      appendChanges(db, host, table, changes)
    db.deleteCompactedEntries(host, last.id)
  })
  return true
}

function groupChangesByTable(db: HistoryDb, host: string, entries: readonly StoredLogEntry[]) {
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

function appendChanges(db: HistoryDb, host: string, table: string, changes: readonly RowChange[]): void {
  const latest = db.readChunkAt(host, table, Number.MAX_SAFE_INTEGER)
  let chunk = latest ?? createEmptyChunk()
  let isNew = !latest
  let rest = changes
  while (rest.length > 0) {
    const fitting = rest.slice(0, countFitting(chunk, rest) || countReplayed(db, host, table, rest))
    if (fitting.length > 0) {
      chunk = { base: chunk.base, changes: [...chunk.changes, ...fitting] }
      const bytes = encodeChunk(chunk)
      if (isNew) db.addChunk({ host, table, ms: fitting[0]!.at, bytes })
      else db.replaceChunk({ host, table, ms: Number.MAX_SAFE_INTEGER, bytes })
      isNew = false
      rest = rest.slice(fitting.length)
    } else {
      chunk = trimChunkStart(chunk, Number.POSITIVE_INFINITY)
      isNew = true
    }
  }
}

/** Returns how many pending changes fit into a chunk. An empty chunk accepts at least one. */
function countFitting({ base, changes }: HistoryChunk, pending: readonly RowChange[]): number {
  const maxChanges = Math.max(0, Math.max(MIN_CHUNK_CHANGES, base.size) - changes.length)
  let chars = Math.max(MIN_CHUNK_CHARS, countChars(base.values()) / 2) - countChars(changes)
  const end = pending.slice(0, maxChanges).findIndex(({ row = '' }) => {
    chars -= row.length
    return chars < 0
  })
  return end === -1 ? Math.min(maxChanges, pending.length) : Math.max(end, changes.length === 0 ? 1 : 0)
}

/**
 * Returns how many pending changes precede the newest chunk: a snapshot is followed by the entries that were
 * logged while it was read. A chunk of their own would sort before the snapshot, and hide later changes.
 */
function countReplayed(db: HistoryDb, host: string, table: string, pending: readonly RowChange[]): number {
  const end = pending.findIndex(({ at }) => !db.hasChunkAfter(host, table, at))
  return end === -1 ? pending.length : end
}

function countChars(rows: Iterable<{ readonly row?: string }>): number {
  let chars = 0
  for (const { row = '' } of rows) chars += row.length
  return chars
}
