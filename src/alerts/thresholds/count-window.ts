import { COUNT_WINDOW_MS } from '../../settings/thresholds/events.ts'

/** An increase over a longer interval cannot be dated, because the host was silent. */
const MAX_INTERVAL_MS = 60_000

/** Tracks how much a running total, such as a link's carrier changes, grew within COUNT_WINDOW_MS. */
export class CountWindow {
  private startTime: number
  private time: number
  private total: number
  /** The last sample before the total fell to zero. */
  private beforeZero: { readonly time: number; readonly total: number } | undefined
  /** Each is dated at the start of its interval, so that the sum never overstates the window. */
  private increases: { readonly time: number; readonly amount: number }[] = []

  constructor(time: number, total: number) {
    this.startTime = time
    this.time = time
    this.total = total
  }

  /** Adds a sample, and returns the increase within the window. A reset of the total adds nothing. */
  add(time: number, total: number): number {
    if (total === 0 && this.total > 0) this.beforeZero = { time: this.time, total: this.total }
    const old = this.total === 0 ? this.beforeZero : undefined
    // A total that soon resumes was misread, not reset.
    if (old && total >= old.total && time - old.time <= MAX_INTERVAL_MS) this.total = old.total
    if (total > this.total) this.increases.push({ time: this.time, amount: total - this.total })
    if (total !== this.total && time - this.time > MAX_INTERVAL_MS) this.startTime = time
    this.time = time
    this.total = total
    if (this.increases.length === 0) return 0
    this.increases = this.increases.filter((increase) => Math.abs(time - increase.time) <= COUNT_WINDOW_MS)
    return this.increases.reduce((sum, { amount }) => sum + amount, 0)
  }

  /** False until a whole window has been observed. Until then, the increase is a lower bound. */
  get isComplete(): boolean {
    return Math.abs(this.time - this.startTime) >= COUNT_WINDOW_MS
  }
}
