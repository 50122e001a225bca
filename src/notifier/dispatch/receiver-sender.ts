import { describeUnexpectedError, isProgrammingError, type Logger } from '../../base/platform/log.ts'
import type { DeliveryRecord } from '../../protocol/alerts/notifications.ts'
import type { Channel, Event, Notification, SendResult } from '../channel.ts'
import type { AlertRowReader } from '../store/alert-rows.ts'
import type { NotifierStore } from '../store/notifier-store.ts'
import { withConsoleLink } from './console-link.ts'
import type { MissedAlertForm } from './missed-alerts.ts'
import type { ReceiverRoute } from './routing.ts'

export const MAX_BATCH_SIZE = 500

/** Returns the route of an event to this receiver, if any. A silenced event is recorded but not sent. */
export type EventRouter = (event: Event) => ReceiverRoute | undefined

export interface ReceiverQueueDeps {
  readonly integration: string
  readonly channel: Channel
  /** Called for every event, because the settings can change. */
  readonly route: EventRouter
  /** Called between reading events and routing them, so that `route` knows every silence before them. */
  refreshSettings?(store: NotifierStore): Promise<void>
  readonly log: Logger
  /** Receives the records of direct events, which the queue cannot store itself. */
  record(records: readonly DeliveryRecord[]): void
  /**
   * Tries to get the store onto the servers' disks. Never rejects: an alert matters more than a duplicate.
   */
  flushStore(): Promise<void>
  /** Lets the queues of one process share each reading of the alerts. */
  readonly alertRows?: AlertRowReader
  /** By default, `in-order`. */
  readonly missedAlerts?: MissedAlertForm
  /** True if the receiver gets the recovery of each failure that it was sent; see `OpenFailures`. */
  readonly awaitsRecoveries?: boolean
  /** True if the receiver gets the cluster's health as incidents, instead of every event. */
  isDamping?(): boolean
  getConsoleUrl?(): string | undefined
  /** Called last before anything from the store is sent. Rejects if another server has taken over. */
  requireDuty?(): Promise<void>
  /** True to leave a rejected event to another server, instead of skipping it. */
  hasUntriedServer?(): boolean
  /** Called before each attempt to send a direct event. True drops the event. */
  isRefuted?(event: Event): Promise<boolean>
}

/** What the lanes of one receiver share: the calls of its channel, and what the responses say about it. */
export class ReceiverSender {
  readonly deps: ReceiverQueueDeps
  /** In epoch milliseconds. */
  lastSent: number | undefined
  /** The last notification that was given up. */
  refused: { readonly problem: string; readonly time: number } | undefined
  /** A failure that delays nothing. */
  partialProblem: string | undefined
  /** The end of the receiver's Retry-After, by the monotonic clock. */
  waitUntil = 0
  private hasLoggedBug = false

  constructor(deps: ReceiverQueueDeps) {
    this.deps = deps
  }

  get isWaiting(): boolean {
    return performance.now() < this.waitUntil
  }

  /** Makes one call of the channel. A bug is logged with its stack, and then retried like any failure. */
  async attempt(
    notifications: readonly Notification[],
    send: () => Promise<SendResult>,
    { isRepeat = false } = {},
  ): Promise<SendResult> {
    const { integration, log } = this.deps
    try {
      const result = demoteLateProblem(await send(), notifications.length)
      this.hasLoggedBug = false
      // The ledger knows for how long a recipient stays deferred.
      this.partialProblem = result.deferred ? undefined : result.partialProblem
      if (!isRepeat && result.accepted > (result.held?.size ?? 0)) this.lastSent = Date.now()
      if (result.retryAfterMs) this.waitUntil = performance.now() + result.retryAfterMs
      return result
    } catch (error) {
      if (!isProgrammingError(error)) throw error
      if (!this.hasLoggedBug) log.error(`${integration}: ${describeUnexpectedError(error)}`)
      this.hasLoggedBug = true
      return { accepted: 0, problem: 'internal error; see the netq-notifier log for details' }
    }
  }

  withLink(event: Event): Event {
    return withConsoleLink(event, this.deps.getConsoleUrl?.())
  }

  toRecord(
    { event, filter }: Notification,
    outcome: Exclude<DeliveryRecord['outcome'], 'refused'>,
    tries: number,
  ): DeliveryRecord {
    const { id, time, hostname, type, severity, message, subject, recovers } = event
    const recorded = { id, time, hostname, type, severity, message, subject, recovers }
    return { time: Date.now(), integration: this.deps.integration, filter, outcome, tries, event: recorded }
  }

  /** Reports that a notification will not be sent again, and returns its record. */
  giveUp(notification: Notification, tries: number, problem: string): DeliveryRecord {
    this.deps.log.warning(`${this.deps.integration}: ${problem}; dropping this notification`)
    this.refused = { problem, time: Date.now() }
    return { ...this.toRecord(notification, 'sent', tries), outcome: 'refused', problem }
  }
}

/** A problem after the last notification, as in closing a file, is that of none. Nothing is left to retry. */
function demoteLateProblem(result: SendResult, count: number): SendResult {
  const { problem, refused: _, ...rest } = result
  return problem !== undefined && result.accepted >= count ? { partialProblem: problem, ...rest } : result
}
