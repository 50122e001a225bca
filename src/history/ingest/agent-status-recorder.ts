import { parseEntryTime } from '../../protocol/core/entry-id.ts'
import { computeHeartbeatTimeoutMs } from '../../protocol/core/heartbeat-timing.ts'
import { LOST_CHANGES_KEY } from '../../protocol/events/system-events.ts'
import type { PollStatus } from '../../protocol/poller/poll-status.ts'
import type { AgentRecord, StoreHealth, StoreReader } from '../../protocol/read-model.ts'
import { isNotCollectedYet } from '../../protocol/read-model.ts'
import type { HistoryDb, StoredLogEntry } from '../storage/history-db.ts'
import { findUnrecordedLosses } from '../storage/lost-changes.ts'

/** The recorded part of an agent's status. It rarely changes, and shows how reliable the agent's rows are. */
export type RecordedAgentStatus = Omit<AgentRecord, 'hostname' | 'mark' | 'bytes' | 'limited' | 'seen'> & {
  /** The last heartbeat in ms since the epoch; set only while the agent is silent. */
  readonly seen?: number
}

/** The recorded part of the cluster's status. */
export type RecordedClusterStatus = Pick<StoreHealth, 'writableSince'>

/** The pseudo host under which the cluster's status is recorded. */
export const CLUSTER_STATUS_PSEUDO_HOST = ''

/** A change of status is recorded up to this late. */
export const AGENT_POLL_INTERVAL_MS = 15_000
/** An agent reads its tables within a moment of its start, and they must not seem unreadable for longer. */
const STARTUP_POLL_INTERVAL_MS = 500

/** Clock skew is rounded to this step, so that constant small drift does not create records. */
const SKEW_STEP_MS = 1000

/** Stands in for a new agent until its status is first polled. */
export const PLACEHOLDER_AGENT_STATUS: RecordedAgentStatus = {
  skew: 0,
  initialized: 0,
  info: {
    version: '',
    systemStart: 0,
    agentStart: 0,
    spooledBatches: 0,
    spooledBytes: 0,
    heartbeatMs: 30_000,
  },
}

/**
 * Records hosts as added or decommissioned at the exact time of their log entries, so that a query for that
 * time sees their rows.
 */
export function recordHostMembership(db: HistoryDb, entries: readonly StoredLogEntry[]): void {
  const hasAgentByHost = new Map<string, boolean>()
  for (const { host, id, seq, text } of entries) {
    const isDecommission = text.startsWith('X')
    // Entries with sequence number 0 are written by servers, not by agents.
    if (seq === 0 && !isDecommission) continue
    if ((hasAgentByHost.get(host) ?? db.agents.has(host)) === isDecommission)
      db.agents.add(host, parseEntryTime(id), isDecommission ? '' : JSON.stringify(PLACEHOLDER_AGENT_STATUS))
    hasAgentByHost.set(host, !isDecommission)
  }
}

/**
 * Records the status of every agent, and of the cluster, that has changed since the last call.
 * @returns the delay until the next call, in milliseconds
 */
export async function recordAgentStatuses(store: StoreReader, db: HistoryDb, now: number): Promise<number> {
  const [agents, health] = await Promise.all([store.agents(), store.health()])
  const records = new Map(agents.map((agent) => [agent.hostname, JSON.stringify(toStoredAgent(agent, now))]))
  const cluster: RecordedClusterStatus = { writableSince: health.writableSince }
  const losses = findUnrecordedLosses(db, agents, now)
  records.set(
    CLUSTER_STATUS_PSEUDO_HOST,
    JSON.stringify({ ...cluster, ...(losses.length > 0 && { losses }) }),
  )
  const previous = db.agents.readAllAt(Number.MAX_SAFE_INTEGER)
  const changed = [...records].filter(([host, record]) => previous.get(host) !== record)
  const removed = [...previous.keys()].filter((host) => !records.has(host))
  if (changed.length + removed.length > 0)
    db.sql.writeTransaction(() => {
      for (const [host, record] of changed) db.agents.add(host, now, record)
      for (const host of removed) db.agents.add(host, now, '')
    })
  return agents.some((agent) => isStarting(agent, now)) ? STARTUP_POLL_INTERVAL_MS : AGENT_POLL_INTERVAL_MS
}

const isStarting = ({ seen, info }: AgentRecord, now: number): boolean =>
  now - seen < AGENT_POLL_INTERVAL_MS &&
  Object.values(info.unreadable ?? {}).some(({ why }) => isNotCollectedYet(why))

function toStoredAgent(
  {
    seen,
    skew,
    initialized,
    info,
    labels,
    formerName,
    isAwaitingPoll,
    isRestored,
    outdatedAt,
    unaccepted,
  }: AgentRecord,
  now: number,
): RecordedAgentStatus {
  // Record silence at half the Rotten threshold, so that queries for later times report Rotten on time.
  const isSilent = outdatedAt !== undefined || now - seen > computeHeartbeatTimeoutMs(info.heartbeatMs) / 2
  // Spool sizes change constantly and are of no historical interest.
  const { unacknowledgedBatches: _, ...lasting } = info
  return {
    skew: Math.round(skew / SKEW_STEP_MS) * SKEW_STEP_MS,
    initialized,
    info: {
      ...lasting,
      spooledBatches: 0,
      spooledBytes: 0,
      ...(info.device && { device: toStoredDevice(info.device) }),
    },
    ...(isAwaitingPoll && { isAwaitingPoll }),
    ...(isRestored && { isRestored }),
    // The time of the latest refusal changes with every retry.
    ...(outdatedAt !== undefined && { outdatedAt: seen }),
    ...(labels && { labels }),
    ...(formerName && { formerName }),
    ...(unaccepted && { unaccepted }),
    ...(isSilent ? { seen } : {}),
  }
}

/** Leaves out the times that change with every poll. The last answer before a failure does not. */
function toStoredDevice({ answered, retry: _, observed: __, ...lasting }: PollStatus): PollStatus {
  return (lasting.state === 'ok' && !lasting.isPending) || answered === undefined
    ? lasting
    : { ...lasting, answered }
}

/** True if an entry calls for a poll: it is a gap, the end of a loss, or a new state of a polled device. */
export function isStatusEntry({ seq, host, text }: StoredLogEntry): boolean {
  if (seq > 0) return text.startsWith('G')
  const isDeviceState = text.startsWith(`P\tagent\t${host}\t`) && text.includes('"device":')
  return isDeviceState || text.startsWith(`P\tagent\t${LOST_CHANGES_KEY}\t`)
}
