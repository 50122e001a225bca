import { parseEntryTime } from '../../model/protocol/entry-id.ts'
import { computeHeartbeatTimeoutMs } from '../../model/protocol/heartbeat.ts'
import type { AgentRecord, StoreHealth, StoreReader } from '../../model/queries/store-reader.ts'
import type { HistoryDb, StoredLogEntry } from '../storage/history-db.ts'

/** What is kept of an agent besides its rows: it says how far they are to be believed, and changes rarely. */
export type StoredAgent = Omit<AgentRecord, 'hostname' | 'mark' | 'bytes' | 'limited' | 'seen'> & {
  /** When it was heard last, if it is silent; ms since the epoch. */
  readonly seen?: number
}

/** The same of the cluster. */
export type StoredCluster = Pick<StoreHealth, 'writableSince'>

/** The cluster stands among the hosts under this name, which no host has. */
export const CLUSTER_HOST = ''

/** A clock is kept as wrong in steps of this, in milliseconds: it drifts by a little all the time. */
const SKEW_STEP_MS = 1000

/** Of an agent that has just come; what it says of itself is looked at a little later. */
export const PLACEHOLDER_AGENT: StoredAgent = {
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
 * Keeps since when there are the hosts of these entries, to the entry: whoever asks for that moment is shown
 * their rows.
 */
export function recordHostMembership(db: HistoryDb, entries: readonly StoredLogEntry[]): void {
  const hasAgentByHost = new Map<string, boolean>()
  for (const { host, id, seq, text } of entries) {
    const isDecommission = text.startsWith('X')
    // What the servers write of themselves is of no agent.
    if (seq === 0 && !isDecommission) continue
    if ((hasAgentByHost.get(host) ?? db.hasAgent(host)) === isDecommission)
      db.addAgent(host, parseEntryTime(id), isDecommission ? '' : JSON.stringify(PLACEHOLDER_AGENT))
    hasAgentByHost.set(host, !isDecommission)
  }
}

/** Keeps what is known of the agents now, where it differs from what was known. */
export async function recordAgents(store: StoreReader, db: HistoryDb, now: number): Promise<void> {
  const [agents, health] = await Promise.all([store.agents(), store.health()])
  const records = new Map(agents.map((agent) => [agent.hostname, JSON.stringify(toStoredAgent(agent, now))]))
  records.set(CLUSTER_HOST, JSON.stringify({ writableSince: health.writableSince } satisfies StoredCluster))
  const previous = db.readAgentsAt(Number.MAX_SAFE_INTEGER)
  const changed = [...records].filter(([host, record]) => previous.get(host) !== record)
  const removed = [...previous.keys()].filter((host) => !records.has(host))
  if (changed.length + removed.length === 0) return
  db.writeTransaction(() => {
    for (const [host, record] of changed) db.addAgent(host, now, record)
    for (const host of removed) db.addAgent(host, now, '')
  })
}

function toStoredAgent({ seen, skew, initialized, info }: AgentRecord, now: number): StoredAgent {
  // Half of the silence for which it is called rotten: whoever asks for a moment after that is told so.
  const isSilent = now - seen > computeHeartbeatTimeoutMs(info.heartbeatMs) / 2
  return {
    skew: Math.round(skew / SKEW_STEP_MS) * SKEW_STEP_MS,
    initialized,
    // How much waits in its spool is no matter of the past.
    info: { ...info, spooledBatches: 0, spooledBytes: 0 },
    ...(isSilent ? { seen } : {}),
  }
}
