import { truncatePrintable } from '../base/text/format/table.ts'
import {
  MAX_REASON_CHARS,
  POLL_INTERVALS_MS,
  type PollStatus,
  type ReachOutcome,
} from '../protocol/poller/poll-status.ts'

/** After a failure, polls start this far apart until the device answers or counts as unreachable. */
const RETRY_INTERVAL_MS = 5000
/** Three polls that time out take this long. A device that is merely busy answers one of them. */
const UNREACHABLE_AFTER_MS = 12_000
/** Another server's trial delays the alert until this time at most. */
const SECOND_OPINION_WAIT_MS = 30_000
/** Long enough for the usual lockout policies, which count the failures of 5 to 15 minutes, to expire. */
const LOGIN_RETRY_INTERVAL_MS = 20 * 60_000
/** A login that the poller withheld has cost the account nothing. */
const WITHHELD_RETRY_INTERVAL_MS = 60_000
/** Several hundred devices that take 5 s each can log in during this time. A longer wait raises an alert. */
const MAX_QUEUED_MS = 15 * 60_000

type ContactStatus = Omit<PollStatus, 'driver' | 'address' | 'poller' | 'systemName' | 'configured'>

/**
 * Decides whether a device is `ok`, `unreachable` or `login-refused`, and when to contact it next.
 *
 * It is `unreachable` once polls have failed for 12 s. A refused login is tried once more, and then every 20
 * minutes, or every minute if it was withheld; only a successful login ends that. Either state lasts until
 * all tables have been read again, so that old rows never pass for current ones.
 */
export class DeviceContact {
  status: ContactStatus
  /** Of the last poll that was sent. */
  outcome: ReachOutcome | undefined
  /** The first of the current run of unanswered polls, in performance.now() time. */
  private failingSince: number | undefined
  /** The first of the current run of polls whose login did not get its turn, in performance.now() time. */
  private queuedSince: number | undefined
  /** Since the last successful login. */
  private refusals: number

  constructor(previous: ContactStatus = { state: 'ok', since: Date.now() }) {
    const { state, since, reason, answered, retry, isWithheld, isPending } = previous
    this.status = { state, since, reason, answered, retry, ...(isWithheld && { isWithheld }) }
    if (state === 'ok' && (isPending || answered === undefined))
      this.status = { ...this.status, isPending: true }
    this.refusals = state === 'login-refused' ? 2 : 0
  }

  /** False while polls fail. */
  get isAnswering(): boolean {
    return this.failingSince === undefined && this.queuedSince === undefined && this.refusals === 0
  }

  /** True while no login may be tried before the planned one. */
  get isRefused(): boolean {
    return this.refusals > 0
  }

  /** The time between the attempts of a refused login. */
  get refusalDelayMs(): number {
    return this.refusals < 2 ? RETRY_INTERVAL_MS : LOGIN_RETRY_INTERVAL_MS
  }

  /** The time until the first poll that an inherited refusal allows. */
  get initialDelayMs(): number {
    return Math.min(LOGIN_RETRY_INTERVAL_MS, Math.max(0, (this.status.retry ?? 0) - Date.now()))
  }

  recordAnswer(): void {
    this.outcome = 'answered'
    this.failingSince = undefined
    this.queuedSince = undefined
    this.refusals = 0
    const { state, since } = this.status
    if (state === 'ok') this.status = { state, since, answered: Date.now() }
  }

  /** Call when the device answers and both scopes have been polled. */
  recordRecovery(): void {
    if (this.status.state !== 'ok') this.status = { state: 'ok', since: Date.now(), answered: Date.now() }
  }

  /** Returns the time from the start of this poll to the next. `startedAt` is in performance.now() time. */
  recordSilence(reason: string, startedAt: number, awaitsOtherServer = false): number {
    this.outcome = 'silent'
    this.queuedSince = undefined
    this.failingSince ??= startedAt
    const failingMs = performance.now() - this.failingSince
    const limitMs = awaitsOtherServer ? SECOND_OPINION_WAIT_MS : UNREACHABLE_AFTER_MS
    if (failingMs < limitMs && this.status.state === 'ok') return RETRY_INTERVAL_MS
    this.enter('unreachable', reason, Date.now() - Math.round(failingMs))
    return POLL_INTERVALS_MS.state
  }

  /** Returns the time until the next attempt. */
  recordRefusal(reason: string, wasWithheld = false): number {
    this.outcome = 'answered'
    this.failingSince = undefined
    this.queuedSince = undefined
    if (++this.refusals < 2) return RETRY_INTERVAL_MS
    const delayMs = wasWithheld ? WITHHELD_RETRY_INTERVAL_MS : LOGIN_RETRY_INTERVAL_MS
    this.enter('login-refused', reason, Date.now(), Date.now() + delayMs)
    if (wasWithheld) this.status = { ...this.status, isWithheld: true }
    return delayMs
  }

  /** A login that waits for its turn neither begins nor ends a failure, unless it waits for too long. */
  recordQueued(reason: string, startedAt: number): void {
    this.failingSince = undefined
    this.queuedSince ??= startedAt
    if (this.status.state !== 'ok') return
    if (performance.now() - this.queuedSince < MAX_QUEUED_MS)
      this.status = { ...this.status, isPending: true }
    else {
      this.enter('login-refused', reason, Date.now())
      this.status = { ...this.status, isWithheld: true }
    }
  }

  private enter(state: PollStatus['state'], reason: string, since: number, retry?: number): void {
    const { status } = this
    this.status = {
      state,
      since: status.state === state ? status.since : since,
      reason: truncatePrintable(reason, MAX_REASON_CHARS),
      answered: status.answered,
      retry,
    }
  }
}
