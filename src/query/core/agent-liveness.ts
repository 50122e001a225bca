import { computeHeartbeatTimeoutMs } from '../../model/protocol/heartbeat.ts'
import type { AgentRecord, StoreHealth } from '../../model/queries/store-reader.ts'
import { isReplicaStale } from '../../store/read/staleness.ts'
import { formatAge } from '../../text/format/duration.ts'

/** Who was heard within so many marks of the master, which come every second, is there. */
const MARKS = 5

export type LivenessStatus = 'Fresh' | 'Waiting' | 'Rotten'

export interface AgentLiveness {
  readonly status: LivenessStatus
  /** One sentence without a full stop. */
  readonly reason: string
}

/**
 * What to call an agent. `Rotten` accuses the agent: it missed three heartbeats (90 s at least) while the
 * servers could hear it. `Waiting` accuses nobody: it has not been heard, but the servers could not hear it,
 * or this server's copy is so old that it cannot tell.
 *
 * A stale copy is judged as of its last sign of life from the master. Who was Fresh or Waiting then is
 * Waiting now; who was Rotten stays it.
 */
export function evaluateLiveness(agent: AgentRecord, health: StoreHealth, now: number): AgentLiveness {
  if (!isReplicaStale(health, now)) return statusAt(agent, health, now)
  const then = statusAt(agent, health, health.markerTime)
  if (then.status === 'Rotten')
    return { status: 'Rotten', reason: `${then.reason}, as of the last update of this server's replica` }
  return {
    status: 'Waiting',
    reason: "current state unknown: this server's replica is stale, or the cluster is not accepting writes",
  }
}

function statusAt(agent: AgentRecord, health: StoreHealth, at: number): AgentLiveness {
  const { seen, info } = agent
  const { writableSince } = health
  const rottenAfter = computeHeartbeatTimeoutMs(info.heartbeatMs)
  if (at - seen < rottenAfter)
    return { status: 'Fresh', reason: `last heartbeat ${formatAge(at - seen)} ago` }
  // Whatever the clocks say: when that of the master was set back by two minutes, the other servers called
  // every agent rotten until its next mark.
  if (isHeard(agent, health)) return { status: 'Fresh', reason: 'heartbeat received just now' }
  const silent = seen > 0 ? `no heartbeat for ${formatAge(at - seen)}` : 'no heartbeat ever received'
  const couldHear = at - Math.max(seen, writableSince)
  if (couldHear >= rottenAfter) return { status: 'Rotten', reason: silent }
  return {
    status: 'Waiting',
    reason: `${silent}, but the cluster has only been accepting writes for ${formatAge(couldHear)}`,
  }
}

function isHeard({ heardAt }: AgentRecord, { marks }: StoreHealth): boolean {
  const since = (marks ?? 0) - (heardAt ?? Number.NEGATIVE_INFINITY)
  // The agent is read after the marks, and may have been heard at a later one.
  return Math.abs(since) <= MARKS
}
