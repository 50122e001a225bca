import { CLOCK_TOLERANCE_MS } from '../../base/platform/clock.ts'
import { BASELINE_SERIES } from '../../protocol/checks/baseline.ts'
import {
  type ChangeLogEntry,
  getEntryTime,
  parseLogEntry,
  parseStoredRowText,
  type RawStreamEntry,
} from '../../protocol/core/batch.ts'
import { OBSERVED_TABLES } from '../../protocol/events/system-events.ts'
import type { StoreHandle } from '../../store/client/local-connection.ts'
import { scanHash } from '../../store/client/paging.ts'
import { RedisInfo } from '../../store/client/redis-info.ts'
import { parseRestoreTime } from '../../store/read/store-clock.ts'
import { encodeChunk, type TableRowsByKey } from '../storage/chunk.ts'
import type { EncodedChunk, HistoryDb } from '../storage/history-db.ts'
import { RECORDED_TABLES } from './compactor.ts'

/** A full snapshot from which the history starts, or resumes after a gap. */
interface Baseline {
  /** Their start times are not set. */
  readonly chunks: readonly EncodedChunk[]
  /** The time from which the snapshot is valid, by the master's clock. */
  readonly startMs: number
  /** The log entry to continue from; undefined if the log is empty. */
  readonly newest: ChangeLogEntry | undefined
  readonly replid: string
}

/**
 * Reads the current rows host by host while writes continue. The log is later replayed from `newest`, and
 * every change carries the full row, so the state is consistent as of `startMs`.
 */
export async function readBaselineRows({ redis, keys }: StoreHandle, db: HistoryDb): Promise<Baseline> {
  const [raw] = (await redis.xrevrange(keys.log, '+', '-', 'COUNT', 1)) as RawStreamEntry[]
  const chunks: EncodedChunk[] = []
  const previousByHost = Map.groupBy(db.listSeries(), ({ host }) => host)
  const observed = parseObservedRows(await redis.hgetall(keys.observed))
  const hosts = new Set([...(await redis.smembers(keys.hosts)), ...previousByHost.keys(), ...observed.keys()])
  for (const host of hosts) {
    const previousTables = new Set(previousByHost.get(host)?.map(({ table }) => table))
    for (const table of RECORDED_TABLES) {
      if (table === BASELINE_SERIES.table) continue
      const isObserved = OBSERVED_TABLES.includes(table)
      const observedRows = observed.get(host)?.filter((entry) => entry.table === table) ?? []
      const base = isObserved
        ? new Map(observedRows.map(({ key, stored }) => [key, stored]))
        : await readTableState({ redis }, keys.state(table, host))
      // After a restore the servers observe agents afresh. One they have not seen yet is not deleted.
      if (base.size > 0 || (previousTables.has(table) && !isObserved))
        chunks.push({ host, table, ms: 0, bytes: encodeChunk({ base, changes: [] }) })
    }
  }
  chunks.push(...(await readLearnedBaseline({ redis, keys }, db)))
  const [last] = (await redis.xrevrange(keys.log, '+', '-', 'COUNT', 1)) as RawStreamEntry[]
  const [heartbeat, restore] = await redis.hmget(keys.cluster, 'marker-time', 'restored')
  const heartbeatMs = Number(heartbeat ?? 0)
  // A restore changes the rows without a log entry, up to a second after the last heartbeat.
  const writeTimes = [last ? getEntryTime(parseLogEntry(last)) : 0, parseRestoreTime(restore)]
  // Either may be from a clock that has since been corrected.
  const latestMs = Math.max(heartbeatMs, Date.now()) + CLOCK_TOLERANCE_MS
  const startMs = Math.max(heartbeatMs, ...writeTimes.filter((ms) => ms <= latestMs))
  const replid = new RedisInfo(await redis.info('replication')).text('master_replid') ?? ''
  return {
    chunks,
    startMs,
    newest: raw ? parseLogEntry(raw) : undefined,
    replid,
  }
}

/** Reads what netq expects to work. A single command reads it, so that all rows are of one revision. */
async function readLearnedBaseline({ redis, keys }: StoreHandle, db: HistoryDb): Promise<EncodedChunk[]> {
  const { host, table } = BASELINE_SERIES
  const rows = Object.entries(await redis.hgetall(keys.baseline))
  const base = new Map(rows.map(([key, row]) => [key, { taken: 0, changed: 0, row }]))
  const wasRecorded = () =>
    db.listTables(host).includes(table) ||
    db.readTableEntries(host, [table], Number.MAX_SAFE_INTEGER).length > 0
  return base.size > 0 || wasRecorded()
    ? [{ host, table, ms: 0, bytes: encodeChunk({ base, changes: [] }) }]
    : []
}

/** Groups the servers' latest observations of agents and servers by host. They have no timestamps. */
function parseObservedRows(fields: Readonly<Record<string, string>>) {
  const rows = Object.entries(fields).map(([field, row]) => {
    const [table = '', host = '', key = ''] = field.split('\t')
    return { host, table, key, stored: { taken: 0, changed: 0, row } }
  })
  return Map.groupBy(rows, ({ host }) => host)
}

/** HSCAN returns every row that exists throughout the scan, possibly twice. */
async function readTableState({ redis }: Pick<StoreHandle, 'redis'>, key: string): Promise<TableRowsByKey> {
  const state: TableRowsByKey = new Map()
  for await (const [field, text] of scanHash(redis, key)) state.set(field, parseStoredRowText(text))
  return state
}
