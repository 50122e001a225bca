import type { Event } from '../protocol/alerts/notifications.ts'

export { type Event, SEVERITIES, type Severity } from '../protocol/alerts/notifications.ts'

/** An event routed to a receiver, with the name of the filter that matched it. */
export interface Notification {
  readonly event: Event
  readonly filter: string
  /** Set on a recovery whose failure the receiver has probably got only as a part of an alert. */
  readonly isReplacedByAlert?: true
  /** Set on the resolution of an alert that a webhook never got. It goes before it, in the same request. */
  readonly missedPage?: Event
}

/** The progress that a channel made through a list of notifications. */
export interface SendResult {
  /** The number of leading notifications that the receiver accepted. They are not sent again. */
  readonly accepted: number
  /**
   * The reason that the next one failed, without secrets. Absent if none failed. A channel with a slow
   * receiver stops early without one, so that an alert can go first. The caller then sends the rest without a
   * backoff.
   */
  readonly problem?: string
  /** The delay that the receiver requested before a retry. */
  readonly retryAfterMs?: number
  /** Set if the receiver called the next one invalid. A plain event is then recorded and skipped. */
  readonly refused?: true
  /** Set if a part of the receiver, such as one member of a cluster, is failing. It delays nothing. */
  readonly partialProblem?: string
  /** Those of the accepted notifications that a backlog has kept instead of sending them. */
  readonly held?: ReadonlySet<Notification>
  /** Those of the accepted notifications that some recipients have not got. `partialProblem` says why. */
  readonly deferred?: ReadonlyMap<Notification, readonly string[]>
}

interface SendOptions {
  /** Some of the channel's `recipients`. By default, all. */
  readonly recipients?: readonly string[] | undefined
  /** The name of one incident to open for all the notifications. */
  readonly combinedIncident?: string | undefined
}

/** Describes a receiver that keeps an incident open for each page, and limits the rate of requests. */
export interface IncidentTracking {
  /** Returns the name of the incident that the event opens or resolves. */
  getName(event: Event): string
  /** Returns the name of a combined incident that begins with this event. */
  getCombinedName(first: Event): string
  /** True if this many pages should be one incident. */
  needsCombining(count: number): boolean
  /** Returns the number of resolutions that may be sent now. */
  countDueResolves(): number
}

/** A notification that has left a backlog: delivered, or else given up because of `problem`. */
export interface SettledNotification {
  readonly notification: Notification
  readonly problem?: string
}

/**
 * Sends plain events like its channel, but keeps what would delay later ones, to send it when it is due. The
 * queue stores its state with the cursor, so the next master continues with it.
 */
export interface Backlog extends Pick<Channel, 'send'> {
  /** The reason that the kept notifications cannot be delivered at present. */
  readonly problem: string | undefined
  isDue(): boolean
  /**
   * Sends some of the kept notifications. Rejects only on a bug.
   * @returns the result, if it says something about the whole receiver
   */
  drain(signal: AbortSignal): Promise<SendResult | undefined>
  /** Returns those that are to be recorded, once. */
  takeSettled(): SettledNotification[]
  /** Returns '' if there is no state. */
  serialize(): string
}

/** Delivers notifications to one receiver. */
export interface Channel {
  /** Set if the receiver can accept a notification for some of these, and defer it for the others. */
  readonly recipients?: readonly string[]
  readonly incidents?: IncidentTracking
  /**
   * Sends 1 to 500 notifications in order, possibly combined into one message. A call with alerts can overlap
   * one with plain events. Rejects only on a bug.
   */
  send(
    notifications: readonly Notification[],
    signal: AbortSignal,
    options?: SendOptions,
  ): Promise<SendResult>
  /**
   * Set for a receiver that forgets an alert unless it is repeated. The master calls it every minute, between
   * sends, with all notified alerts that are still open and routed to this receiver.
   */
  refresh?(firing: readonly Notification[], signal: AbortSignal): Promise<SendResult>
  /** Called when this server stops being the master. Its successor outdates what the channel remembers. */
  forget?(): void
  /** If set, plain events go through a backlog. @param state the result of `Backlog.serialize`, or '' */
  createBacklog?(state: string): Backlog
  close(): Promise<void>
}
