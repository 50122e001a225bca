/** Rate limiter with one token bucket per key. */
export class TokenBucket {
  private readonly burst: number
  private readonly perSecond: number
  /** The time in ms at which each bucket is full again. Full buckets are evicted. */
  private readonly fullAt = new Map<string, number>()

  constructor(burst: number, perSecond: number) {
    this.burst = burst
    this.perSecond = perSecond
  }

  /** Takes one token if available. `now` is in ms on a monotonic clock. */
  tryTake(key: string, now: number): boolean {
    const intervalMs = 1000 / this.perSecond
    const until = Math.max(this.fullAt.get(key) ?? 0, now) + intervalMs
    if (until - now > this.burst * intervalMs) return false
    this.fullAt.delete(key)
    this.fullAt.set(key, until)
    // The least recently used keys come first.
    for (const [otherKey, time] of this.fullAt) {
      if (time > now) break
      this.fullAt.delete(otherKey)
    }
    return true
  }
}
