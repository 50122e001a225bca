import type { Event } from '../channel.ts'
import type { DeliveryOutcome } from '../duties/delivery-duty.ts'
import type { NotifierStore } from '../store/notifier-store.ts'
import { AlertLane } from './alert-lane.ts'
import { AlertRefresh } from './alert-refresh.ts'
import { findOldestTrouble, type Trouble } from './backoff.ts'
import { DirectLane } from './direct-lane.ts'
import { EventLane } from './event-lane.ts'
import { hasTimedOut } from './isolation.ts'
import { type ReceiverQueueDeps, ReceiverSender } from './receiver-sender.ts'
import type { ReceiverRoute } from './routing.ts'

/** The head start of the alerts, and how often they are looked for while a request with events lasts. */
const ALERT_TURN_MS = 250

/** The delivery status of one receiver. Times are milliseconds since the epoch. */
export interface ReceiverStatus {
  readonly lastSent?: number
  /** The current delivery failure and when it began. */
  readonly trouble?: Trouble
  /** The last notification that was given up. */
  readonly refused?: { readonly problem: string; readonly time: number }
}

/**
 * Delivers to one receiver, by running its lanes side by side. Before a lane sends, a replica must
 * acknowledge a write made after the lane has read the store. An isolated master therefore sends nothing, and
 * everything sent survives a failover. The store is also flushed, or a power loss would bring the same
 * notifications back under new IDs.
 */
export class ReceiverQueue {
  private readonly sender: ReceiverSender
  private readonly direct: DirectLane
  private readonly alerts: AlertLane
  private readonly events: EventLane
  private readonly refresh: AlertRefresh
  /** False until the store's migration. A server of the last release may take over, and knows no ledger. */
  private hasLedger = false
  /** A failure that does not stop the queue. */
  private partialTrouble: Trouble | undefined
  private outcome: DeliveryOutcome | undefined

  constructor(deps: ReceiverQueueDeps) {
    this.sender = new ReceiverSender(deps)
    this.direct = new DirectLane(this.sender)
    this.alerts = new AlertLane(this.sender)
    this.events = new EventLane(this.sender, () => this.alerts.trouble !== undefined)
    this.refresh = new AlertRefresh(this.sender)
  }

  /** Queues an event that bypasses the store, such as a write outage alarm. */
  enqueueDirect(event: Event): void {
    const route = this.route(event)
    if (route) this.direct.enqueue(event, route)
  }

  /** Drops the queued direct events, except for recoveries. One that is being sent may still arrive. */
  dropDirectFailures(): void {
    this.direct.dropFailures()
  }

  get hasUnsentDirect(): boolean {
    return this.direct.hasUnsent
  }

  /** Sends the queued direct events. Works without the store. */
  async flushDirect(signal: AbortSignal): Promise<void> {
    await this.direct.flush(signal)
    this.updatePartialTrouble()
  }

  route(event: Event): ReceiverRoute | undefined {
    const awaited =
      this.direct.findRecoveryRoute(event) ?? this.events.progress?.openFailures.findRoute(event)
    return awaited ?? this.sender.deps.route(event)
  }

  get status(): ReceiverStatus {
    const { lastSent, refused } = this.sender
    const failure = findOldestTrouble([this.findTrouble(), this.direct.backoff.trouble])
    const trouble = failure ?? this.alerts.deferral ?? this.partialTrouble
    return {
      ...(lastSent !== undefined && { lastSent }),
      ...(trouble && { trouble }),
      ...(refused && { refused }),
    }
  }

  /** False during the backoff after a failure, unless another lane has work. */
  get isReady(): boolean {
    const { alerts, events, refresh } = this
    if (!alerts.isBackingOff && !events.isBackingOff && refresh.backoff.isOver) return true
    return alerts.hasDueWork || events.hasDueWork
  }

  /**
   * Returns the time until this queue has work without a new entry in the log.
   * @param isOnDuty false if it may send only direct events
   */
  getDelayMs(isOnDuty: boolean): number {
    const lanes = isOnDuty ? [this.direct, this.alerts, this.events, this.refresh] : [this.direct]
    return Math.min(...lanes.map((lane) => lane.getDelayMs()))
  }

  /** Returns what the latest step has shown about the path to the receiver, once. */
  takeOutcome(): DeliveryOutcome | undefined {
    const { outcome } = this
    this.outcome = undefined
    return outcome
  }

  /** Called once another server has delivered what this one could not. */
  forgetFailures(): void {
    this.alerts.forgetFailures()
    this.events.forgetFailures()
    this.refresh.forgetFailures()
  }

  /** Called when a term of the duty ends, so that the next one loads the progress from the store. */
  resetCursor(): void {
    if (this.events.progress) this.sender.deps.channel.forget?.()
    this.alerts.unload()
    this.events.unload()
    this.refresh.restart()
    this.updatePartialTrouble()
  }

  /** For a holder that may not send. It notes the alerts before their rows are gone, and finds new work. */
  async review(store: NotifierStore): Promise<void> {
    await this.reviewAlerts(store)
    await this.events.review(store, this.alerts.rows)
  }

  /**
   * Sends the alerts that are due, and one batch of events.
   * @returns true if more work may be ready immediately
   */
  async step(store: NotifierStore, signal: AbortSignal): Promise<boolean> {
    const { alerts, events } = this
    this.outcome = undefined
    alerts.outcome = undefined
    events.outcomes = []
    const startedAt = performance.now()
    await this.reviewAlerts(store)
    const hasMore = this.hasLedger
      ? await this.sendSideBySide(store, signal)
      : await events.step(store, undefined, signal)
    const outcomes = [alerts.outcome ?? [], events.outcomes].flat()
    const isCaughtUp = this.hasLedger || (!hasMore && !events.hasDueWork && !events.isBackingOff)
    const isBusy = !isCaughtUp || hasTimedOut(outcomes, startedAt)
    if (!isBusy || !this.refresh.postpone()) {
      const refreshed = await this.refresh.step(store, (id) => alerts.isUnsent(id), signal)
      if (refreshed) outcomes.push(refreshed)
    }
    this.outcome = this.combineOutcomes(outcomes)
    // After a restore, the next holder would take the entries since the saved cursor for a gap.
    if (this.outcome?.kind === 'failed') await events.progress!.saveIfAhead(store)
    this.updatePartialTrouble()
    return hasMore
  }

  private async reviewAlerts(store: NotifierStore): Promise<void> {
    if (!this.hasLedger) {
      if (await store.isUnmigrated()) return
      // The ledger takes the alerts out of the stored backlog.
      this.events.unload()
      this.hasLedger = true
    }
    await this.unloadOnError(this.alerts.review(store))
  }

  /** Resolves once both lanes are between attempts, as the duty requires. */
  private async sendSideBySide(store: NotifierStore, signal: AbortSignal): Promise<boolean> {
    const { alerts, events } = this
    const { rows } = alerts
    // A receiver that has returned must get its alerts before the events.
    if (events.isRetryDue) alerts.skipBackoff()
    let sentAt = performance.now()
    const first = this.unloadOnError(alerts.send(store, signal))
    const sendingEvents = settlesWithin(first, ALERT_TURN_MS).then(() => events.step(store, rows, signal))
    const sendingAlerts = first.then(async () => {
      while (!hasTimedOut([alerts.outcome], sentAt) && !(await settlesWithin(sendingEvents, ALERT_TURN_MS))) {
        await this.reviewAlerts(store)
        sentAt = performance.now()
        await this.unloadOnError(alerts.send(store, signal))
      }
    })
    await Promise.allSettled([sendingAlerts, sendingEvents])
    await sendingAlerts
    return sendingEvents
  }

  /** A ledger that could not be saved is ahead of the store. */
  private async unloadOnError(work: Promise<void>): Promise<void> {
    try {
      await work
    } catch (error) {
      this.alerts.unload()
      throw error
    }
  }

  private findTrouble(): Trouble | undefined {
    return findOldestTrouble([this.alerts.trouble, this.events.trouble, this.refresh.backoff.trouble])
  }

  /** A delivery ends the duty's failure only if nothing else still waits. */
  private combineOutcomes(outcomes: readonly DeliveryOutcome[]): DeliveryOutcome | undefined {
    const failures = outcomes.filter((outcome) => outcome.kind === 'failed')
    // The failure of a new notification matters more than that of a backlog.
    const failure = failures.find(({ isBacklog }) => !isBacklog) ?? failures[0]
    if (!failure) {
      if (this.findTrouble()) return undefined
      return outcomes.find(({ kind }) => kind !== 'idle') ?? outcomes[0]
    }
    if (failure.isBacklog) return failure
    const waiting = findOldestTrouble([this.alerts.trouble, this.events.progress?.urgent.trouble])
    return {
      ...failure,
      hasProgress: failures.every(({ hasProgress }) => hasProgress),
      retryAfterMs: this.sender.isWaiting ? this.sender.waitUntil - performance.now() : undefined,
      since: waiting?.since,
    }
  }

  private updatePartialTrouble(): void {
    const { partialProblem, deps } = this.sender
    const problem = partialProblem ?? this.events.progress?.backlog?.problem ?? this.direct.backlogProblem
    if (problem === this.partialTrouble?.problem) return
    if (problem !== undefined) deps.log.warning(`${deps.integration}: ${problem}`)
    const since = this.partialTrouble?.since ?? Date.now()
    this.partialTrouble = problem === undefined ? undefined : { problem, since }
  }
}

async function settlesWithin(work: Promise<unknown>, ms: number): Promise<boolean> {
  const { promise, resolve } = Promise.withResolvers<boolean>()
  const timer = setTimeout(() => resolve(false), ms)
  void Promise.allSettled([work]).then(() => resolve(true))
  return promise.finally(() => clearTimeout(timer))
}
