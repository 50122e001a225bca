import type { Backlog, Event, Notification } from '../channel.ts'
import { HELD_RECHECK_MS, isHolding, takeSettledRecords } from './backlog-records.ts'
import { Backoff, isTooOld } from './backoff.ts'
import { OpenFailures } from './open-failures.ts'
import { MAX_BATCH_SIZE, type ReceiverSender } from './receiver-sender.ts'
import type { ReceiverRoute } from './routing.ts'
import { type SubjectResult, sendSuperseding } from './superseding.ts'

/** Sends the write outage alarm and its recovery. It needs neither the store nor the duty. */
export class DirectLane {
  readonly backoff: Backoff
  private readonly sender: ReceiverSender
  /** Any server sends direct events, so this backlog is not stored. */
  private readonly backlog: Backlog | undefined
  private readonly openFailures = new OpenFailures()
  private queued: Notification[] = []
  /** True if an event was queued since the last attempt. It does not wait for the backoff of the others. */
  private hasNew = false

  constructor(sender: ReceiverSender) {
    this.sender = sender
    this.backoff = new Backoff(sender)
    this.backlog = sender.deps.channel.createBacklog?.('')
  }

  get backlogProblem(): string | undefined {
    return this.backlog?.problem
  }

  get hasUnsent(): boolean {
    return this.queued.length > 0 || this.backlogProblem !== undefined
  }

  getDelayMs(): number {
    if (this.queued.length > 0) return this.isDue ? HELD_RECHECK_MS : this.backoff.remainingMs
    return isHolding(this.backlog) ? HELD_RECHECK_MS : Infinity
  }

  enqueue(event: Event, { filter, silenced }: ReceiverRoute): void {
    if (silenced) this.sender.deps.record([this.sender.toRecord({ event, filter }, 'silenced', 0)])
    else this.queued.push({ event, filter })
    this.hasNew ||= !silenced
  }

  dropFailures(): void {
    this.queued = this.queued.filter(({ event }) => event.recovers)
  }

  /** Returns a route only for the recovery of a failure that was sent or is queued. */
  findRecoveryRoute(event: Event): ReceiverRoute | undefined {
    if (!this.sender.deps.awaitsRecoveries) return undefined
    const failures = this.openFailures.copy()
    for (const notification of this.queued) failures.record(notification)
    return failures.findRoute(event)
  }

  async flush(signal: AbortSignal): Promise<void> {
    const { sender, backlog, backoff } = this
    if (backlog?.isDue()) await backlog.drain(signal)
    const settled = takeSettledRecords(sender, backlog)
    if (settled.length > 0) sender.deps.record(settled)
    if (!this.isDue) return
    await this.dropRefuted()
    this.hasNew = false
    if (this.queued.length === 0) backoff.reset()
    else await this.send(signal)
  }

  private get isDue(): boolean {
    return this.backoff.isOver || (this.hasNew && !this.sender.isWaiting)
  }

  private async dropRefuted(): Promise<void> {
    for (const { event } of this.queued.filter(({ event }) => !event.recovers)) {
      if (!(await this.sender.deps.isRefuted?.(event))) continue
      this.queued = this.queued.filter((other) => ![event.id, `${event.id}-end`].includes(other.event.id))
    }
  }

  private async send(signal: AbortSignal): Promise<void> {
    const { sender, backoff } = this
    const startedAt = performance.now()
    let problem: string | undefined
    let hasProgress = false
    for (const notifications of Map.groupBy(this.queued, ({ event }) => event.subject).values()) {
      const result = await this.sendSubject(notifications.slice(0, MAX_BATCH_SIZE), signal)
      problem ??= result.problem
      hasProgress ||= result.accepted.length > 0
      if (sender.isWaiting) break
    }
    if (problem === undefined) backoff.recordSuccess()
    else backoff.recordFailure(problem, startedAt, hasProgress)
  }

  /** The alarm is as urgent as an alert, so a refusal is retried until a later event is accepted. */
  private async sendSubject(batch: readonly Notification[], signal: AbortSignal): Promise<SubjectResult> {
    const { sender } = this
    const isStillQueued = (one: Notification) => this.queued.includes(one)
    const result = await sendSuperseding(
      batch,
      (part) => sender.attempt(part, () => (this.backlog ?? sender.deps.channel).send(part, signal)),
      () => !signal.aborted && !sender.isWaiting && batch.every(isStillQueued),
    )
    const { accepted, held, superseded, waiting, problem } = result
    const tries = this.backoff.failures + 1
    for (const notification of accepted) this.openFailures.record(notification)
    const isExpired = problem !== undefined && isTooOld(waiting[0]!.event.time)
    const lost = isExpired ? [...superseded, { notification: waiting[0]!, problem }] : superseded
    const records = [
      ...lost.map((one) => sender.giveUp(one.notification, tries, one.problem)),
      ...accepted.filter((one) => !held.has(one)).map((one) => sender.toRecord(one, 'sent', tries)),
    ]
    const done = new Set([...accepted, ...lost.map(({ notification }) => notification)])
    this.queued = this.queued.filter((notification) => !done.has(notification))
    if (records.length > 0) sender.deps.record(records)
    return result
  }
}
