import { errorMessage, type Logger } from '../base/platform/log.ts'
import { pluralize } from '../base/text/format/plurals-and-periods.ts'
import type { SampleArchive, SampleTimeRange } from './sample-archive.ts'

/** Adjacent minutes are fetched together up to this many points, which is about 2 MB. */
const MAX_POINTS_PER_FETCH = 10_000
const MINUTE_MS = 60_000
const DAY_MS = 24 * 3600 * 1000

/** A sample's time may exceed that of its stream entry by this much, due to agent clock error. */
const MAX_SAMPLE_SKEW_MS = MINUTE_MS

type MinuteCounts = readonly (readonly [minute: number, count: number])[]

/** The sample counts that a server's InfluxDB has for a time range. */
export interface StoredSampleCounts {
  readonly counts: MinuteCounts
  /** The time up to which the server has written the stream, in epoch milliseconds. */
  readonly upTo: number
}

/** Access to the statistics on the other cluster members. */
export interface StatsPeers {
  list(): Promise<readonly string[]>
  fetchInventory(server: string, range: SampleTimeRange): Promise<StoredSampleCounts>
  fetchPoints(server: string, range: SampleTimeRange): Promise<readonly string[]>
}

/**
 * Returns the ranges to fetch from a peer: the minutes whose sample counts differ, merged where adjacent.
 * Comparing counts also finds samples that agents delivered hours late.
 */
export function findRangesToFetch(
  local: MinuteCounts,
  remote: MinuteCounts,
  maxPoints = MAX_POINTS_PER_FETCH,
): SampleTimeRange[] {
  const localCounts = new Map(local)
  const ranges: SampleTimeRange[] = []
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
 * Fills the gaps of an archive from the other servers' InfluxDBs. A gap is closed only after every
 * peer has been queried, because any one of them may have been down as well.
 */
export class StatsBackfill {
  private readonly deps: { store: SampleArchive; peers: StatsPeers; retentionDays: number; log: Logger }
  /** The completed fetches, as `<gap time> <server>`. */
  private readonly completed = new Set<string>()
  /** Incremented for each new gap, which invalidates the fetches that are in progress. */
  private generation = 0

  constructor(deps: StatsBackfill['deps']) {
    this.deps = deps
  }

  /**
   * Must be called before a gap is recorded, so that all peers are queried again. The gap may have the same
   * time as one that was already filled, if the database has been lost since.
   */
  reset(): void {
    this.generation += 1
    this.completed.clear()
  }

  /** @returns the delay until the next step in milliseconds; rejects if a peer could not be queried */
  async step(signal: AbortSignal): Promise<number> {
    const { store, peers, log } = this.deps
    const { generation } = this
    // There are no gaps until StatsWriter has created the database.
    const gap = Math.max(0, ...(await store.listGaps().catch(() => [])))
    if (gap === 0) return Infinity
    const failures: string[] = []
    for (const server of await peers.list()) {
      if (this.completed.has(`${gap} ${server}`)) continue
      try {
        const points = await this.fillFrom(server, gap, signal)
        if (signal.aborted || generation !== this.generation) return 0
        this.completed.add(`${gap} ${server}`)
        log.info(
          `backfilled ${pluralize(points, 'sample')} from ${server} for the gap before ${new Date(gap).toISOString()}`,
        )
      } catch (error) {
        failures.push(`${server}: ${errorMessage(error)}`)
      }
    }
    if (failures.length > 0)
      throw new Error(`samples may be missing; backfill failed from ${failures.join('; ')}`)
    if (generation !== this.generation) return 0
    await store.closeGap(gap)
    return 0
  }

  /** Fetches the newest day first, since recent samples are queried most. */
  private async fillFrom(server: string, before: number, signal: AbortSignal): Promise<number> {
    const { store, peers, retentionDays } = this.deps
    // Skip the oldest hour, which may be about to expire.
    const retainedSince = Date.now() - retentionDays * DAY_MS + 60 * MINUTE_MS
    const gapStart = (await store.readGapStart?.(before)) ?? 0
    const begin = Math.max(retainedSince, gapStart - MAX_SAMPLE_SKEW_MS)
    let written = 0
    // A gap is named by a stream ID, which may lead the clock.
    for (let to = ceilToMinute(Math.min(before, Date.now()) + MAX_SAMPLE_SKEW_MS); to > begin; to -= DAY_MS) {
      const day = { from: Math.max(to - DAY_MS, begin - (begin % MINUTE_MS)), to }
      const remote = await peers.fetchInventory(server, day)
      if (remote.upTo < before) throw new Error('the peer has not stored this time range yet')
      for (const range of findRangesToFetch(await store.countByMinute(day), remote.counts)) {
        if (signal.aborted) return written
        const points = await peers.fetchPoints(server, range)
        if (points.length > 0) await store.write(points)
        written += points.length
      }
    }
    return written
  }
}

const ceilToMinute = (time: number) => Math.ceil(time / MINUTE_MS) * MINUTE_MS
