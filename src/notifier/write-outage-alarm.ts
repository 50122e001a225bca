import { draftToEvent } from '../protocol/events/events.ts'
import { clusterChangeToEvent } from '../protocol/events/system-events.ts'
import type { Event } from './channel.ts'
import { CLUSTER_PSEUDO_HOST } from './status-change-observer.ts'

/** A period in which the store accepts no writes. `since` is in milliseconds since the epoch. */
export interface WriteOutage {
  readonly since: number
  readonly reason: string
  readonly until?: number
  /** Saved while a receiver still lacks the alarm, so that a restart sends it again. */
  readonly isUnsent?: true
}

/** What has stopped: all writes, or only the master's heartbeat. It begins the events' IDs. */
type AlarmKey = 'writes' | 'heartbeat'

/** Longer than a normal failover, which should not raise the alarm. */
const ALARM_DELAY_MS = 8000
/** Longer than a cold start or a restart of cts-auth, and short enough to page within 30 s on slow polls. */
const DOUBTFUL_ALARM_DELAY_MS = 15_000

/**
 * Raises one alarm per write outage, and its recovery. These events cannot pass through the store. The event
 * ID comes from the last master heartbeat seen, so it survives a restart, and the IDs from different servers
 * are within seconds of each other, which netq_record relies on to deduplicate.
 */
export class WriteOutageAlarm {
  /** The outage that was reported and still needs a recovery event. */
  reported: WriteOutage | undefined
  /** The last outage that ended. It is saved while its recovery is held, so that a restart sends that. */
  ended: WriteOutage | undefined
  private readonly key: AlarmKey
  private since: number | undefined
  /** The heartbeat time when the outage was first seen. A later one could be from after the recovery. */
  private heartbeatAtStart = 0

  /** @param reported the outage that a previous process reported */
  constructor(reported?: WriteOutage, key: AlarmKey = 'writes') {
    this.key = key
    this.reported = reported
  }

  /**
   * Makes the next failure wait for the full delay. A reported outage still gets its recovery.
   * @param isUnsent true if a receiver lacks the alarm, which that failure then raises again
   */
  suspend(isUnsent: boolean): void {
    this.since = undefined
    this.heartbeatAtStart = 0
    if (this.reported && isUnsent) this.reported = { ...this.reported, isUnsent }
  }

  /**
   * @param reason the reason that writes fail, or undefined if they succeed
   * @param lastHeartbeatMs the time of the last master heartbeat, in milliseconds since the epoch
   * @param isCertain false to wait longer; see WriteProblem
   * @returns an event to send immediately, if any
   */
  evaluate(
    reason: string | undefined,
    lastHeartbeatMs: number,
    now: number,
    isCertain = true,
  ): Event | undefined {
    if (reason === undefined) {
      const { reported } = this
      this.since = undefined
      this.heartbeatAtStart = 0
      this.reported = undefined
      if (!reported) return undefined
      const { since, reason: cause, until = now } = reported
      this.ended = { since, reason: cause, until }
      const resumed = { taken: true, reason: null, since: until }
      return toWriteStateEvent(this.key, { taken: false, reason: cause, since }, resumed, since, now)
    }
    // A clock that is set back must not postpone the alarm.
    this.since = Math.min(this.since ?? now, now)
    this.heartbeatAtStart ||= lastHeartbeatMs
    const open = this.reported?.until === undefined ? this.reported : undefined
    const delayMs = isCertain ? ALARM_DELAY_MS : DOUBTFUL_ALARM_DELAY_MS
    if ((open && !open.isUnsent) || now - this.since < delayMs) return undefined
    const since = open?.since ?? (this.heartbeatAtStart || this.since)
    this.reported = { since, reason }
    const writable = { taken: true, reason: null, since: 0 }
    return toWriteStateEvent(this.key, writable, { taken: false, reason, since }, since, now)
  }
}

/** Returns the start of the outage that an alarm reports, or undefined for any other event. */
export function parseOutageStart({ id }: Event): number | undefined {
  const [, since] = /^writes-(\d+)$/.exec(id) ?? []
  return since === undefined ? undefined : Number(since)
}

/**
 * True if the cluster kept writing, or paused only for a failover, while this server saw an outage.
 * @param writableSince the end of the last outage, according to the master
 */
export const isFalseAlarm = (since: number, writableSince: number): boolean =>
  writableSince - since < ALARM_DELAY_MS

type WriteState = { readonly taken: boolean; readonly reason: string | null; readonly since: number }

function toWriteStateEvent(
  key: AlarmKey,
  before: WriteState,
  after: WriteState,
  since: number,
  now: number,
): Event {
  const change = { hostname: CLUSTER_PSEUDO_HOST, key, before, after }
  const id = `${key}-${since}${after.taken ? '-end' : ''}`
  return { id, ...draftToEvent(CLUSTER_PSEUDO_HOST, now, clusterChangeToEvent(change)!) }
}
