import { parseEntryTime } from '../../model/protocol/entry-id.ts'
import { computeHeartbeatTimeoutMs } from '../../model/protocol/heartbeat.ts'
import type { AgentRecord, StoreHealth, StoreReader } from '../../model/queries/store-reader.ts'
import type { HistoryFile, HotEntry } from '../storage/history-db.ts'

/** What is kept of an agent besides its rows: it says how far they are to be believed, and changes rarely. */
export type PastAgent = Omit<AgentRecord, 'hostname' | 'mark' | 'bytes' | 'limited' | 'seen'> & {
  /** When it was heard last, if it is silent; ms since the epoch. */
  readonly seen?: number
}

/** The same of the cluster. */
export type PastCluster = Pick<StoreHealth, 'writableSince'>

/** The cluster stands among the hosts under this name, which no host has. */
export const CLUSTER = ''

/** A clock is kept as wrong in steps of this, in milliseconds: it drifts by a little all the time. */
const SKEW_MS = 1000

/** Of an agent that has just come; what it says of itself is looked at a little later. */
export const NEWCOMER: PastAgent = {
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
export function hostsOf(file: HistoryFile, entries: readonly HotEntry[]): void {
  const known = new Map<string, boolean>()
  for (const { host, id, seq, text } of entries) {
    const isGone = text.startsWith('X')
    // What the servers write of themselves is of no agent.
    if (seq === 0 && !isGone) continue
    if ((known.get(host) ?? file.hasAgent(host)) === isGone)
      file.addAgent(host, parseEntryTime(id), isGone ? '' : JSON.stringify(NEWCOMER))
    known.set(host, !isGone)
  }
}

/** Keeps what is known of the agents now, where it differs from what was known. */
export async function agentRecords(store: StoreReader, file: HistoryFile, now: number): Promise<void> {
  const [agents, health] = await Promise.all([store.agents(), store.health()])
  const records = new Map(agents.map((agent) => [agent.hostname, JSON.stringify(pastOf(agent, now))]))
  records.set(CLUSTER, JSON.stringify({ writableSince: health.writableSince } satisfies PastCluster))
  const before = file.agentsAt(Number.MAX_SAFE_INTEGER)
  const changed = [...records].filter(([host, record]) => before.get(host) !== record)
  const gone = [...before.keys()].filter((host) => !records.has(host))
  if (changed.length + gone.length === 0) return
  file.atomically(() => {
    for (const [host, record] of changed) file.addAgent(host, now, record)
    for (const host of gone) file.addAgent(host, now, '')
  })
}

function pastOf({ seen, skew, initialized, info }: AgentRecord, now: number): PastAgent {
  // Half of the silence for which it is called rotten: whoever asks for a moment after that is told so.
  const silent = now - seen > computeHeartbeatTimeoutMs(info.heartbeatMs) / 2
  return {
    skew: Math.round(skew / SKEW_MS) * SKEW_MS,
    initialized,
    // How much waits in its spool is no matter of the past.
    info: { ...info, spooledBatches: 0, spooledBytes: 0 },
    ...(silent ? { seen } : {}),
  }
}
