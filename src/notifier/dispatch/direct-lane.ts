import type { Backlog, Event, Notification } from '../channel.ts'
import { HELD_RECHECK_MS, isHolding, takeSettledRecords } from './backlog-records.ts'
import { Backoff, isTooOld } from './backoff.ts'
import { OpenFailures } from './open-failures.ts'
import { MAX_BATCH_SIZE, type ReceiverSender } from './receiver-sender.ts'
import type { ReceiverRoute } from './routing.ts'

/** Sends the write outage alarm and its recovery. It needs neither the store nor the duty. */
export class DirectLane {
  readonly backoff: Backoff
  private readonly sender: ReceiverSender
  /** Any server sends direct events, so this backlog is not stored. */
  private readonly backlog: Backlog | undefined
  private readonly openFailures = new OpenFailures()
  private queued: Notification[] = []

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
    if (this.queued.length > 0) return this.backoff.remainingMs || HELD_RECHECK_MS
    return isHolding(this.backlog) ? HELD_RECHECK_MS : Infinity
  }

  enqueue(event: Event, { filter, silenced }: ReceiverRoute): void {
    if (silenced) this.sender.deps.record([this.sender.toRecord({ event, filter }, 'silenced', 0)])
    else this.queued.push({ event, filter })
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
    if (!backoff.isOver) return
    await this.dropRefuted()
    if (this.queued.length === 0) backoff.reset()
    else await this.send(this.queued.slice(0, MAX_BATCH_SIZE), signal)
  }

  private async dropRefuted(): Promise<void> {
    for (const { event } of this.queued.filter(({ event }) => !event.recovers)) {
      if (!(await this.sender.deps.isRefuted?.(event))) continue
      this.queued = this.queued.filter((other) => ![event.id, `${event.id}-end`].includes(other.event.id))
    }
  }

  /** The alarm is as urgent as an alert, so a refusal is retried like any other failure. */
  private async send(batch: readonly Notification[], signal: AbortSignal): Promise<void> {
    const { sender, backoff } = this
    const startedAt = performance.now()
    const { accepted, problem, held } = await sender.attempt(batch, () =>
      (this.backlog ?? sender.deps.channel).send(batch, signal),
    )
    const tries = backoff.failures + 1
    const done = batch.slice(0, accepted)
    for (const notification of done) this.openFailures.record(notification)
    const records = done.filter((one) => !held?.has(one)).map((one) => sender.toRecord(one, 'sent', tries))
    if (problem === undefined) backoff.recordSuccess()
    else backoff.recordFailure(problem, startedAt, accepted > 0)
    const failed = batch[accepted]
    if (problem !== undefined && failed && isTooOld(failed.event.time)) {
      done.push(failed)
      records.push(sender.giveUp(failed, tries, problem))
    }
    this.queued = this.queued.filter((notification) => !done.includes(notification))
    if (records.length > 0) sender.deps.record(records)
  }
}
