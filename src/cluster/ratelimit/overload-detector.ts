/** A slower poll means that the program is overloaded. An idle one responds in 2 ms. */
const SLOW_RESPONSE_MS = 100
/** The same for a master that is busy storing changes, which the per-host limits already share fairly. */
const SLOW_RESPONSE_WHILE_STORING_MS = 1000
/**
 * Each change is replicated twice, as state and in the log. Below this ratio of replicated to received bytes,
 * a significant part of the traffic is not changes.
 */
const MIN_REPLICATED_RATIO = 1.5
/** Long enough that a large push is received and applied in the same window. */
const WINDOW_MS = 1000

interface TrafficSample {
  readonly at: number
  readonly receivedBytes: number
  readonly replicatedBytes: number
}

/**
 * Decides when heavy senders get the strict rate limit. A flood of commands makes Redis slow, but so does the
 * first load of a fabric, and throttling that would only leave the master idle.
 */
export class OverloadDetector {
  /** The duration of the last poll. */
  responseMs = 0
  private samples: TrafficSample[] = []

  /** Records Redis' counters of received and replicated bytes. */
  recordTraffic(receivedBytes: number, replicatedBytes: number, at = performance.now()): void {
    const start = this.samples.findLastIndex((sample) => at - sample.at >= WINDOW_MS)
    this.samples = [...this.samples.slice(Math.max(0, start)), { at, receivedBytes, replicatedBytes }]
  }

  get isOverloaded(): boolean {
    return this.responseMs > (this.isStoring() ? SLOW_RESPONSE_WHILE_STORING_MS : SLOW_RESPONSE_MS)
  }

  get receivedBytesPerSecond(): number {
    const first = this.samples[0]
    const last = this.samples.at(-1)
    if (!first || !last) return 0
    return (1000 * (last.receivedBytes - first.receivedBytes)) / Math.max(WINDOW_MS, last.at - first.at)
  }

  private isStoring(): boolean {
    const first = this.samples[0]
    const last = this.samples.at(-1)
    if (!first || !last) return false
    const received = last.receivedBytes - first.receivedBytes
    return received > 0 && last.replicatedBytes - first.replicatedBytes >= MIN_REPLICATED_RATIO * received
  }
}
