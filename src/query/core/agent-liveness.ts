import { computeHeartbeatTimeoutMs } from '../../model/protocol/heartbeat.ts'
import type { AgentRecord, StoreHealth } from '../../model/queries/store-reader.ts'
import { isReplicaStale } from '../../store/read/staleness.ts'
import { formatAge } from '../../text/format/duration.ts'

/** Who was heard within so many marks of the master, which come every second, is there. */
const RECENT_MASTER_HEARTBEATS = 5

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
  if (!isReplicaStale(health, now)) return evaluateAt(agent, health, now)
  const atLastSync = evaluateAt(agent, health, health.markerTime)
  if (atLastSync.status === 'Rotten')
    return {
      status: 'Rotten',
      reason: `${atLastSync.reason}, as of the last update of this server's replica`,
    }
  return {
    status: 'Waiting',
    reason: "current state unknown: this server's replica is stale, or the cluster is not accepting writes",
  }
}

function evaluateAt(agent: AgentRecord, health: StoreHealth, at: number): AgentLiveness {
  const { seen, info } = agent
  const { writableSince } = health
  const rottenAfterMs = computeHeartbeatTimeoutMs(info.heartbeatMs)
  if (at - seen < rottenAfterMs)
    return { status: 'Fresh', reason: `last heartbeat ${formatAge(at - seen)} ago` }
  // Whatever the clocks say: when that of the master was set back by two minutes, the other servers called
  // every agent rotten until its next mark.
  if (hasRecentHeartbeat(agent, health)) return { status: 'Fresh', reason: 'heartbeat received just now' }
  const silenceText = seen > 0 ? `no heartbeat for ${formatAge(at - seen)}` : 'no heartbeat ever received'
  const writableMs = at - Math.max(seen, writableSince)
  if (writableMs >= rottenAfterMs) return { status: 'Rotten', reason: silenceText }
  return {
    status: 'Waiting',
    reason: `${silenceText}, but the cluster has only been accepting writes for ${formatAge(writableMs)}`,
  }
}

function hasRecentHeartbeat({ heardAt }: AgentRecord, { marks }: StoreHealth): boolean {
  const heartbeatsSince = (marks ?? 0) - (heardAt ?? Number.NEGATIVE_INFINITY)
  // The agent is read after the marks, and may have been heard at a later one.
  return Math.abs(heartbeatsSince) <= RECENT_MASTER_HEARTBEATS
}
