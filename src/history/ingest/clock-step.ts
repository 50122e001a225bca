import type { HistoryGap } from '../../model/queries/store-reader.ts'

/** The log may appear this far ahead of the clock, because the two are not read atomically. */
const TOLERANCE_MS = 5000

/**
 * Detects that the master's clock was ahead and has been set back. Stream IDs never decrease, so Redis gives
 * every entry the latest timestamp until the clock catches up. Timestamps are meaningless for that period and
 * for the one in which the clock was ahead.
 */
export class ClockStepDetector {
  /** The previous wall-clock reading, and the monotonic time at which it was seen. */
  private lastSample: { readonly time: number; readonly at: number } | undefined
  /** The readings before and after the last forward step. */
  private forwardStep: { readonly from: number; readonly to: number } | undefined
  /** The range without valid timestamps, while the clock has not caught up. */
  private gap: HistoryGap | undefined

  /**
   * @param time the master's clock in ms since the epoch; a new value postdates the newest entry
   * @param newestEntryMs the timestamp in the ID of the newest entry
   * @param at a monotonic time in milliseconds
   * @returns the gap if it is new or has grown; its start never changes
   */
  observe(time: number, newestEntryMs: number, at = performance.now()): HistoryGap | undefined {
    const { lastSample, gap } = this
    if (time === lastSample?.time) return undefined
    this.lastSample = { time, at }
    if (lastSample && time - lastSample.time > at - lastSample.at + TOLERANCE_MS)
      this.forwardStep = { from: lastSample.time, to: time }
    if (newestEntryMs - time <= TOLERANCE_MS) {
      this.gap = undefined
      return undefined
    }
    // Extend the gap only if more entries from before the correction have been read.
    if (gap && gap.until > newestEntryMs) return undefined
    // A forward step that the clock has long passed was a valid correction and is not part of the gap.
    const isUndoingStep = this.forwardStep !== undefined && time < this.forwardStep.to
    const from = gap?.from ?? (isUndoingStep ? Math.min(time, this.forwardStep!.from) : time)
    this.gap = { from, until: newestEntryMs + 1, why: "the master's clock was ahead and has been set back" }
    return this.gap
  }
}
