import { draftToEvent } from '../model/events/events.ts'
import { toClusterEvent } from '../model/events/system-events.ts'
import { isRedisUnresponsive, isWriteOutage, serverStatuses } from '../model/messages/server-status.ts'
import type { ClusterView } from '../model/protocol/local-api.ts'
import type { Event } from './channels/types.ts'
import { CLUSTER_PSEUDO_HOST } from './observer.ts'

/** Since when nothing could be written, ms since the epoch, and why. */
export interface WriteOutage {
  readonly since: number
  readonly reason: string
}

/** How long a trouble must last before it is told, in milliseconds: a failover is over sooner. */
const ALARM_DELAY_MS = 8000

/**
 * The one trouble that cannot go through the store: that the store takes no writes. The master tells of it
 * when nothing confirms its writes; any other server when no server is the master. It is told at once, by
 * this server, once; the id is made from the last mark of the master that this server saw: a restart tells of
 * the same stop under the same id, and those of several servers lie within seconds of each other (netq_record
 * reckons with that).
 */
export class WriteOutageAlarm {
  /** The stop that was told, and whose end is to be told. */
  reported: WriteOutage | undefined
  private since: number | undefined
  /** The last mark when the trouble was first seen: a later look may have one of after its end already. */
  private heartbeatAtStart = 0

  /** @param reported by an earlier life of this process */
  constructor(reported?: WriteOutage) {
    this.reported = reported
  }

  /**
   * @param reason why nothing can be written, or undefined if it can
   * @param lastHeartbeatMs when the master last proved that it can be written to, ms since the epoch
   * @returns an event to be told at once, if there is one
   */
  evaluate(reason: string | undefined, lastHeartbeatMs: number, now: number): Event | undefined {
    if (reason === undefined) {
      const { reported } = this
      this.since = undefined
      this.heartbeatAtStart = 0
      this.reported = undefined
      return (
        reported &&
        toWriteStateEvent(
          { taken: false, ...reported },
          { taken: true, reason: null, since: now },
          reported.since,
          now,
        )
      )
    }
    this.since ??= now
    this.heartbeatAtStart ||= lastHeartbeatMs
    if (this.reported || now - this.since < ALARM_DELAY_MS) return undefined
    const since = this.heartbeatAtStart || this.since
    this.reported = { since, reason }
    return toWriteStateEvent(
      { taken: true, reason: null, since: 0 },
      { taken: false, reason, since },
      since,
      now,
    )
  }
}

/** The server that is the master and, as this view has it, answers. */
export function findResponsiveMaster({
  servers,
  formed,
  self,
}: ClusterView): ClusterView['servers'][number] | undefined {
  // Until the cluster is formed, or with HA off, this server is the one that its agents write to.
  const members = formed ? servers : servers.filter(({ server }) => server === self)
  return members.find(({ role, status }) => role === 'master' && !isRedisUnresponsive(status))
}

/** Why no write is possible as this view has it; undefined if some server is a master that takes them. */
export function getWriteOutageReason(view: ClusterView): string | undefined {
  const master = findResponsiveMaster(view)
  if (!master) return 'the cluster has no master, or the master is not responding'
  return isWriteOutage(master.status)
    ? `${master.server}: ${serverStatuses.format(master.status)}`
    : undefined
}

type WriteState = { readonly taken: boolean; readonly reason: string | null; readonly since: number }

function toWriteStateEvent(before: WriteState, after: WriteState, since: number, now: number): Event {
  const change = { hostname: CLUSTER_PSEUDO_HOST, key: 'writes', before, after }
  const id = `writes-${since}${after.taken ? '-end' : ''}`
  return { id, ...draftToEvent(CLUSTER_PSEUDO_HOST, now, toClusterEvent(change)!) }
}
