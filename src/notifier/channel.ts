import type { Event } from '../protocol/alerts/notifications.ts'

export { type Event, SEVERITIES, type Severity } from '../protocol/alerts/notifications.ts'

/** An event routed to a receiver, with the name of the filter that matched it. */
export interface Notification {
  readonly event: Event
  readonly filter: string
  /** Set on a recovery whose failure the receiver has probably got only as a part of an alert. */
  readonly isReplacedByAlert?: true
}

/** The progress that a channel made through a list of notifications. */
export interface SendResult {
  /** The number of leading notifications that the receiver accepted. They are not sent again. */
  readonly accepted: number
  /**
   * The reason that the next one failed, without secrets. Absent if none failed. A channel with a slow receiver
   * stops early without one, so that an alert can go first. The caller then sends the rest without a backoff.
   */
  readonly problem?: string
  /** The delay that the receiver requested before a retry. */
  readonly retryAfterMs?: number
  /** Set if the receiver permanently rejected the next one, which is then recorded and skipped. */
  readonly refused?: true
  /** Set if a part of the receiver, such as one member of a cluster, is failing. It delays nothing. */
  readonly partialProblem?: string
  /** Those of the accepted notifications that a backlog has kept instead of sending them. */
  readonly held?: ReadonlySet<Notification>
}

/** A notification that has left a backlog: delivered, or else given up because of `problem`. */
export interface SettledNotification {
  readonly notification: Notification
  readonly problem?: string
}

/**
 * Sends like its channel, but keeps what would delay later notifications, to send it when it is due. The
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
  /** Sends 1 to 500 notifications in order, possibly combined into one message. Rejects only on a bug. */
  send(notifications: readonly Notification[], signal: AbortSignal): Promise<SendResult>
  /**
   * Set for a receiver that forgets an alert unless it is repeated. The master calls it every minute, between
   * sends, with all notified alerts that are still open and routed to this receiver.
   */
  refresh?(firing: readonly Notification[], signal: AbortSignal): Promise<SendResult>
  /** Called when this server stops being the master. Its successor outdates what the channel remembers. */
  forget?(): void
  /** If set, the queue sends through a backlog. @param state the result of `Backlog.serialize`, or '' */
  createBacklog?(state: string): Backlog
  close(): Promise<void>
}
