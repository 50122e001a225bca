import { HEALTHY_PROBE_INTERVAL_MS } from '../../model/protocol/heartbeat.ts'
import type { AgentStatus } from '../../model/protocol/local-api.ts'
import { readFileIfExists } from '../../platform/files.ts'
import type { Paths } from '../../platform/paths.ts'
import { NewerFormatError } from '../../platform/storage-format.ts'
import { parseJsonObject, readVersionedFile } from '../../platform/versioned-files.ts'
import { formatAge } from '../../text/format/duration.ts'
import { convertTimesToSeconds } from '../../text/format/json-times.ts'
import { pluralize } from '../../text/format/plural.ts'

/** How the agent of a node is, as far as can be known from outside. */
export interface LocalAgentState {
  /** Undefined: it does not run. */
  readonly pid?: number
  /** What the running agent said of itself; undefined if it has said nothing yet. */
  readonly status?: AgentStatus
  /** The format version of a status file that a later release wrote. */
  readonly newerFormat?: number
}

/** An agent says something whenever it asks the other servers; two missed are too old to be believed. */
const MAX_STATUS_AGE_MS = 2 * HEALTHY_PROBE_INTERVAL_MS

/** @param pid of the running agent; what an earlier one left behind does not count */
export function readLocalAgentState(paths: Paths, pid: number | undefined): LocalAgentState {
  if (pid === undefined) return {}
  try {
    // A damaged file says nothing; the agent rewrites it.
    const status = parseJsonObject(readVersionedFile('agent-status', paths.agentStatus, readFileIfExists))
    return status?.pid === pid ? { pid, status: status as unknown as AgentStatus } : { pid }
  } catch (error) {
    if (error instanceof NewerFormatError) return { pid, newerFormat: error.found }
    throw error
  }
}

/** How the agent gets on with one server, and when it last tried, ms since the epoch. */
export interface AgentConnectionStatus {
  readonly status: string
  readonly lastTried?: number
}

/** One server as a line of `netq config show server`. */
export function getConnectionStatus(
  { pid, status, newerFormat }: LocalAgentState,
  server: string,
): AgentConnectionStatus {
  if (pid === undefined) return { status: 'agent not running' }
  if (newerFormat !== undefined)
    return {
      status: `not known: the agent's status has the newer format version ${newerFormat}; restart the agent`,
    }
  if (!status) return { status: 'not known: the agent has not said anything yet' }
  if (!status.servers.includes(server)) return { status: 'not used now' }
  const heard = status.heard === undefined ? {} : { lastTried: status.heard }
  if (status.state === 'connected' && status.master === server)
    return { status: 'connected (master)', ...heard }
  const tried = status.tried[server]
  if (tried) {
    const refuses = status.state === 'refused'
    return { status: refuses ? `refuses: ${tried.why}` : tried.why, lastTried: tried.at }
  }
  return {
    status:
      status.state === 'connected' ? 'not asked yet' : 'not known: the agent is searching for the master',
  }
}

/** The agent itself in JSON. */
export function toAgentStateJson({ pid, status }: LocalAgentState): object {
  const points = ['updated', 'since', 'heard', 'at']
  return { running: pid !== undefined, ...(convertTimesToSeconds(status, points) as object | undefined) }
}

/** What there is to say of the agent besides its servers; each without a line end. */
export function listAgentWarnings(
  { status }: LocalAgentState,
  servers: readonly string[],
  now: number,
): string[] {
  if (!status) return []
  const said: string[] = []
  if ([...status.servers].sort().join() !== [...servers].sort().join()) {
    const why =
      status.configured?.join() === servers.join()
        ? 'the cluster named them, and netq asks them too'
        : 'the configuration is newer than the agent: netq config restart agent'
    said.push(`netq-agent now uses ${status.servers.join(', ')} (${status.sentence}): ${why}`)
  }
  if (status.secure === false)
    said.push(`What ${status.master} is sent goes in clear text: it offers no TLS that reaches this node`)
  said.push(...describeSpool(status))
  if (status.spoolProblem !== undefined) said.push(`The spool is in trouble: ${status.spoolProblem}`)
  if (status.state === 'searching') {
    said.push(
      `No writable server for ${formatAge(now - status.since)}: what changes is kept in the spool and sent later`,
    )
  }
  if (status.asks) {
    const by = status.fingerprint === undefined ? '' : `, where it is known by ${status.fingerprint}`
    said.push(
      `It has asked to be let in for ${formatAge(now - status.since)} (on a telemetry server: netq config ts show ` +
        `enrolment${by}); what changes is kept in the spool and sent after`,
    )
  } else if (status.state === 'refused') {
    said.push(
      `Nothing has been taken of this node for ${formatAge(now - status.since)}: what changes is kept in the spool and sent later`,
    )
  }
  if (now - status.updated > MAX_STATUS_AGE_MS) {
    said.push(`netq-agent said this ${formatAge(now - status.updated)} ago, and nothing since: it may hang`)
  }
  return said
}

/** What is in the spool: what no master has yet, and what is kept although the master has it. */
function describeSpool({ spooledBatches, spooledBytes, waitingBatches, inCluster }: AgentStatus): string[] {
  if (spooledBatches === 0) return []
  if (waitingBatches > 0)
    return [
      `In the spool, ${pluralize(waitingBatches, 'batch', 'batches')} not acknowledged yet, ${pluralize(spooledBytes, 'byte')} in all`,
    ]
  const why = inCluster ? 'not yet on two replicas' : 'kept for 10 minutes, as there is one server only'
  return [
    `In the spool, acknowledged and ${why}: ${pluralize(spooledBatches, 'batch', 'batches')}, ${pluralize(spooledBytes, 'byte')}`,
  ]
}
