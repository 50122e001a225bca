import { ALERTS_DUTY, type DutyRecord } from '../../protocol/alerts/duties.ts'
import { parseDutyRecord } from '../../store/read/duties.ts'
import { decideDuty, omit, type Seat, SILENCE_MS } from './rules.ts'

/** The holder stores what remains of a Retry-After this often, for a notifier that starts meanwhile. */
const WAIT_UPDATE_MS = 5000
/** A holder sends its pulse this often, and the others look for it as often. */
export const PULSE_INTERVAL_MS = 2000
/** A duty that has failed, or is away from the master, depends on this server's fitness over time. */
const UNSETTLED_RECHECK_MS = 1000

/** An unbroken time for which this notifier holds a duty. */
export interface Term {
  readonly id: string
  /** Aborts when the term is over. */
  readonly signal: AbortSignal
}

/** Measures for how long a value has been the same. */
class Stopwatch {
  private value: string | undefined
  private since = 0

  observe(value: string | undefined, now: number): void {
    if (value !== this.value) this.since = now
    this.value = value
  }

  getElapsedMs(now: number): number {
    return now - this.since
  }
}

/** One notifier's view of one duty. Times are by its monotonic clock. */
export class Duty {
  readonly name: string
  /** The stored text, which a write must still find. */
  text = ''
  record: DutyRecord | undefined
  term: Term | undefined
  /** The end of the receiver's Retry-After. */
  waitUntil = 0
  /** False keeps this notifier from taking the duty. */
  isCandidate = true
  /** Returns true if this server could do the duty now. */
  isFit: () => boolean = () => true
  private readonly silence = new Stopwatch()
  private readonly offerAge = new Stopwatch()
  private readonly termAge = new Stopwatch()
  private readonly textAge = new Stopwatch()
  private fitSince: number | undefined
  private isWaitVoid = false
  private ending: AbortController | undefined

  constructor(name: string) {
    this.name = name
  }

  /** Takes the stored record, and begins or ends this notifier's term accordingly. */
  adopt(text: string, seat: Seat, now: number): void {
    if (text !== this.text) {
      // A new record would outlast a receiver that was removed. The next reading of the settings tells.
      if (text === '' && this.name !== ALERTS_DUTY) this.isCandidate = false
      this.text = text
      this.record = parseDutyRecord(text)
      const waitMs = this.record?.waitMs
      this.isWaitVoid &&= waitMs !== undefined
      if (waitMs && !this.isWaitVoid) this.waitUntil = now + waitMs
    }
    const { record } = this
    this.textAge.observe(text, now)
    this.offerAge.observe(record?.offer?.id, now)
    this.termAge.observe(record?.term, now)
    const isHeld =
      record?.process === seat.process && (seat.self === seat.master || record.reign === seat.reign)
    if (!isHeld || record.term !== this.term?.id) this.endTerm()
    if (!isHeld || this.term) return
    this.ending = new AbortController()
    this.term = { id: record.term, signal: this.ending.signal }
  }

  /** @param pulse changes while the holder lives. Undefined if this server cannot tell */
  observePulse(pulse: string | undefined, now: number): void {
    this.silence.observe(pulse && `${this.record?.term} ${pulse}`, now)
  }

  endTerm(): void {
    this.ending?.abort()
    this.ending = this.term = undefined
  }

  /** Drops a Retry-After, which says nothing about a receiver's new settings. */
  voidWait(): void {
    this.isWaitVoid = this.record?.waitMs !== undefined
    this.waitUntil = 0
  }

  /** Returns the record that this notifier should store, if any. */
  decide(seat: Seat, now: number): DutyRecord | undefined {
    this.fitSince = this.isFit() ? (this.fitSince ?? now) : undefined
    if (!this.isCandidate) return undefined
    const decided = decideDuty(this.record, seat, {
      silentMs: this.silence.getElapsedMs(now),
      offeredMs: Math.min(this.offerAge.getElapsedMs(now), now - this.waitUntil),
      termMs: this.termAge.getElapsedMs(now),
      fitMs: this.fitSince === undefined ? undefined : now - this.fitSince,
      isFitnessKnown: this.name === ALERTS_DUTY,
    })
    const isWaitOutdated =
      this.record?.waitMs !== undefined &&
      (this.isWaitVoid || this.textAge.getElapsedMs(now) >= WAIT_UPDATE_MS)
    return decided ?? (this.term && isWaitOutdated ? this.record : undefined)
  }

  /** Returns how long `decide` will give the same result, if the store does not change. */
  getDelayMs({ master, reign }: Seat, now: number): number {
    if (!this.isCandidate) return Infinity
    if (this.record?.offer) return 0
    const { server, failures = [], restarts, waitMs } = this.record ?? {}
    const isSettled =
      server === master && this.record?.reign === reign && failures.length === 0 && !restarts && !waitMs
    const untilSilentMs = SILENCE_MS - this.silence.getElapsedMs(now)
    const untilPulseMs = this.term ? Infinity : Math.min(untilSilentMs, PULSE_INTERVAL_MS)
    return Math.min(untilPulseMs, isSettled ? Infinity : UNSETTLED_RECHECK_MS)
  }

  /** Formats a record with what remains of the Retry-After. */
  format(record: DutyRecord, now: number): string {
    const waitMs = Math.ceil(this.waitUntil - now)
    return JSON.stringify({ ...omit(record, 'waitMs'), ...(waitMs > 0 && { waitMs }) })
  }

  /** Begins a Retry-After, which the next write passes on to the other servers. */
  beginWait(waitMs: number, now: number): void {
    this.isWaitVoid = false
    this.waitUntil = Math.max(this.waitUntil, now + waitMs)
  }
}
