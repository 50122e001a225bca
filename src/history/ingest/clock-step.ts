import type { HistoryGap } from '../../model/queries/store-reader.ts'

/** By how much the log may seem to be ahead of the clock, in milliseconds: the two are read one by one. */
const BETWEEN_READINGS_MS = 5000

/**
 * Notices that the clock by which the log is written was ahead, and is set back. The ids of the log cannot go
 * back: until the clock has come there again, Redis gives every entry the last time. So of that while, and of
 * the one in which the clock was ahead, nobody can say what was when.
 */
export class LogClock {
  /** What the clock said last, and when that was by one that nobody sets. */
  private said: { readonly time: number; readonly at: number } | undefined
  /** What it said before it went ahead, and after that. */
  private ahead: { readonly from: number; readonly to: number } | undefined
  /** Of which time nothing is known, while the clock has not come there again. */
  private timeless: HistoryGap | undefined

  /**
   * @param time what the clock says, ms since the epoch; a new time was said after `newest` was written
   * @param newest when the newest entry was written by its id, ms since the epoch
   * @param at a time in milliseconds that goes on evenly
   * @returns of which time nothing is known, when that is new; the beginning stays
   */
  look(time: number, newest: number, at = performance.now()): HistoryGap | undefined {
    const { said, timeless } = this
    if (time === said?.time) return undefined
    this.said = { time, at }
    if (said && time - said.time > at - said.at + BETWEEN_READINGS_MS)
      this.ahead = { from: said.time, to: time }
    if (newest - time <= BETWEEN_READINGS_MS) {
      this.timeless = undefined
      return undefined
    }
    // The last entries of before it was set back may be read only now.
    if (timeless && timeless.until > newest) return undefined
    // One that was set right weeks ago has come beyond that since: only what follows now has no times.
    const isBack = this.ahead !== undefined && time < this.ahead.to
    const from = timeless?.from ?? (isBack ? Math.min(time, this.ahead!.from) : time)
    this.timeless = { from, until: newest + 1, why: 'the clock of the master was ahead, and was set back' }
    return this.timeless
  }
}
