import type { HistoryGap } from '../../model/queries/store-reader.ts'

/** By how much the log may seem to be ahead of the clock, in milliseconds: the two are read one by one. */
const TOLERANCE_MS = 5000

/**
 * Notices that the clock by which the log is written was ahead, and is set back. The ids of the log cannot go
 * back: until the clock has come there again, Redis gives every entry the last time. So of that while, and of
 * the one in which the clock was ahead, nobody can say what was when.
 */
export class ClockStepDetector {
  /** What the clock said last, and when that was by one that nobody sets. */
  private lastSample: { readonly time: number; readonly at: number } | undefined
  /** What it said before it went ahead, and after that. */
  private forwardStep: { readonly from: number; readonly to: number } | undefined
  /** Of which time nothing is known, while the clock has not come there again. */
  private gap: HistoryGap | undefined

  /**
   * @param time what the clock says, ms since the epoch; a new time was said after `newest` was written
   * @param newestEntryMs when the newest entry was written by its id, ms since the epoch
   * @param at a time in milliseconds that goes on evenly
   * @returns of which time nothing is known, when that is new; the beginning stays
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
    // The last entries of before it was set back may be read only now.
    if (gap && gap.until > newestEntryMs) return undefined
    // One that was set right weeks ago has come beyond that since: only what follows now has no times.
    const isUndoingStep = this.forwardStep !== undefined && time < this.forwardStep.to
    const from = gap?.from ?? (isUndoingStep ? Math.min(time, this.forwardStep!.from) : time)
    this.gap = { from, until: newestEntryMs + 1, why: "the master's clock was ahead and has been set back" }
    return this.gap
  }
}
