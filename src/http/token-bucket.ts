/** How much each may do: a burst, and after that so many a second. */
export class TokenBucket {
  private readonly burst: number
  private readonly perSecond: number
  /** When each would have none left to wait for, in milliseconds; whoever has waited for all is forgotten. */
  private readonly paid = new Map<string, number>()

  constructor(burst: number, perSecond: number) {
    this.burst = burst
    this.perSecond = perSecond
  }

  /** Whether `who` may do one more. @param now milliseconds of a clock that is never set */
  tryTake(who: string, now: number): boolean {
    const each = 1000 / this.perSecond
    const until = Math.max(this.paid.get(who) ?? 0, now) + each
    if (until - now > this.burst * each) return false
    this.paid.delete(who)
    this.paid.set(who, until)
    // The oldest come first.
    for (const [other, time] of this.paid) {
      if (time > now) break
      this.paid.delete(other)
    }
    return true
  }
}
