import { readRetransmittedSegments } from '../../base/platform/native/tcp-sockets.ts'
import type { IpPrefix } from '../../base/text/net/ip.ts'
import type { Row } from '../../tables/core/table.ts'
import { MAX_RETRANSMISSION_ROWS } from '../../tables/l3/retransmission.ts'
import { ConnectionMeter, type PairTraffic } from './connection-meter.ts'
import { createTrafficSample, LossTracker, WINDOW_SAMPLES } from './loss-tracker.ts'

const MIN_INTERVAL_MS = 4000
/** A host with more than 4,000 sockets is sampled less often, which bounds the share of a core. */
const INTERVAL_MS_PER_SOCKET = 1
const MAX_INTERVAL_MS = 30_000
/** While the host retransmits nothing, its sockets are read only to learn what is normal. */
const QUIET_INTERVALS_PER_READING = 15
const MAX_PAIRS = 4096
/** An hour, at the shortest interval. */
const MAX_IDLE_INTERVALS = 900

const STATUS_ROW: Row = { kind: 'status', source: null, target: null, lossPercent: null }

interface TrackedPair {
  readonly source: string
  readonly target: string
  readonly tracker: LossTracker
  lastActive: number
}

const toPairKey = ({ source, target }: PairTraffic): string => `${source} ${target}`

/** Reduces readings of the TCP sockets to the rows of the `retransmission` table. */
export class RetransmissionSummary {
  private readonly meter: ConnectionMeter
  private readonly readHostCounter: () => number
  /** The least recently active comes first. */
  private readonly pairs = new Map<string, TrackedPair>()
  private reported: readonly TrackedPair[] = []
  private hostCounter: number | undefined
  /** Times are counted in intervals. */
  private now = 0
  private lastReading = 0
  private lastRetransmission = 0

  constructor(meter = new ConnectionMeter(), readHostCounter = readRetransmittedSegments) {
    this.meter = meter
    this.readHostCounter = readHostCounter
  }

  /** The time until the next sample is due. */
  get intervalMs(): number {
    const pacedMs = INTERVAL_MS_PER_SOCKET * this.meter.socketCount
    return Math.min(MAX_INTERVAL_MS, Math.max(MIN_INTERVAL_MS, pacedMs))
  }

  async sample(isMonitored: (address: IpPrefix) => boolean): Promise<Row[]> {
    this.now++
    const hostCounter = this.readHostCounter()
    if (hostCounter !== this.hostCounter) this.lastRetransmission = this.now
    this.hostCounter = hostCounter
    const isQuiet = this.now - this.lastRetransmission > WINDOW_SAMPLES
    const intervals = this.now - this.lastReading
    if (!isQuiet || intervals >= QUIET_INTERVALS_PER_READING) {
      const traffic = await this.meter.read(isMonitored)
      this.lastReading = this.now
      // A stalled connection retransmits only every two minutes in the end.
      if (traffic.some(({ sample }) => sample.stalled > 0)) this.lastRetransmission = this.now
      // The reading that ends a quiet time mixes it with the start of the loss, and only resets the counters.
      if (intervals === 1) this.record(traffic)
      else if (isQuiet) for (const pair of traffic) this.track(pair)?.recordQuiet(pair.sample, intervals)
    }
    return [STATUS_ROW, ...this.listLossyRows()]
  }

  private record(traffic: readonly PairTraffic[]): void {
    for (const pair of traffic) this.track(pair)?.record(pair.sample)
    for (const [key, { tracker, lastActive }] of this.pairs) {
      const idle = this.now - lastActive
      if (idle > MAX_IDLE_INTERVALS) this.pairs.delete(key)
      else if (idle > 0) tracker.record(createTrafficSample())
    }
  }

  /** At the limit, a pair that loses packets takes the place of the least recently active healthy one. */
  private track(traffic: PairTraffic): LossTracker | undefined {
    const { source, target, sample } = traffic
    const key = toPairKey(traffic)
    const known = this.pairs.get(key)
    if (!known && this.pairs.size >= MAX_PAIRS) {
      if (sample.lost === 0 && sample.stalled === 0) return undefined
      const spare = this.pairs.entries().find(([, { tracker }]) => tracker.lossPercent === undefined)
      if (!spare) return undefined
      this.pairs.delete(spare[0])
    }
    const pair = known ?? { source, target, tracker: new LossTracker(), lastActive: 0 }
    pair.lastActive = this.now
    this.pairs.delete(key)
    this.pairs.set(key, pair)
    return pair.tracker
  }

  /** At the limit, the oldest rows stay. */
  private listLossyRows(): Row[] {
    const isLossy = ({ tracker }: TrackedPair) => tracker.lossPercent !== undefined
    const lossy = new Set([...this.reported.filter(isLossy), ...this.pairs.values().filter(isLossy)])
    this.reported = [...lossy].slice(0, MAX_RETRANSMISSION_ROWS)
    return this.reported.map(({ source, target, tracker }) => ({
      kind: 'lossy',
      source,
      target,
      lossPercent: tracker.lossPercent!,
    }))
  }
}
