import { formatAge } from '../../base/text/format/duration.ts'
import { computeHeartbeatTimeoutMs, isReplicaStale } from '../../protocol/core/heartbeat-timing.ts'
import { MIN_RELEASE } from '../../protocol/core/version.ts'
import type { DeviceState } from '../../protocol/poller/device-state.ts'
import type { AgentRecord, StoreHealth } from '../../protocol/read-model.ts'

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
  /** One message with no final period. */
  readonly reason: string
  /** Set only for a polled device. */
  readonly deviceState?: DeviceState
}

export type DeviceLiveness = Required<AgentLiveness>

const NOT_POLLED_YET: DeviceLiveness = { status: 'Waiting', reason: 'not polled yet', deviceState: 'pending' }

const OUTDATED: AgentLiveness = {
  status: 'Rotten',
  reason: `the agent is too old, and the servers refuse it: upgrade netq on the node to ${MIN_RELEASE} or later`,
}

/** True if the node has no agent, and a poller reads it. */
export function isPolled({ info, isAwaitingPoll }: AgentRecord): boolean {
  return info.device !== undefined || isAwaitingPoll === true
}

/**
 * Returns the time up to which a node's data was current, in server time, or 0 if it never was. The
 * heartbeats of a polled device go on while it does not answer.
 */
export function getLastContact(agent: AgentRecord): number {
  const { device } = agent.info
  if (!device) return agent.isAwaitingPoll ? 0 : agent.seen
  if (device.answered !== undefined) return correctClockSkew(device.answered, agent)
  // The history does not record each response of a working device.
  return device.state === 'ok' && !device.isPending ? agent.seen : 0
}

/**
 * Classifies an agent. `Rotten` blames the agent: it missed three heartbeats (at least 90 s) while the
 * cluster was accepting writes, or is too old. `Waiting` assigns no blame: heartbeats are missing, but the
 * cluster could not accept them, or the local replica is too stale to tell.
 * A stale replica is evaluated as of its last master heartbeat. Agents that were Rotten then stay Rotten, and
 * all others are Waiting.
 * A polled device is Rotten as soon as its poller reports a failure, and Waiting while no poller reports.
 */
export function evaluateLiveness(agent: AgentRecord, health: StoreHealth, now: number): AgentLiveness {
  const evaluateAt = isPolled(agent) ? evaluatePolls : evaluateHeartbeats
  if (!isReplicaStale(health, now)) return evaluateAt(agent, health, now)
  const atLastSync = evaluateAt(agent, health, health.markerTime)
  if (atLastSync.status === 'Rotten')
    return { ...atLastSync, reason: `${atLastSync.reason}, as of the last update of this server's replica` }
  return {
    status: 'Waiting',
    reason: "current state unknown: this server's replica is stale, or the cluster is not accepting writes",
    ...(isPolled(agent) && { deviceState: 'unknown' }),
  }
}

/**
 * Classifies a device that an operator has added.
 * @param agent the node of that name, if the store has one yet
 */
export function evaluateDevice(
  agent: AgentRecord | undefined,
  health: StoreHealth,
  now: number,
): DeviceLiveness {
  const liveness = agent && evaluateLiveness(agent, health, now)
  return liveness?.deviceState ? { ...liveness, deviceState: liveness.deviceState } : NOT_POLLED_YET
}

function evaluatePolls(agent: AgentRecord, health: StoreHealth, at: number): DeviceLiveness {
  const { device } = agent.info
  if (!device) return NOT_POLLED_YET
  const heartbeats = evaluateHeartbeats(agent, health, at)
  if (heartbeats.status === 'Waiting') return { ...heartbeats, deviceState: 'unknown' }
  if (heartbeats.status === 'Rotten') {
    const reason = `poller down: not polled for ${formatAge(at - agent.seen)}`
    return { status: 'Waiting', reason, deviceState: 'poller-down' }
  }
  if (device.isPending) return NOT_POLLED_YET
  const answered = getLastContact(agent)
  const age = formatAge(Math.max(0, at - answered))
  if (device.state === 'ok') return { status: 'Fresh', reason: `last polled ${age} ago`, deviceState: 'ok' }
  const failure = device.state === 'unreachable' ? 'unreachable' : 'login refused'
  const summary = `${failure}, ${answered > 0 ? `last read ${age} ago` : 'never read'}`
  const reason = device.reason ? `${summary}: ${device.reason}` : summary
  return { status: 'Rotten', reason, deviceState: device.state }
}

function evaluateHeartbeats(agent: AgentRecord, health: StoreHealth, at: number): AgentLiveness {
  const { seen, info } = agent
  const { writableSince } = health
  if (agent.outdatedAt !== undefined) return OUTDATED
  const rottenAfterMs = computeHeartbeatTimeoutMs(info.heartbeatMs)
  if (agent.isRestored && at - Math.max(seen, writableSince) < rottenAfterMs)
    return { status: 'Waiting', reason: 'no heartbeat since a backup was restored' }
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
