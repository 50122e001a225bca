/** What a batch may add to the time of a request, because an alert may be waiting behind it. */
export const TARGET_BATCH_MS = 2000
/** A receiver that has not been slow for this long gets whole batches again. */
const MEMORY_MS = 5 * 60_000
/** Two durations that differ by less than this fraction count as equal. */
const TOLERANCE = 0.2

/** One request, with the number of notifications in it. */
export interface TimedRequest {
  readonly count: number
  readonly elapsedMs: number
}

/** Chooses how many notifications to send in one request, from the duration of the earlier ones. */
export class BatchSizer {
  private size = Infinity
  /** Half of a size that timed out although the receiver's speed allowed for it. */
  private ceiling = Infinity
  private hasTimedOut = false
  private slowAt = 0
  /** The time of a request with one notification, which a smaller batch does not save. */
  private baseMs = 0
  private previous: TimedRequest | undefined

  /** Returns Infinity for a receiver that keeps up. */
  getSize(): number {
    if (performance.now() - this.slowAt >= MEMORY_MS) {
      this.size = Infinity
      this.ceiling = Infinity
      this.hasTimedOut = false
    }
    return Math.min(this.size, this.ceiling)
  }

  recordSuccess(request: TimedRequest): void {
    const { count, elapsedMs } = request
    this.baseMs = this.isBaseTime(request) ? elapsedMs : Math.min(this.baseMs, elapsedMs)
    this.previous = request
    const extraMs = elapsedMs - this.baseMs
    if (extraMs > TARGET_BATCH_MS / 2) this.slowAt = performance.now()
    const fitting = extraMs === 0 ? Infinity : 1 + Math.floor(((count - 1) * TARGET_BATCH_MS) / extraMs)
    // This many would fit even if no part of the time were fixed.
    const safe = Math.floor((count * TARGET_BATCH_MS) / Math.max(1, elapsedMs))
    // A short batch says little about a long one, so it neither shrinks the size nor doubles it.
    this.size = extraMs > TARGET_BATCH_MS ? fitting : Math.max(this.size, safe, Math.min(fitting, 2 * count))
  }

  /**
   * Starts again with one notification if the failure took long. That covers the timeouts of a proxy and of
   * the receiver itself, whatever their status. Returns true in that case.
   */
  recordFailure({ count, elapsedMs }: TimedRequest): boolean {
    if (elapsedMs <= TARGET_BATCH_MS) return false
    // A receiver that is down gets only one batch, so it never has a ceiling.
    if (this.hasTimedOut && count > 1) this.ceiling = Math.floor(count / 2)
    this.hasTimedOut = true
    this.size = 1
    this.slowAt = performance.now()
    return true
  }

  /** A batch that took as long as a much larger one shows that the size does not matter. */
  private isBaseTime({ count, elapsedMs }: TimedRequest): boolean {
    if (count === 1) return true
    const { previous } = this
    if (!previous || 2 * count > previous.count) return false
    return Math.abs(elapsedMs - previous.elapsedMs) <= TOLERANCE * previous.elapsedMs
  }
}
