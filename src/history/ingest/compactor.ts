import { SERVER_WRITTEN_TABLES } from '../../model/events/system-events.ts'
import { tables } from '../../tables/index.ts'
import { applyChange, type Chunk, encodeChunk, type RowChange, type TableState } from '../storage/chunk.ts'
import type { EncodedChunk, HistoryDb, StoredLogEntry } from '../storage/history-db.ts'
import { affectsTable, parseRowChanges } from '../storage/row-changes.ts'

/**
 * What is younger stays as it came: a change of master can take back what the lost one had given out last.
 * Milliseconds.
 */
export const FINALITY_DELAY_MS = 15 * 60_000
/** A piece takes so many changes at least, and as many as its base has rows: then reading it costs twice. */
const MIN_CHUNK_CHANGES = 500
/** The same in letters, or half of its base, as a row may have a million of them: it has to fit in memory. */
const MIN_CHUNK_CHARS = 2 ** 20
/** So many bytes of entries are packed at once. Anybody can send more than there is memory. */
const COMPACTION_BATCH_BYTES = 8 * 2 ** 20

/** What is kept is of these; where there are others now, the past starts over (log-consumer.ts). */
export const RECORDED_TABLE_LIST = [...tables.map(({ name }) => name), ...SERVER_WRITTEN_TABLES].join(' ')
export const RECORDED_TABLES: ReadonlySet<string> = new Set(RECORDED_TABLE_LIST.split(' '))

/** Brings the entries of a host up to a moment into its pieces, a table each. */
export function compactHost(db: HistoryDb, host: string, until: number): void {
  while (compactBatch(db, host, until));
}

/** Does a part of that. @returns whether there is more */
export function compactBatch(db: HistoryDb, host: string, until: number): boolean {
  const entries = db.readHostEntries(host, until, COMPACTION_BATCH_BYTES)
  const last = entries.at(-1)
  if (!last) return false
  db.writeTransaction(() => {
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
    // Anybody can make up tables; nobody can ask for one that this version does not know.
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

/** How many of these still go into a piece; one at least into one that has none. */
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

/** The rows at the end of a piece. */
function toFinalState({ base, changes }: Chunk): TableState {
  const state = new Map(base)
  for (const change of changes) applyChange(state, change)
  return state
}
