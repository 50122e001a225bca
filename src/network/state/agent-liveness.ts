import { computeHeartbeatTimeoutMs, isReplicaStale } from '../../model/protocol/heartbeat-timing.ts'
import type { AgentRecord, StoreHealth } from '../../model/queries/store-reader.ts'
import { formatAge } from '../../text/format/duration.ts'

const MAX_TOLERATED_SKEW_MS = 5_000

export function hasClockSkew(agent: Pick<AgentRecord, 'skew'>): boolean {
  return Math.abs(agent.skew) > MAX_TOLERATED_SKEW_MS
}

/** Converts a timestamp from the agent's last heartbeat to server time if the agent's clock is skewed. */
export function correctClockSkew(time: number, agent: AgentRecord): number {
  return hasClockSkew(agent) ? time + agent.skew : time
}

/** An agent seen within this many master heartbeats (one per second) is Fresh. */
const RECENT_MASTER_HEARTBEATS = 5

export type LivenessStatus = 'Fresh' | 'Waiting' | 'Rotten'

export interface AgentLiveness {
  readonly status: LivenessStatus
  /** One sentence with no final period. */
  readonly reason: string
}

/**
 * Classifies an agent. `Rotten` blames the agent: it missed three heartbeats (at least 90 s) while the
 * cluster was accepting writes. `Waiting` assigns no blame: heartbeats are missing, but the cluster could not
 * accept them, or the local replica is too stale to tell.
 * A stale replica is evaluated as of its last master heartbeat. Agents that were Rotten then stay Rotten, and
 * all others are Waiting.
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
  // Count master heartbeats as well, which is independent of clocks. Otherwise setting the master's clock
  // back would make every agent look Rotten on the other servers.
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
  // The agent is read after the counter, so the difference can be negative.
  return Math.abs(heartbeatsSince) <= RECENT_MASTER_HEARTBEATS
}
