import { RedisInfo } from '../../../store/client/info.ts'

/** How often it is written down how much there was, in milliseconds: a day has 17,280 of them. */
const CHECKPOINT_INTERVAL_MS = 5000

interface Point {
  readonly at: number
  /** Bytes that were ever added by then. */
  readonly total: number
}

/**
 * How many bytes a stream has that grows at one end and is shortened at the other: the store says how many
 * were added, and nobody how many went. What was added between two looks is spread evenly over that time.
 */
export class StreamSizeEstimator {
  /** Oldest first; at least one of them is not after the oldest entry. */
  private points: Point[] = []
  private last: Point = { at: 0, total: 0 }

  /** @param bytes how many bytes there are now, since `oldest` (ms since the epoch) */
  begin(oldest: number, bytes: number, now: number): void {
    this.last = { at: now, total: bytes }
    this.points = [{ at: oldest, total: 0 }, this.last]
  }

  add(bytes: number, now: number): void {
    this.last = { at: now, total: this.last.total + bytes }
    if (now - this.points.at(-1)!.at >= CHECKPOINT_INTERVAL_MS) this.points.push(this.last)
  }

  /** The bytes that were added since then; what is older is forgotten. */
  bytesSince(oldest: number): number {
    while (this.points.length > 1 && this.points[1]!.at <= oldest) this.points.shift()
    const [from, to = this.last] = this.points
    if (!from || oldest <= from.at) return this.last.total - (from?.total ?? 0)
    const fraction = Math.min(1, (oldest - from.at) / Math.max(1, to.at - from.at))
    return this.last.total - (from.total + fraction * (to.total - from.total))
  }
}

/** What the store keeps at most, in milliseconds. */
const MAX_RETENTION_MS = 24 * 3600 * 1000
/**
 * So much of the statistics is left as long as there is any room: every server's InfluxDB has them soon
 * after.
 */
const MIN_STATS_RETENTION_MS = 10 * 60 * 1000
/**
 * What gives way, by the share of the room that the data take (decision 26). Past the first share of a stream
 * what it has beyond its budget goes, past the second what is within; past the last both, however short they
 * are, before a row of what is so now is refused.
 */
const STATS_THRESHOLDS = { budget: 0.2, beyond: 0.5, within: 0.8 }
const LOG_THRESHOLDS = { budget: 0.3, beyond: 0.75, within: 0.9 }
const CRITICAL_USAGE = 0.95
/** What becomes of either in a second: a tenth less, and as much more; half of it where there is no room. */
const SHRINK_FACTOR = 0.9
const GROW_FACTOR = 1.1
/** From here it grows again, in milliseconds: what was halved to nothing would stay nothing. */
const MIN_REGROWTH_MS = 1000
/**
 * A host may add so many times what it could if all added as much, and never more than so much of all; but so
 * many bytes a second always.
 */
const FAIR_SHARE_FACTOR = 4
const MAX_FAIR_SHARE = 0.5
const MIN_BYTES_PER_SECOND = 4096
/** For so long after the log was shortened, in milliseconds, hosts keep to their share. */
const THROTTLE_PERIOD_MS = 60_000
/** Past this share of the room no host may have more of it than so much of all, divided among all. */
const ROW_QUOTA_THRESHOLDS = { from: 0.8, until: 0.75, rows: 0.5 }
const MIN_ROW_QUOTA_BYTES = 64 * 1024

/** What the data take in the memory of Redis, and may take, in bytes. */
interface DataMemory {
  readonly taken: number
  readonly most: number
}

interface StreamUsage {
  readonly bytes: number
  /** Since when it has entries, ms since the epoch; now, if it has none. */
  readonly oldest: number
}

export interface RetentionInput extends DataMemory {
  readonly log: StreamUsage
  readonly stats: StreamUsage
  readonly hosts: number
  /** So much of the log is left as long as there is any room. */
  readonly minLogRetentionMs: number
}

/**
 * Of the answers of INFO memory and CONFIG GET. What Redis holds for connections, for replicas and for its
 * disk is no data: nobody shortens the past of others by connecting, or by changes that a replica has not
 * read yet. The room for all that is on top (server/redis/config.ts).
 */
export function parseDataMemory(info: string, config: readonly string[]): DataMemory {
  const memory = new RedisInfo(info)
  const setting = (name: string) => Number(config[config.indexOf(name) + 1] ?? 0)
  const buffers =
    memory.number('mem_clients_normal') +
    memory.number('mem_total_replication_buffers') +
    memory.number('mem_aof_buffer')
  const most = memory.number('maxmemory') - setting('maxmemory-clients') - setting('repl-backlog-size')
  return {
    taken: Math.max(0, memory.number('used_memory') - buffers),
    most: memory.number('maxmemory') === 0 ? Number.MAX_SAFE_INTEGER : Math.max(0, most),
  }
}

/**
 * How far back the log of changes and the stream of statistics reach: a day, and less while memory is short.
 * A host that makes it short is slowed down, and so shortens its own past.
 */
export class StreamRetention {
  private logMs = MAX_RETENTION_MS
  private statsMs = MAX_RETENTION_MS
  private shortenedAt = Number.NEGATIVE_INFINITY
  /** What a host's share of the log is, in bytes a second; undefined: nobody has looked. */
  fairBytesPerSecond: number | undefined
  /** Whether no host may add more than that for long: the log or the statistics are short of room. */
  isThrottling = false
  /** How many bytes the rows of a host may take; undefined: there is room. */
  rowQuotaBytes: number | undefined

  /**
   * Called once a second by the master.
   * @returns the times before which entries may go, ms since the epoch
   */
  adapt(
    { taken, most, log, stats, hosts, minLogRetentionMs }: RetentionInput,
    now: number,
  ): { log: number; stats: number } {
    const isCritical = taken > CRITICAL_USAGE * most
    const mustShrink = ({ bytes }: StreamUsage, { budget, beyond, within }: typeof LOG_THRESHOLDS) =>
      taken > within * most || (taken > beyond * most && bytes > budget * most)
    const next = (ms: number, { oldest }: StreamUsage, shrink: boolean, minMs: number) => {
      if (!shrink) return Math.min(MAX_RETENTION_MS, Math.max(MIN_REGROWTH_MS, ms * GROW_FACTOR))
      // What it keeps is not more than there is: from a day it would come down to that in a minute only.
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
    const fairFraction = Math.min(MAX_FAIR_SHARE, FAIR_SHARE_FACTOR / Math.max(1, hosts))
    this.fairBytesPerSecond = Math.max(MIN_BYTES_PER_SECOND, Math.floor(totalBytesPerSecond * fairFraction))
    this.isThrottling = now - this.shortenedAt < THROTTLE_PERIOD_MS
    if (
      taken > ROW_QUOTA_THRESHOLDS.from * most ||
      (this.rowQuotaBytes !== undefined && taken > ROW_QUOTA_THRESHOLDS.until * most)
    )
      this.rowQuotaBytes = Math.max(
        MIN_ROW_QUOTA_BYTES,
        Math.floor((ROW_QUOTA_THRESHOLDS.rows * most) / Math.max(1, hosts)),
      )
    else this.rowQuotaBytes = undefined
    return { log: Math.floor(now - this.logMs), stats: Math.floor(now - this.statsMs) }
  }
}
