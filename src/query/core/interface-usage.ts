import { isUnexpectedError } from '../../http/unexpected-error.ts'
import { ApiError } from '../../model/messages/errors.ts'
import { parseEntryTime } from '../../model/protocol/entry-id.ts'
import { errorMessage } from '../../platform/log.ts'
import type { InterfaceCounterDeltas, StatsStore } from '../../stats/store.ts'
import type { QueryParams } from './handler.ts'
import { parseTimeRange } from './time-range.ts'

/** Covers 20 samples. */
const DEFAULT_RANGE_MS = 5 * 60 * 1000

/** Returns the time range of a statistics query in ms since the epoch, with `to` exclusive. */
export function parseStatsRange(args: QueryParams['args'], now: number): { from: number; to: number } {
  const { from, to } = parseTimeRange({ args }, now) ?? { from: now - DEFAULT_RANGE_MS, to: now }
  // InfluxDB cannot represent times before 1677.
  return { from: Math.max(0, from), to: Math.max(0, to) + 1 }
}

/** Reads interface counters, and the time up to which InfluxDB has samples. Rejects if it is unavailable. */
export async function readInterfaceUsage(
  database: StatsStore,
  range: { from: number; to: number },
  filter: { hostname?: string; interface?: string } = {},
): Promise<{ usages: readonly InterfaceCounterDeltas[]; storedUntil: number }> {
  try {
    // Query the checkpoint first: a multi-statement query reports a missing database only as "not executed".
    const checkpoint = await database.readCheckpoint()
    const usages = await database.readUsage(range, filter)
    return { usages, storedUntil: parseEntryTime(checkpoint?.id ?? '0-0') }
  } catch (error) {
    if (error instanceof ApiError || isUnexpectedError(error)) throw error
    throw new Error(
      `cannot read interface statistics on this server: ${errorMessage(error)} (check the netq-influxdb and netq-stats-pushd services)`,
      { cause: error },
    )
  }
}
