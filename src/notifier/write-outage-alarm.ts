import { draftToEvent } from '../model/events/events.ts'
import { clusterChangeToEvent } from '../model/events/system-events.ts'
import { isRedisUnresponsive, isWriteOutage, serverStatuses } from '../model/messages/server-status.ts'
import type { ClusterView } from '../model/protocol/local-api.ts'
import type { Event } from './channels/types.ts'
import { CLUSTER_PSEUDO_HOST } from './status-change-observer.ts'

/** A period in which the store accepts no writes. `since` is in milliseconds since the epoch. */
export interface WriteOutage {
  readonly since: number
  readonly reason: string
  readonly until?: number
}

/** Longer than a normal failover, which should not raise the alarm. */
const ALARM_DELAY_MS = 8000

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
  private since: number | undefined
  /** The heartbeat time when the outage was first seen. A later one could be from after the recovery. */
  private heartbeatAtStart = 0

  /** @param reported the outage that a previous process reported */
  constructor(reported?: WriteOutage) {
    this.reported = reported
  }

  /**
   * @param reason the reason that writes fail, or undefined if they succeed
   * @param lastHeartbeatMs the time of the last master heartbeat, in milliseconds since the epoch
   * @returns an event to send immediately, if any
   */
  evaluate(reason: string | undefined, lastHeartbeatMs: number, now: number): Event | undefined {
    if (reason === undefined) {
      const { reported } = this
      this.since = undefined
      this.heartbeatAtStart = 0
      this.reported = undefined
      if (!reported) return undefined
      const { until = now } = reported
      this.ended = { ...reported, until }
      const resumed = { taken: true, reason: null, since: until }
      return toWriteStateEvent({ taken: false, ...reported }, resumed, reported.since, now)
    }
    this.since ??= now
    this.heartbeatAtStart ||= lastHeartbeatMs
    const isReported = this.reported && this.reported.until === undefined
    if (isReported || now - this.since < ALARM_DELAY_MS) return undefined
    const since = this.heartbeatAtStart || this.since
    this.reported = { since, reason }
    const writable = { taken: true, reason: null, since: 0 }
    return toWriteStateEvent(writable, { taken: false, reason, since }, since, now)
  }
}

export function findLiveMaster(view: ClusterView): ClusterView['servers'][number] | undefined {
  const { servers, formed, self } = view
  // Before the cluster is formed, or with HA off, agents write to this server.
  const members = formed ? servers : servers.filter(({ server }) => server === self)
  return members.find(({ role, status }) => role === 'master' && !isRedisUnresponsive(status))
}

/** Returns undefined if the view has a master that accepts writes. */
export function getWriteOutageReason(view: ClusterView): string | undefined {
  const master = findLiveMaster(view)
  if (!master) return 'the cluster has no master, or the master is not responding'
  return isWriteOutage(master.status)
    ? `${master.server}: ${serverStatuses.format(master.status)}`
    : undefined
}

type WriteState = { readonly taken: boolean; readonly reason: string | null; readonly since: number }

function toWriteStateEvent(before: WriteState, after: WriteState, since: number, now: number): Event {
  const change = { hostname: CLUSTER_PSEUDO_HOST, key: 'writes', before, after }
  const id = `writes-${since}${after.taken ? '-end' : ''}`
  return { id, ...draftToEvent(CLUSTER_PSEUDO_HOST, now, clusterChangeToEvent(change)!) }
}
