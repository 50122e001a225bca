import { RedisInfo } from '../../../store/client/info.ts'

/** What the store keeps at most, in milliseconds. */
const KEEP_MS = 24 * 3600 * 1000
/**
 * So much of the statistics is left as long as there is any room: every server's InfluxDB has them soon
 * after.
 */
const STATS_AT_LEAST_MS = 10 * 60 * 1000
/**
 * What gives way, by the share of the room that the data take (decision 26). Past the first share of a stream
 * what it has beyond its budget goes, past the second what is within; past the last both, however short they
 * are, before a row of what is so now is refused.
 */
const STATS = { budget: 0.2, beyond: 0.5, within: 0.8 }
const LOG = { budget: 0.3, beyond: 0.75, within: 0.9 }
const NO_ROOM = 0.95
/** What becomes of either in a second: a tenth less, and as much more; half of it where there is no room. */
const SHORTER = 0.9
const LONGER = 1.1
/** From here it grows again, in milliseconds: what was halved to nothing would stay nothing. */
const GROWS_FROM_MS = 1000
/**
 * A host may add so many times what it could if all added as much, and never more than so much of all; but so
 * many bytes a second always.
 */
const FAIR_TIMES = 4
const FAIR_MOST = 0.5
const PACE_AT_LEAST = 4096
/** For so long after the log was shortened, in milliseconds, hosts keep to their share. */
const PACED_MS = 60_000
/** Past this share of the room no host may have more of it than so much of all, divided among all. */
const CROWDED = { from: 0.8, until: 0.75, rows: 0.5 }
const SHARE_AT_LEAST = 64 * 1024

/** What the data take in the memory of Redis, and may take, in bytes. */
interface Room {
  readonly taken: number
  readonly most: number
}

interface Stream {
  readonly bytes: number
  /** Since when it has entries, ms since the epoch; now, if it has none. */
  readonly oldest: number
}

export interface Held extends Room {
  readonly log: Stream
  readonly stats: Stream
  readonly hosts: number
  /** So much of the log is left as long as there is any room. */
  readonly logAtLeastMs: number
}

/**
 * Of the answers of INFO memory and CONFIG GET. What Redis holds for connections, for replicas and for its
 * disk is no data: nobody shortens the past of others by connecting, or by changes that a replica has not
 * read yet. The room for all that is on top (redis-conf.ts).
 */
export function roomOf(info: string, config: readonly string[]): Room {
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
export class Retention {
  private logMs = KEEP_MS
  private statsMs = KEEP_MS
  private shortened = Number.NEGATIVE_INFINITY
  /** What a host's share of the log is, in bytes a second; undefined: nobody has looked. */
  fair: number | undefined
  /** Whether no host may add more than that for long: the log or the statistics are short of room. */
  paced = false
  /** How many bytes the rows of a host may take; undefined: there is room. */
  share: number | undefined

  /**
   * Called once a second by the master.
   * @returns the times before which entries may go, ms since the epoch
   */
  adapt({ taken, most, log, stats, hosts, logAtLeastMs }: Held, now: number): { log: number; stats: number } {
    const none = taken > NO_ROOM * most
    const isShort = ({ bytes }: Stream, { budget, beyond, within }: typeof LOG) =>
      taken > within * most || (taken > beyond * most && bytes > budget * most)
    const next = (ms: number, { oldest }: Stream, short: boolean, least: number) => {
      if (!short) return Math.min(KEEP_MS, Math.max(GROWS_FROM_MS, ms * LONGER))
      // What it keeps is not more than there is: from a day it would come down to that in a minute only.
      const kept = Math.min(ms, Math.max(0, now - oldest))
      return none ? kept / 2 : Math.max(Math.min(ms, least), kept * SHORTER)
    }
    const logShort = isShort(log, LOG)
    this.logMs = next(this.logMs, log, logShort, logAtLeastMs)
    const statsShort = isShort(stats, STATS)
    this.statsMs = next(this.statsMs, stats, statsShort, STATS_AT_LEAST_MS)
    const isFlooded = stats.bytes > STATS.budget * most && now - stats.oldest < 2 * STATS_AT_LEAST_MS
    if (statsShort && isFlooded) this.shortened = now
    if (logShort && now - log.oldest < 2 * logAtLeastMs) this.shortened = now
    const all = (LOG.budget * most) / (logAtLeastMs / 1000)
    const fair = Math.min(FAIR_MOST, FAIR_TIMES / Math.max(1, hosts))
    this.fair = Math.max(PACE_AT_LEAST, Math.floor(all * fair))
    this.paced = now - this.shortened < PACED_MS
    if (taken > CROWDED.from * most || (this.share !== undefined && taken > CROWDED.until * most))
      this.share = Math.max(SHARE_AT_LEAST, Math.floor((CROWDED.rows * most) / Math.max(1, hosts)))
    else this.share = undefined
    return { log: Math.floor(now - this.logMs), stats: Math.floor(now - this.statsMs) }
  }
}
