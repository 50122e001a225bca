import { type LimitOverrides, resolveHistoryBytes, resolveHistoryDays } from '../../model/settings/limits.ts'
import { getTableTitle, tables } from '../../tables/index.ts'
import type { HistoryDb } from '../storage/history-db.ts'

const [HOUR_MS, DAY_MS] = [3_600_000, 86_400_000]
/** What belongs to each table as operators know it. */
const TABLES_BY_DISPLAY_NAME = Map.groupBy(
  tables.map(({ name }) => name),
  getTableTitle,
)

/**
 * Forgets what is older than it is to be kept, or more, an hour of it at most: neither a clock that is wrong
 * for a moment nor a limit that was mistyped must cost the past of a month.
 * @param now ms since the epoch
 */
export function enforceRetention(db: HistoryDb, limits: LimitOverrides, now: number): void {
  db.setLimits(limits)
  const begin = db.readStartTime() ?? now
  db.writeTransaction(() => {
    const oldest = readRetentionCutoff(db, now)
    const cutoff = Math.min(oldest, begin + HOUR_MS)
    if (cutoff > begin) {
      pruneBefore(db, cutoff)
      db.setStartTime(cutoff)
    }
    const tableCutoffs = new Map(db.readTableCutoffs().map(({ table, since }) => [table, since]))
    for (const [displayName, names] of TABLES_BY_DISPLAY_NAME) {
      const wanted = Math.max(
        toAgeCutoff(limits, displayName, now),
        readSizeCutoff(db, limits, displayName, names),
      )
      const since = Math.max(begin, cutoff, ...names.map((name) => tableCutoffs.get(name) ?? 0))
      if (wanted <= oldest || wanted <= since) continue
      const until = Math.min(wanted, since + HOUR_MS)
      pruneTablesBefore(db, names, until)
      for (const name of names) db.setTableCutoff(name, until)
    }
  })
}

/** Of before this moment nothing is to be kept; ms since the epoch. */
export function readRetentionCutoff(db: HistoryDb, now: number): number {
  const limits = db.readLimits()
  return Math.min(
    ...[...TABLES_BY_DISPLAY_NAME.keys()].map((displayName) => toAgeCutoff(limits, displayName, now)),
  )
}

const toAgeCutoff = (limits: LimitOverrides, displayName: string, now: number) =>
  now - resolveHistoryDays(limits, displayName) * DAY_MS

/** When what fits into the limit of a table begins; 0 if all does, or there is none. */
function readSizeCutoff(
  db: HistoryDb,
  limits: LimitOverrides,
  displayName: string,
  names: readonly string[],
): number {
  let remaining = resolveHistoryBytes(limits, displayName)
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
 * Forgets what was before a moment, as far as nothing later is made of it; of one host, or of all.
 * @returns how many pieces that were
 */
export function pruneBefore(db: HistoryDb, cutoff: number, host?: string): number {
  const [hostFilter, values] =
    host === undefined ? ['true', [cutoff, cutoff]] : ['host = ?', [host, cutoff, cutoff]]
  let chunks = db.run(
    `delete from piece where ${hostFilter} and ms < ? and exists (select 1 from piece as next
       where next.host = piece.host and next.tbl = piece.tbl and next.ms <= ?
         and (next.ms, next.id) > (piece.ms, piece.id))`,
    ...values,
  )
  db.run(
    `delete from agent where ${hostFilter} and ms < ? and exists (select 1 from agent as next
       where next.host = agent.host and next.ms <= ? and next.ms > agent.ms)`,
    ...values,
  )
  if (host !== undefined) return chunks
  // Of hosts that are no more nothing is left then, however many were made up.
  const removedHostsSql =
    "select host from agent where record = '' and ms < ? and not exists (select 1 from agent as next where next.host = agent.host and next.ms > agent.ms)"
  chunks += db.run(`delete from piece where host in (${removedHostsSql})`, cutoff)
  db.run(`delete from agent where host in (${removedHostsSql})`, cutoff)
  db.run('delete from gap where until < ?', cutoff)
  db.setCorruptRanges(db.readCorruptRanges().filter(({ until }) => until >= cutoff))
  db.run(
    "delete from mark where (name glob 'since:*' or name glob 'table:*') and cast(value as integer) < ?",
    cutoff,
  )
  return chunks
}

/** The same of single tables. */
function pruneTablesBefore(db: HistoryDb, names: readonly string[], cutoff: number): void {
  db.run(
    `delete from piece where tbl in (select value from json_each(?)) and ms < ? and exists (
       select 1 from piece as next where next.host = piece.host and next.tbl = piece.tbl and next.ms <= ?
         and (next.ms, next.id) > (piece.ms, piece.id))`,
    ...[JSON.stringify(names), cutoff, cutoff],
  )
}
