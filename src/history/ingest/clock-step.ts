import { CLOCK_TOLERANCE_MS, toSettledTime } from '../../base/platform/clock.ts'
import type { Logger } from '../../base/platform/log.ts'
import { formatAge } from '../../base/text/format/duration.ts'
import { type ChangeLogEntry, getEntryTime } from '../../protocol/core/batch.ts'
import type { HistoryGap } from '../../protocol/read-model.ts'
import type { GapRange } from '../storage/coverage-metadata.ts'
import type { HistoryDb } from '../storage/history-db.ts'
import { redateHistory } from '../storage/redate.ts'

/** A longer pause before an older reading is no jump: the history is catching up with a quiet log. */
const RECENT_MS = 60_000
/** After this long, a step back by about the same amount no longer counts as the correction of a step. */
const STEP_MEMORY_MS = 86_400_000
/** How long a clock must stay before the start of the history until the whole history is moved to it. */
const MIN_HOLD_MS = 600_000
/** A later step forward is not taken for the correction of a step back. */
const MAX_RETURN_DELAY_MS = 3_600_000
/** A step forward by this much more or less than a step back still returns from it. */
const RETURN_TOLERANCE_MS = 15_000
const MAX_JUMPS = 20
const GAP_REASON = "the master's clock was wrong"
/** A gap is stored with only its reason. When GAP_REASON changes, its previous value belongs here. */
const EARLIER_GAP_REASONS: readonly string[] = [
  "the master's clock was ahead and has been set back",
  'the clock of the master was ahead, and was set back',
]

/** True for a gap that only puts times in doubt: every change of its period is recorded. */
export const isClockGap = ({ why }: HistoryGap): boolean =>
  why === GAP_REASON || EARLIER_GAP_REASONS.includes(why)

/** A period in which nothing was recorded: an outage, or a step of the clock. */
interface Jump {
  readonly from: number
  readonly to: number
  /** It is known to be a step. */
  readonly isStep: boolean
}

/** What was recorded after `from` was moved back by `backMs`, when the clock stepped to `reading`. */
interface Undo {
  readonly from: number
  readonly backMs: number
  readonly reading: number
  readonly jumps: readonly Jump[]
}

/** Stored as JSON. */
interface ClockState {
  jumps: Jump[]
  /** Set while the clock is behind the end of the history: its readings since it stepped, and their gap. */
  hold?: { readonly first: number; readonly last: number; readonly gapFrom: number } | undefined
  /** The times that the clock has passed twice, when it last caught up. */
  repeated?: GapRange | undefined
  /** The latest move of the history, if the jumps that it undid may have been outages. */
  undone?: Undo | undefined
}

/** What the readings of one transaction are compared with. Times are in ms since the epoch. */
export interface ClockContext {
  /** The end of the history. */
  readonly until: number
  readonly masterNow: number
  readonly localNow: number
}

/**
 * Keeps the times in the history in order while the master's clock steps, and marks the periods in which it
 * was wrong as gaps. A step back means one of two things:
 * - It undoes a jump, so the clock was ahead. What was recorded since the jump is moved back, and forward
 *   again if the jump may have been an outage and the clock returns.
 * - It leads into recorded time, so the clock is probably wrong now. The history holds still, and puts every
 *   change at its end, until the clock returns or catches up.
 *
 * An instance lasts for one write transaction.
 */
export class HistoryClock {
  /** The end of the history. */
  until: number
  /** True once a reading has been a step. */
  hasStepped = false
  private readonly db: HistoryDb
  private readonly log: Logger
  private readonly context: ClockContext
  private readonly state: ClockState

  constructor(db: HistoryDb, log: Logger, context: ClockContext) {
    this.db = db
    this.log = log
    this.context = context
    this.until = context.until
    const stored = db.metadata.readClockState()
    this.state = stored === undefined ? { jumps: findUnnotedJump(db, context) } : JSON.parse(stored)
    if (stored === undefined) this.save()
  }

  get isHolding(): boolean {
    return this.state.hold !== undefined
  }

  /** Takes a reading of the master's clock, and returns the time at which to record what happened then. */
  observe(reading: number): number {
    const stepMs = reading - this.until
    if (Math.abs(stepMs) <= CLOCK_TOLERANCE_MS && !this.isHolding) {
      this.until = Math.max(this.until, reading)
      return reading
    }
    const { hold } = this.state
    if (stepMs < 0) {
      if (!this.undoJumps(reading)) this.hold(reading)
    } else if (hold && reading - hold.last <= CLOCK_TOLERANCE_MS) this.catchUp(hold.first, reading)
    else if (!this.redoJumps(reading)) this.jumpTo(reading)
    this.save()
    return this.until
  }

  /** Returns the time at which to record a log entry. */
  observeEntry(entry: ChangeLogEntry): number {
    const time = getEntryTime(entry)
    if (entry.clockTime !== undefined || entry.id.endsWith('-0')) return this.observe(time)
    // A master before 0.4.0 logs no time, and repeats that of its last ID while its clock is behind it.
    if (this.isHolding) return this.until
    return time <= this.until + CLOCK_TOLERANCE_MS ? time : this.observe(Math.max(this.until, entry.changed))
  }

  private jumpTo(to: number): void {
    const { state, until: from } = this
    const { masterNow, localNow } = this.context
    const { repeated, hold } = state
    const isRecent = to > masterNow - RECENT_MS
    // An outage ends in the present, and a step beyond it.
    const present = toSettledTime(localNow) + CLOCK_TOLERANCE_MS
    const isStep = from <= present && to > present
    this.endHold()
    if (
      repeated &&
      to - repeated.until < MAX_RETURN_DELAY_MS &&
      Math.abs(to - from - (repeated.until - repeated.from)) <= CLOCK_TOLERANCE_MS
    ) {
      // The step back was the wrong one.
      this.db.metadata.deleteGap(repeated)
      this.addGap(repeated.until - 1, to)
      state.repeated = undefined
    } else if (hold || isStep) this.addGap(hold ? from - 1 : from, to)
    // Unless it is kept, a step that happened while this history was not recording could not be undone.
    if (isRecent || isStep || to - from > MAX_RETURN_DELAY_MS)
      state.jumps = [...state.jumps, { from, to, isStep: isStep && !hold }].slice(-MAX_JUMPS)
    this.hasStepped ||= isRecent
    this.until = to
  }

  /** Either reading of the times that the clock has passed twice may have been the right one. */
  private catchUp(from: number, reading: number): void {
    this.endHold()
    this.addGap(from, this.until + 1)
    this.state.repeated = { from, until: this.until }
    this.until = reading
  }

  /** The gap covers the present by this server's clock, which queries use. */
  private hold(reading: number): void {
    const { state, until } = this
    const { localNow } = this.context
    const { first = reading, last = until, gapFrom = Math.min(until, localNow) - 1 } = state.hold ?? {}
    const isStep = Math.abs(reading - last) > CLOCK_TOLERANCE_MS
    if (!state.hold)
      this.log.warning(`the master's clock is ${formatAge(until - reading)} behind the end of the history`)
    state.hold = { first: isStep ? reading : first, last: reading, gapFrom }
    this.hasStepped ||= isStep
    const gapEnd = Math.max(until, localNow) + CLOCK_TOLERANCE_MS
    this.db.metadata.addGap({ from: gapFrom, until: gapEnd, why: GAP_REASON })
  }

  private endHold(): void {
    if (this.state.hold) this.db.metadata.deleteGap({ from: this.state.hold.gapFrom })
    this.state.hold = undefined
  }

  /** Moves the history back by the step to `reading`, if its latest jumps leave room for that. */
  private undoJumps(reading: number): boolean {
    const { state, until } = this
    const backMs = until - reading
    const jumps = [...this.listJumpIntoHistory(reading), ...state.jumps]
    const sumMs = (some: readonly Jump[]) => some.reduce((sum, { from, to }) => sum + to - from, 0)
    const index = jumps.findLastIndex(
      ({ to, isStep }, i) =>
        backMs <= sumMs(jumps.slice(i)) + CLOCK_TOLERANCE_MS &&
        (reading < to || (isStep && until - to < STEP_MEMORY_MS)),
    )
    if (index < 0) return false
    const from = Math.min(jumps[index]!.from, reading)
    const later = jumps.slice(index + 1)
    this.endHold()
    redateHistory(this.db, from, (ms) => {
      const movedMs = backMs - sumMs(later.filter(({ to }) => to > ms))
      return Math.max(from, Math.min(reading, ms, ms - movedMs))
    })
    this.addGap(from, reading + 1)
    // The return from a short step cannot be told from a failover.
    const isUncertain = !jumps[index]!.isStep && backMs > RECENT_MS
    state.undone = isUncertain ? { from, backMs, reading, jumps: jumps.slice(index) } : undefined
    state.jumps = state.jumps.filter(({ to }) => to <= from)
    this.hasStepped = true
    this.until = reading
    return true
  }

  /** Moves the history forward again if the step to `reading` returns from the latest undo. */
  private redoJumps(reading: number): boolean {
    const { state, until } = this
    const { undone } = state
    if (!undone || this.isHolding || until - undone.reading > MAX_RETURN_DELAY_MS) return false
    if (Math.abs(reading - until - undone.backMs) > RETURN_TOLERANCE_MS) return false
    redateHistory(this.db, undone.from, (ms) => ms + Math.min(undone.backMs, reading - until))
    // Either step may have been the wrong one, and the undo has replaced the gaps of this period.
    this.addGap(undone.from, reading)
    state.jumps = [...state.jumps.filter(({ to }) => to <= undone.from), ...undone.jumps]
    state.undone = undefined
    this.hasStepped = true
    this.until = reading
    return true
  }

  /** A history that began while the clock was ahead has no jump. After a wait, its start is one. */
  private listJumpIntoHistory(reading: number): Jump[] {
    const from = this.state.hold?.first ?? reading
    const to = this.db.metadata.readStartTime() ?? 0
    return reading - from >= MIN_HOLD_MS && reading < to ? [{ from, to, isStep: false }] : []
  }

  private addGap(from: number, until: number): void {
    this.db.metadata.addGap({ from, until, why: GAP_REASON })
    this.log.warning(`history has a gap of ${formatAge(until - from)} on this server: ${GAP_REASON}`)
  }

  private save(): void {
    this.db.metadata.setClockState(JSON.stringify(this.state))
  }
}

/** Finds the jump in a history that a release before 0.4.0 has recorded into the future. */
function findUnnotedJump({ sql }: HistoryDb, { until, localNow }: ClockContext): Jump[] {
  const present = localNow + CLOCK_TOLERANCE_MS
  if (until <= present) return []
  // Such a release has marked a gap from the jump to the newest entry, if it has seen the step back.
  const [{ last, next } = {}] = sql.all(
    `with recorded(ms) as (select ms from entry union all select ms from piece union all select ms from agent)
     select coalesce((select min(ms) from gap where ms <= ?1 and until > ?1),
         (select max(ms) from recorded where ms <= ?1)) as last,
       coalesce((select min(ms) from recorded where ms > ?1), ?2) as next`,
    ...[present, until],
  )
  return last === null ? [] : [{ from: Number(last), to: Number(next), isStep: false }]
}
