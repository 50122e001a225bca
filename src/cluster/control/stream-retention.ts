import { isRecent } from '../../protocol/core/recency.ts'
import { RedisInfo } from '../../store/client/redis-info.ts'

/** A day has 17,280 checkpoints. */
const CHECKPOINT_INTERVAL_MS = 5000

interface Point {
  readonly at: number
  /** Cumulative bytes added by this time. */
  readonly total: number
}

/**
 * Estimates the size of a stream that is appended to and trimmed. The store reports the bytes added but not
 * the bytes trimmed, so this assumes that bytes were added evenly between checkpoints.
 */
export class StreamSizeEstimator {
  /** Oldest first. At least one point is no later than the stream's oldest entry. */
  private points: Point[] = []
  private last: Point = { at: 0, total: 0 }

  /**
   * @param oldest time of the oldest entry, in Unix milliseconds
   * @param bytes the stream's current size
   */
  begin(oldest: number, bytes: number, now: number): void {
    this.last = { at: now, total: bytes }
    this.points = [{ at: oldest, total: 0 }, this.last]
  }

  add(bytes: number, now: number): void {
    this.last = { at: now, total: this.last.total + bytes }
    if (now - this.points.at(-1)!.at >= CHECKPOINT_INTERVAL_MS) this.points.push(this.last)
  }

  /** Returns the bytes added since `oldest`, and drops older checkpoints. */
  bytesSince(oldest: number): number {
    while (this.points.length > 1 && this.points[1]!.at <= oldest) this.points.shift()
    const [from, to = this.last] = this.points
    if (!from || oldest <= from.at) return this.last.total - (from?.total ?? 0)
    const fraction = Math.min(1, (oldest - from.at) / Math.max(1, to.at - from.at))
    return this.last.total - (from.total + fraction * (to.total - from.total))
  }
}

const MAX_RETENTION_MS = 24 * 3600 * 1000
/** Retained unless memory is critical. Every server's InfluxDB has copied the samples well before then. */
const MIN_STATS_RETENTION_MS = 10 * 60 * 1000
/**
 * Trimming thresholds, as fractions of the data memory. Above `beyond`, a stream is trimmed if
 * it exceeds its `budget`; above `within`, it is trimmed regardless. Above CRITICAL_USAGE both are trimmed
 * below their minimum retention, so that updates to the current state are not rejected.
 */
const STATS_THRESHOLDS = { budget: 0.2, beyond: 0.5, within: 0.8 }
const LOG_THRESHOLDS = { budget: 0.3, beyond: 0.75, within: 0.9 }
const CRITICAL_USAGE = 0.95
/** Change of a retention period per second. At critical usage it is halved instead. */
const SHRINK_FACTOR = 0.9
const GROW_FACTOR = 1.1
/** Lower bound for regrowth: a period that was halved to zero would otherwise stay zero. */
const MIN_REGROWTH_MS = 1000
/**
 * A throttled host may write this multiple of an equal share, capped at MAX_FAIR_SHARE of the total and never
 * less than MIN_BYTES_PER_SECOND.
 */
const FAIR_SHARE_FACTOR = 4
const MAX_FAIR_SHARE = 0.5
const MIN_BYTES_PER_SECOND = 4096
/** Hosts stay throttled for this long after a stream was shortened. */
const THROTTLE_PERIOD_MS = 60_000
/** Row quotas apply from usage `from` until it falls to `until`; hosts share the fraction `rows`. */
const ROW_QUOTA_THRESHOLDS = { from: 0.8, until: 0.75, rows: 0.5 }
/** The fraction of the memory that the rows of all unaccepted hosts share. */
const UNACCEPTED_FRACTION = 0.25
const MIN_ROW_QUOTA_BYTES = 64 * 1024

/** Redis memory used by data (`taken`) and available for it (`most`), in bytes. */
interface DataMemory {
  readonly taken: number
  readonly most: number
}

interface StreamUsage {
  readonly bytes: number
  /** Time of the oldest entry in Unix milliseconds, or the current time if the stream is empty. */
  readonly oldest: number
}

export interface StreamRetentionInput extends DataMemory {
  readonly log: StreamUsage
  readonly stats: StreamUsage
  readonly hosts: number
  /** How many of the hosts are unaccepted. */
  readonly unacceptedHosts?: number
  /** Log retention that is kept unless memory is critical. */
  readonly minLogRetentionMs: number
}

/**
 * Parses the replies of INFO memory and CONFIG GET. Client, replication and AOF buffers are not data, so
 * connections or a lagging replica cannot shorten retention. cluster/redis/config.ts budgets them separately.
 */
export function parseRedisMemoryUsage(info: string, config: readonly string[]): DataMemory {
  const memory = new RedisInfo(info)
  const setting = (name: string) => Number(config[config.indexOf(name) + 1] ?? 0)
  const buffers =
    memory.number('mem_clients_normal') +
    memory.number('mem_total_replication_buffers') +
    memory.number('mem_aof_buffer')
  const budgetBytes = memory.number('maxmemory') - setting('maxmemory-clients') - setting('repl-backlog-size')
  return {
    taken: Math.max(0, memory.number('used_memory') - buffers),
    most: memory.number('maxmemory') === 0 ? Number.MAX_SAFE_INTEGER : Math.max(0, budgetBytes),
  }
}

/**
 * Adapts the retention of the change log and the statistics stream: one day, or less under memory pressure. A
 * host that causes the pressure is throttled, so it loses only its own history.
 */
export class StreamRetention {
  private logMs = MAX_RETENTION_MS
  private statsMs = MAX_RETENTION_MS
  private shortenedAt = Number.NEGATIVE_INFINITY
  /** Each accepted host's share of the log; undefined before the first call of `adapt`. */
  fairBytesPerSecond: number | undefined
  /** True while hosts are held to that share, because a stream is short of memory. */
  isThrottling = false
  /** Limit on the size of each accepted host's rows; undefined while memory is sufficient. */
  rowQuotaBytes: number | undefined
  /** The same two limits for an unaccepted host, and the size that all those hosts share. */
  unaccepted:
    | { fairBytesPerSecond: number; rowQuotaBytes: number | undefined; sharedBytes: number }
    | undefined

  /**
   * Called once a second on the master.
   * @returns the cutoff times for trimming, in Unix milliseconds
   */
  adapt(input: StreamRetentionInput, now: number): { log: number; stats: number } {
    const { taken, most, log, stats, hosts, unacceptedHosts = 0, minLogRetentionMs } = input
    const isCritical = taken > CRITICAL_USAGE * most
    const mustShrink = ({ bytes }: StreamUsage, { budget, beyond, within }: typeof LOG_THRESHOLDS) =>
      taken > within * most || (taken > beyond * most && bytes > budget * most)
    const next = (ms: number, { oldest }: StreamUsage, shrink: boolean, minMs: number) => {
      if (!shrink) return Math.min(MAX_RETENTION_MS, Math.max(MIN_REGROWTH_MS, ms * GROW_FACTOR))
      // Start from what the stream holds: shrinking from a full day would have no effect for a minute.
      const retainedMs = Math.min(ms, Math.max(0, now - oldest))
      return isCritical ? retainedMs / 2 : Math.max(Math.min(ms, minMs), retainedMs * SHRINK_FACTOR)
    }
    const shrinkLog = mustShrink(log, LOG_THRESHOLDS)
    this.logMs = next(this.logMs, log, shrinkLog, minLogRetentionMs)
    const shrinkStats = mustShrink(stats, STATS_THRESHOLDS)
    this.statsMs = next(this.statsMs, stats, shrinkStats, MIN_STATS_RETENTION_MS)
    const isFlooded =
      stats.bytes > STATS_THRESHOLDS.budget * most && now - stats.oldest < 2 * MIN_STATS_RETENTION_MS
    if (shrinkStats && isFlooded) this.shortenedAt = now
    if (shrinkLog && now - log.oldest < 2 * minLogRetentionMs) this.shortenedAt = now
    const totalBytesPerSecond = (LOG_THRESHOLDS.budget * most) / (minLogRetentionMs / 1000)
    this.isThrottling = isRecent(this.shortenedAt, now, THROTTLE_PERIOD_MS)
    const { from, until, rows } = ROW_QUOTA_THRESHOLDS
    const needsQuota = taken > (this.rowQuotaBytes === undefined ? from : until) * most
    const divideAmong = (count: number) => {
      const fairFraction = Math.min(MAX_FAIR_SHARE, FAIR_SHARE_FACTOR / Math.max(1, count))
      const quotaBytes = Math.max(MIN_ROW_QUOTA_BYTES, Math.floor((rows * most) / Math.max(1, count)))
      return {
        fairBytesPerSecond: Math.max(MIN_BYTES_PER_SECOND, Math.floor(totalBytesPerSecond * fairFraction)),
        rowQuotaBytes: needsQuota ? quotaBytes : undefined,
      }
    }
    // However many hosts are unaccepted, they take at most half of an accepted host's share.
    const accepted = divideAmong(Math.min(hosts, 2 * (hosts - unacceptedHosts)))
    this.fairBytesPerSecond = accepted.fairBytesPerSecond
    this.rowQuotaBytes = accepted.rowQuotaBytes
    this.unaccepted = { ...divideAmong(hosts), sharedBytes: UNACCEPTED_FRACTION * most }
    return { log: Math.floor(now - this.logMs), stats: Math.floor(now - this.statsMs) }
  }
}
