/*
 * PagerDuty accepts about 120 requests per integration key in any 60 s. Resolves may use 80 of them and
 * triggers 100. The last 20 are spread over the minute, so that a trigger never waits long for its turn.
 */
const WINDOW_MS = 60_000
const MAX_REQUESTS = { resolve: 80, trigger: 100 }
export const RESERVE_INTERVAL_MS = 3000
/** More triggers at once become one incident, which is more useful than that many pages. */
export const MAX_INDIVIDUAL_TRIGGERS = 50
/**
 * Resolves are paced, so that a new master, which cannot know the recent requests, also stays in the limit.
 */
const RESOLVES_AT_ONCE = 5
const RESOLVE_INTERVAL_MS = 800

/** Counts the recent requests to PagerDuty. */
export class PagerDutyBudget {
  private times: number[] = []
  private resolvesPausedUntil = 0

  /** Returns the number of requests that may be sent now. */
  countAvailable(action: keyof typeof MAX_REQUESTS): number {
    const now = performance.now()
    this.times = this.times.filter((time) => now - time < WINDOW_MS)
    const available = MAX_REQUESTS[action] - this.times.length
    if (available > 0) return available
    return action === 'trigger' && now - this.times.at(-1)! >= RESERVE_INTERVAL_MS ? 1 : 0
  }

  countDueResolves(): number {
    if (performance.now() < this.resolvesPausedUntil) return 0
    return Math.min(RESOLVES_AT_ONCE, this.countAvailable('resolve'))
  }

  recordRequest(isResolve: boolean): void {
    const now = performance.now()
    this.times.push(now)
    if (isResolve) this.resolvesPausedUntil = Math.max(this.resolvesPausedUntil, now) + RESOLVE_INTERVAL_MS
  }
}
