import { type ChangeLoss, OPEN_LOSS_END, type ReportedLoss } from '../../protocol/core/lost-changes.ts'
import { explainTableGap } from '../../protocol/given-up-tables.ts'
import type { AgentRecord } from '../../protocol/read-model.ts'
import { getTableTitle } from '../../tables/index.ts'
import type { HistoryDb } from './history-db.ts'

/*
 * A loss is stored in the status record of the cluster at the time of its report, and again when it ends.
 * Those records are not compacted, and backfill and backups copy them, also between releases.
 */

/** The store is read after the log, so its times may be later than the history's end by this much. */
const MAX_LEAD_MS = 60_000

const toLossId = (hostname: string, reportedAt: number, table = '') => `${hostname} ${reportedAt} ${table}`

/** @param exceptMs the time of a record that is about to be replaced */
function readAllLosses(db: HistoryDb, exceptMs = -1): Map<string, ChangeLoss> {
  const records = db.sql.all(
    `select record from agent where host = '' and ms != ? and instr(record, '"losses":') > 0 order by ms`,
    exceptMs,
  )
  const losses = records.flatMap(
    ({ record }) => (JSON.parse(String(record)) as { losses: ChangeLoss[] }).losses,
  )
  return new Map(losses.map((loss) => [toLossId(loss.hostname, loss.reportedAt, loss.table), loss]))
}

/** Returns the losses that overlap a time range, however much later they were reported. Newest first. */
export function readLosses(db: HistoryDb, from: number, to: number): ChangeLoss[] {
  return [...readAllLosses(db).values()]
    .filter((loss) => loss.from <= to && loss.until > from)
    .sort((a, b) => b.from - a.from)
}

/** Returns the losses that are new to the history, or whose period has changed. */
export function findUnrecordedLosses(
  db: HistoryDb,
  agents: readonly AgentRecord[],
  now: number,
): ChangeLoss[] {
  const recorded = readAllLosses(db, now)
  const changed: ChangeLoss[] = []
  const isFuture = (ms: number) => ms > now + MAX_LEAD_MS
  for (const agent of agents)
    for (const loss of listLosses(agent)) {
      const { hostname, initialized } = agent
      const { reportedAt, reason, repairedAt, table } = loss
      const known = recorded.get(toLossId(hostname, reportedAt, table))
      recorded.delete(toLossId(hostname, reportedAt, table))
      const knownEnd = known?.until ?? OPEN_LOSS_END
      // A master of release 0.3.0 records only the start of a full sync.
      const hasSynced = table === undefined && initialized > reportedAt
      const end = repairedAt ?? (hasSynced ? Math.min(initialized, knownEnd) : OPEN_LOSS_END)
      // The estimate stays when the clock has reached the wrong time.
      const isEndEstimated =
        end !== OPEN_LOSS_END && (known?.isEndEstimated || isFuture(end) || end < reportedAt)
      const until = isEndEstimated ? Math.min(knownEnd, now) : end
      const start = known?.from ?? findStart(db, hostname, loss)
      const from = isEndEstimated || isFuture(start) ? Math.min(start, now, until - 1) : start
      if (until === known?.until && from === known.from) continue
      changed.push({
        hostname,
        ...(table && { table }),
        from,
        until,
        ...(isEndEstimated && { isEndEstimated }),
        reportedAt,
        reason,
      })
    }
  // A decommission or a restore can remove a loss before its repair.
  const abandoned = [...recorded.values()].filter(({ until }) => isFuture(until))
  return [...changed, ...abandoned.map((loss) => ({ ...loss, from: Math.min(loss.from, now), until: now }))]
}

/** Tables that share a title and were given up together are one loss, which lasts until the last is back. */
function listLosses({ losses = [], tableGaps = [] }: AgentRecord): (ReportedLoss & { table?: string })[] {
  const byEnd = tableGaps.toSorted(
    (a, b) => (a.repairedAt ?? OPEN_LOSS_END) - (b.repairedAt ?? OPEN_LOSS_END),
  )
  const ofTables = byEnd.map((gap) => {
    const { from, since, repairedAt } = gap
    const table = getTableTitle(gap.table)
    const loss = { table, from, reportedAt: since, repairedAt, reason: explainTableGap(gap) }
    return [`${since} ${table}`, loss] as const
  })
  return [...losses, ...new Map(ofTables).values()]
}

/** A restore or a decommission removes batches from the store, but not from a history that has seen them. */
function findStart(
  db: HistoryDb,
  hostname: string,
  { from, reportedAt, restoredAt = 0 }: ReportedLoss,
): number {
  const query = "select max(ms) as ms from agent where host = ? and record = '' and ms between ? and ?"
  const removedAt = Number(db.sql.all(query, hostname, from, reportedAt)[0]?.ms ?? 0)
  const starts = [removedAt, restoredAt].map((ms) => {
    const record = ms <= reportedAt ? db.agents.readAt(hostname, ms - 1) : undefined
    // A silent agent's changes did not reach the history either.
    return record === undefined ? 0 : ((JSON.parse(record) as { seen?: number }).seen ?? ms)
  })
  return Math.max(from, ...starts)
}
