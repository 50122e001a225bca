const TICK_MS = 250
/** A shorter stall leaves every request of a poll time for its response. */
const STALL_MS = 1000

/** Notices if this process does not run for a while, as when it is starved, swapped out or suspended. */
export class StallWatch implements Disposable {
  private lastTickAt = performance.now()
  private longestGapMs = 0
  private readonly timer = setInterval(() => this.tick(), TICK_MS)

  hasStalled(): boolean {
    this.tick()
    return this.longestGapMs > STALL_MS
  }

  [Symbol.dispose](): void {
    clearInterval(this.timer)
  }

  private tick(): void {
    const now = performance.now()
    this.longestGapMs = Math.max(this.longestGapMs, now - this.lastTickAt)
    this.lastTickAt = now
  }
}
