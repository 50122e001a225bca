import type { Log } from '../platform/log.ts'
import { errorMessage } from '../platform/log.ts'
import { pluralize } from '../text/format/plural.ts'
import type { InfluxStore, SampleRange } from './influx/store.ts'

/** Points asked for at once: more than one minute only while it is no more than these. 10,000 are 2 MB. */
const MAX_POINTS_PER_FETCH = 10_000
const MINUTE_MS = 60_000
const DAY_MS = 24 * 3600 * 1000
/** How long to wait while there is nothing to fill, in milliseconds. */
const IDLE_INTERVAL_MS = 5000

/**
 * By how much the time of a sample may be after that of its entry: what an agent's clock may be wrong, and
 * more.
 */
const MAX_SAMPLE_SKEW_MS = MINUTE_MS

export type MinuteCounts = readonly (readonly [minute: number, count: number])[]

/** What a server's InfluxDB has of a range. */
export interface SampleInventory {
  readonly counts: MinuteCounts
  /** Up to when it has written the stream, ms since the epoch. */
  readonly upTo: number
}

/** The other servers of the cluster, as this server's cts-auth reaches them. */
export interface StatsPeers {
  list(): Promise<readonly string[]>
  fetchInventory(server: string, range: SampleRange): Promise<SampleInventory>
  fetchPoints(server: string, range: SampleRange): Promise<readonly string[]>
}

/**
 * The ranges to ask another server for: the minutes in which it has another number of samples than are here,
 * joined where they follow one another. Counting finds what late agents delivered too, hours after it was
 * sampled.
 */
export function findRangesToFetch(
  local: MinuteCounts,
  remote: MinuteCounts,
  maxPoints = MAX_POINTS_PER_FETCH,
): SampleRange[] {
  const localCounts = new Map(local)
  const ranges: SampleRange[] = []
  let points = 0
  for (const [minute, count] of remote) {
    if (localCounts.get(minute) === count) continue
    const last = ranges.at(-1)
    const to = minute + MINUTE_MS
    if (last?.to === minute && points + count <= maxPoints) {
      ranges[ranges.length - 1] = { from: last.from, to }
      points += count
    } else {
      ranges.push({ from: minute, to })
      points = count
    }
  }
  return ranges
}

/**
 * Fills the gaps that Pushd has noted, from the InfluxDBs of the other servers, and closes a gap when every
 * one of them was asked: the one that answers first may itself have been down.
 */
export class StatsBackfill {
  private readonly store: InfluxStore
  private readonly peers: StatsPeers
  private readonly retentionDays: number
  private readonly log: Log
  /** The servers of which everything before a time was taken, as `<time> <server>`. */
  private readonly completed = new Set<string>()
  /** Counts the gaps that were noted: what was taken for one that was noted before says nothing. */
  private generation = 0

  constructor(deps: { store: InfluxStore; peers: StatsPeers; retentionDays: number; log: Log }) {
    this.store = deps.store
    this.peers = deps.peers
    this.retentionDays = deps.retentionDays
    this.log = deps.log
  }

  /**
   * A gap is about to be noted: all servers are asked for it. It may end at the time of one that was closed
   * before: the database was lost since, and what was taken is gone with it.
   */
  reset(): void {
    this.generation += 1
    this.completed.clear()
  }

  /** @returns the milliseconds until the next step; rejects with a sentence if a server could not be asked */
  async step(signal: AbortSignal): Promise<number> {
    // While Pushd has not made the database there is no gap either.
    const { generation } = this
    const gap = Math.max(0, ...(await this.store.listGaps().catch(() => [])))
    if (gap === 0) return IDLE_INTERVAL_MS
    const failures: string[] = []
    for (const server of await this.peers.list()) {
      if (this.completed.has(`${gap} ${server}`)) continue
      try {
        const points = await this.fillFrom(server, gap, signal)
        if (signal.aborted || generation !== this.generation) return 0
        this.completed.add(`${gap} ${server}`)
        this.log.info(
          `backfilled ${pluralize(points, 'sample')} from ${server} for the gap before ${new Date(gap).toISOString()}`,
        )
      } catch (error) {
        failures.push(`${server}: ${errorMessage(error)}`)
      }
    }
    if (failures.length > 0)
      throw new Error(`samples may be missing; backfill failed from ${failures.join('; ')}`)
    if (generation !== this.generation) return 0
    await this.store.closeGap(gap)
    return 0
  }

  /** The newest day first: it is what is asked for most. */
  private async fillFrom(server: string, before: number, signal: AbortSignal): Promise<number> {
    // Of the oldest hour InfluxDB may be deleting already.
    const begin = Date.now() - this.retentionDays * DAY_MS + 60 * MINUTE_MS
    let written = 0
    for (let to = ceilToMinute(before + MAX_SAMPLE_SKEW_MS); to > begin; to -= DAY_MS) {
      const day = { from: Math.max(to - DAY_MS, begin - (begin % MINUTE_MS)), to }
      const remote = await this.peers.fetchInventory(server, day)
      if (remote.upTo < before) throw new Error('the peer has not stored this time range yet')
      for (const range of findRangesToFetch(await this.store.countByMinute(day), remote.counts)) {
        if (signal.aborted) return written
        const points = await this.peers.fetchPoints(server, range)
        if (points.length > 0) await this.store.write(points)
        written += points.length
      }
    }
    return written
  }
}

const ceilToMinute = (time: number) => Math.ceil(time / MINUTE_MS) * MINUTE_MS
