import { type LimitOverrides, resolveHistoryBytes, resolveHistoryDays } from '../../model/settings/limits.ts'
import { getTableTitle, tables } from '../../tables/index.ts'
import type { HistoryFile } from '../storage/history-db.ts'

const [HOUR_MS, DAY_MS] = [3_600_000, 86_400_000]
/** What belongs to each table as operators know it. */
const parts = Map.groupBy(
  tables.map(({ name }) => name),
  getTableTitle,
)

/**
 * Forgets what is older than it is to be kept, or more, an hour of it at most: neither a clock that is wrong
 * for a moment nor a limit that was mistyped must cost the past of a month.
 * @param now ms since the epoch
 */
export function forgetOld(file: HistoryFile, limits: LimitOverrides, now: number): void {
  file.setLimits(limits)
  const begin = file.begin() ?? now
  file.atomically(() => {
    const oldest = oldestKept(file, now)
    const before = Math.min(oldest, begin + HOUR_MS)
    if (before > begin) {
      forget(file, before)
      file.setBegin(before)
    }
    const known = new Map(file.tablesSince().map(({ table, since }) => [table, since]))
    for (const [shown, names] of parts) {
      const wanted = Math.max(oldestOf(limits, shown, now), beginOfLast(file, limits, shown, names))
      const since = Math.max(begin, before, ...names.map((name) => known.get(name) ?? 0))
      if (wanted <= oldest || wanted <= since) continue
      const until = Math.min(wanted, since + HOUR_MS)
      forgetTables(file, names, until)
      for (const name of names) file.setTableSince(name, until)
    }
  })
}

/** Of before this moment nothing is to be kept; ms since the epoch. */
export function oldestKept(file: HistoryFile, now: number): number {
  const limits = file.limits()
  return Math.min(...[...parts.keys()].map((shown) => oldestOf(limits, shown, now)))
}

const oldestOf = (limits: LimitOverrides, shown: string, now: number) =>
  now - resolveHistoryDays(limits, shown) * DAY_MS

/** When what fits into the limit of a table begins; 0 if all does, or there is none. */
function beginOfLast(
  file: HistoryFile,
  limits: LimitOverrides,
  shown: string,
  names: readonly string[],
): number {
  let left = resolveHistoryBytes(limits, shown)
  if (left === undefined) return 0
  let begin: number | undefined
  for (const { ms, bytes } of file.sizesOfPieces(names)) {
    left -= bytes
    if (left < 0) return begin ?? ms
    begin = ms
  }
  return 0
}

/**
 * Forgets what was before a moment, as far as nothing later is made of it; of one host, or of all.
 * @returns how many pieces that were
 */
export function forget(file: HistoryFile, before: number, host?: string): number {
  const [whose, values] =
    host === undefined ? ['true', [before, before]] : ['host = ?', [host, before, before]]
  let pieces = file.run(
    `delete from piece where ${whose} and ms < ? and exists (select 1 from piece as next
       where next.host = piece.host and next.tbl = piece.tbl and next.ms <= ?
         and (next.ms, next.id) > (piece.ms, piece.id))`,
    ...values,
  )
  file.run(
    `delete from agent where ${whose} and ms < ? and exists (select 1 from agent as next
       where next.host = agent.host and next.ms <= ? and next.ms > agent.ms)`,
    ...values,
  )
  if (host !== undefined) return pieces
  // Of hosts that are no more nothing is left then, however many were made up.
  const gone =
    "select host from agent where record = '' and ms < ? and not exists (select 1 from agent as next where next.host = agent.host and next.ms > agent.ms)"
  pieces += file.run(`delete from piece where host in (${gone})`, before)
  file.run(`delete from agent where host in (${gone})`, before)
  file.run('delete from gap where until < ?', before)
  file.setDamages(file.damages().filter(({ until }) => until >= before))
  file.run(
    "delete from mark where (name glob 'since:*' or name glob 'table:*') and cast(value as integer) < ?",
    before,
  )
  return pieces
}

/** The same of single tables. */
function forgetTables(file: HistoryFile, names: readonly string[], before: number): void {
  file.run(
    `delete from piece where tbl in (select value from json_each(?)) and ms < ? and exists (
       select 1 from piece as next where next.host = piece.host and next.tbl = piece.tbl and next.ms <= ?
         and (next.ms, next.id) > (piece.ms, piece.id))`,
    ...[JSON.stringify(names), before, before],
  )
}
