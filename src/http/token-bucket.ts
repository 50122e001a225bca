/** How much each may do: a burst, and after that so many a second. */
export class TokenBucket {
  private readonly burst: number
  private readonly perSecond: number
  /** When each would have none left to wait for, in milliseconds; whoever has waited for all is forgotten. */
  private readonly fullAt = new Map<string, number>()

  constructor(burst: number, perSecond: number) {
    this.burst = burst
    this.perSecond = perSecond
  }

  /** Whether `who` may do one more. @param now milliseconds of a clock that is never set */
  tryTake(key: string, now: number): boolean {
    const intervalMs = 1000 / this.perSecond
    const until = Math.max(this.fullAt.get(key) ?? 0, now) + intervalMs
    if (until - now > this.burst * intervalMs) return false
    this.fullAt.delete(key)
    this.fullAt.set(key, until)
    // The oldest come first.
    for (const [otherKey, time] of this.fullAt) {
      if (time > now) break
      this.fullAt.delete(otherKey)
    }
    return true
  }
}
