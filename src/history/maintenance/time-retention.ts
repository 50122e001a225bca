import { type LimitOverrides, resolveHistoryBytes, resolveHistoryDays } from '../../protocol/values/limits.ts'
import { getTableTitle, tables } from '../../tables/index.ts'
import type { HistoryDb } from '../storage/history-db.ts'

const HOUR_MS = 3_600_000
const DAY_MS = 86_400_000
/** Retention limits are set per table title, which can cover several stored tables. */
const TABLES_BY_TITLE = Map.groupBy(
  tables.map(({ name }) => name),
  getTableTitle,
)

/**
 * Applies the age limits and the per-table size limits. Each call prunes at most one hour, so that a clock
 * glitch or a mistyped limit does not erase a month of history.
 * @param now ms since the epoch
 */
export function enforceRetention(db: HistoryDb, limits: LimitOverrides, now: number): void {
  db.metadata.setLimits(limits)
  const begin = db.metadata.readStartTime() ?? now
  db.sql.writeTransaction(() => {
    const oldest = readRetentionCutoff(db, now)
    const cutoff = Math.min(oldest, begin + HOUR_MS)
    if (cutoff > begin) {
      pruneBefore(db, cutoff)
      db.metadata.setStartTime(cutoff)
    }
    const tableCutoffs = new Map(db.metadata.readTableCutoffs().map(({ table, since }) => [table, since]))
    for (const [title, names] of TABLES_BY_TITLE) {
      const wanted = Math.max(toAgeCutoff(limits, title, now), readSizeCutoff(db, limits, title, names))
      const since = Math.max(begin, cutoff, ...names.map((name) => tableCutoffs.get(name) ?? 0))
      if (wanted <= oldest || wanted <= since) continue
      const until = Math.min(wanted, since + HOUR_MS)
      pruneTablesBefore(db, names, until)
      for (const name of names) db.metadata.setTableCutoff(name, until)
    }
  })
}

/** Returns the time before which no table is retained, in ms since the epoch. */
export function readRetentionCutoff(db: HistoryDb, now: number): number {
  const limits = db.metadata.readLimits()
  return Math.min(...[...TABLES_BY_TITLE.keys()].map((title) => toAgeCutoff(limits, title, now)))
}

const toAgeCutoff = (limits: LimitOverrides, title: string, now: number) =>
  now - resolveHistoryDays(limits, title) * DAY_MS

/** Returns the cutoff at which a table fits its size limit; 0 if it already fits or has no limit. */
function readSizeCutoff(db: HistoryDb, limits: LimitOverrides, title: string, names: string[]): number {
  let remaining = resolveHistoryBytes(limits, title)
  if (remaining === undefined) return 0
  let begin: number | undefined
  for (const { ms, bytes } of db.readChunkSizes(names)) {
    remaining -= bytes
    if (remaining < 0) return begin ?? ms
    begin = ms
  }
  return 0
}

/**
 * Deletes the data before `cutoff` that no later state depends on, for one host or all.
 * @returns the number of chunks deleted
 */
export function pruneBefore(db: HistoryDb, cutoff: number, host?: string): number {
  const hostFilter = host === undefined ? 'true' : 'host = ?'
  const values = host === undefined ? [cutoff, cutoff] : [host, cutoff, cutoff]
  let chunks = db.sql.run(
    `delete from piece where ${hostFilter} and ms < ? and exists (select 1 from piece as next
       where next.host = piece.host and next.tbl = piece.tbl and next.ms <= ?
         and (next.ms, next.id) > (piece.ms, piece.id))`,
    ...values,
  )
  db.sql.run(
    `delete from agent where ${hostFilter} and ms < ? and exists (select 1 from agent as next
       where next.host = agent.host and next.ms <= ? and next.ms > agent.ms)`,
    ...values,
  )
  if (host !== undefined) return chunks
  // Remove decommissioned hosts entirely, so that fake hostnames do not accumulate.
  const removedHostsSql =
    "select host from agent where record = '' and ms < ? and not exists (select 1 from agent as next where next.host = agent.host and next.ms > agent.ms)"
  // The cluster's own rows stay, even if an agent had the hostname under which they are recorded.
  chunks += db.sql.run(
    `delete from piece where host in (${removedHostsSql}) and tbl not in ('cluster', 'baseline')`,
    cutoff,
  )
  db.sql.run(`delete from agent where host in (${removedHostsSql})`, cutoff)
  db.sql.run('delete from gap where until < ?', cutoff)
  db.metadata.setCorruptRanges(db.metadata.readCorruptRanges().filter(({ until }) => until >= cutoff))
  db.sql.run(
    "delete from mark where (name glob 'since:*' or name glob 'table:*') and cast(value as integer) < ?",
    cutoff,
  )
  return chunks
}

function pruneTablesBefore(db: HistoryDb, names: readonly string[], cutoff: number): void {
  db.sql.run(
    `delete from piece where tbl in (select value from json_each(?)) and ms < ? and exists (
       select 1 from piece as next where next.host = piece.host and next.tbl = piece.tbl and next.ms <= ?
         and (next.ms, next.id) > (piece.ms, piece.id))`,
    ...[JSON.stringify(names), cutoff, cutoff],
  )
}
