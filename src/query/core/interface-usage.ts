import { errorMessage, isProgrammingError } from '../../base/platform/log.ts'
import type { HistoryAccess } from '../../history/read/history-access.ts'
import { readLosses } from '../../history/storage/lost-changes.ts'
import { isUnexpectedError } from '../../http/unexpected-error.ts'
import { parseEntryTime } from '../../protocol/core/entry-id.ts'
import { ApiError } from '../../protocol/messages/errors.ts'
import { type QueryWarning, queryWarnings } from '../../protocol/messages/query-warnings.ts'
import type { SampleTimeRange } from '../../stats/sample-archive.ts'
import type { StatsStore } from '../../stats/store.ts'
import { buildLossWarnings, selectLosses } from '../../store/read/replica-staleness.ts'
import type { QueryParams } from './handler.ts'
import { parseTimeRange } from './time-range.ts'

/** The time of 20 samples. */
const DEFAULT_RANGE_MS = 5 * 60 * 1000
/** Warn when the database lags behind the store by this much. */
const LAG_WARNING_THRESHOLD_MS = 30_000

/** Returns the time range of a statistics query in ms since the epoch, with `to` exclusive. */
export function parseStatsRange(
  args: QueryParams['args'],
  now: number,
  defaultMs = DEFAULT_RANGE_MS,
): SampleTimeRange {
  const { from, to } = parseTimeRange({ args }, now) ?? { from: now - defaultMs, to: now }
  // No sample is older than the epoch, and a database may not represent such times.
  return { from: Math.max(0, from), to: Math.max(0, to) + 1 }
}

/** Reads from the database, with the time up to which it has samples. Rejects if it is unavailable. */
export function readStatistics<T>(
  database: StatsStore,
  read: () => Promise<T[]>,
): Promise<{ items: T[]; storedUntil: number }> {
  return explainStatisticsFailure('interface statistics', async () => {
    // Query the checkpoint first: a multi-statement query reports a missing database only as "not executed".
    const checkpoint = await database.readCheckpoint()
    return { items: await read(), storedUntil: parseEntryTime(checkpoint?.id ?? '0-0') }
  })
}

/** Adds what could not be read, and what to check, to a failure of the database. */
export async function explainStatisticsFailure<T>(subject: string, read: () => Promise<T>): Promise<T> {
  try {
    return await read()
  } catch (error) {
    if (error instanceof ApiError || isUnexpectedError(error)) throw error
    throw new Error(
      `cannot read ${subject} on this server: ${errorMessage(error)} (check the netq-influxdb and netq-stats-pushd services)`,
      { cause: error },
    )
  }
}

/** @param newest time of the newest sample in the store, or undefined if it has none */
export function buildLagWarnings(newest: number | undefined, storedUntil: number): QueryWarning[] {
  if (newest === undefined || newest - storedUntil < LAG_WARNING_THRESHOLD_MS) return []
  return [queryWarnings.create('samples-late', { seconds: (newest - storedUntil) / 1000 })]
}

/** Warns of lost batches, which carried counters too. Statistics stay readable without the history. */
export function readLossWarnings(
  history: HistoryAccess,
  { from, to }: SampleTimeRange,
  hostnames: readonly string[],
  now: number,
): QueryWarning[] {
  try {
    const losses = readLosses(history.readUsage(now).file, from, to - 1)
    return buildLossWarnings(selectLosses(losses, []), (hostname) => hostnames.includes(hostname))
  } catch (error) {
    if (isProgrammingError(error)) throw error
    return []
  }
}
