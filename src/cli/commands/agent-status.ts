import { HEALTHY_PROBE_INTERVAL_MS } from '../../model/protocol/heartbeat.ts'
import type { AgentStatus } from '../../model/protocol/local-api.ts'
import { readFileIfExists } from '../../platform/files.ts'
import type { Paths } from '../../platform/paths.ts'
import { NewerFormatError } from '../../platform/storage-format.ts'
import { parseJsonObject, readVersionedFile } from '../../platform/versioned-files.ts'
import { formatAge } from '../../text/format/duration.ts'
import { convertTimesToSeconds } from '../../text/format/json.ts'
import { pluralize } from '../../text/format/prose.ts'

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
      status: `unknown: the agent's status file has a newer format (version ${newerFormat}); restart the agent`,
    }
  if (!status) return { status: 'unknown: the agent has not reported its status yet' }
  if (!status.servers.includes(server)) return { status: 'not in use' }
  const lastContact = status.heard === undefined ? {} : { lastTried: status.heard }
  if (status.state === 'connected' && status.master === server)
    return { status: 'connected (master)', ...lastContact }
  const attempt = status.tried[server]
  if (attempt) {
    const isRejected = status.state === 'refused'
    return { status: isRejected ? `rejected: ${attempt.why}` : attempt.why, lastTried: attempt.at }
  }
  return {
    status:
      status.state === 'connected' ? 'not contacted yet' : 'unknown: the agent is searching for the master',
  }
}

/** The agent itself in JSON. */
export function toAgentStateJson({ pid, status }: LocalAgentState): object {
  const timestampKeys = ['updated', 'since', 'heard', 'at']
  return {
    running: pid !== undefined,
    ...(convertTimesToSeconds(status, timestampKeys) as object | undefined),
  }
}

/** What there is to say of the agent besides its servers; each without a line end. */
export function listAgentWarnings(
  { status }: LocalAgentState,
  servers: readonly string[],
  now: number,
): string[] {
  if (!status) return []
  const lines: string[] = []
  if ([...status.servers].sort().join() !== [...servers].sort().join()) {
    const reason =
      status.configured?.join() === servers.join()
        ? 'the cluster supplied this list, and netq queries use it too'
        : 'the configuration changed after the agent started. Run: netq config restart agent'
    lines.push(`netq-agent currently uses ${status.servers.join(', ')} (${status.sentence}): ${reason}`)
  }
  if (status.secure === false)
    lines.push(`Traffic to ${status.master} is unencrypted: this node cannot reach a TLS port on that server`)
  lines.push(...describeSpool(status))
  if (status.spoolProblem !== undefined) lines.push(`Spool error: ${status.spoolProblem}`)
  if (status.state === 'searching') {
    lines.push(
      `No writable server for ${formatAge(now - status.since)}: updates are spooled and will be sent later`,
    )
  }
  if (status.asks) {
    const fingerprintHint =
      status.fingerprint === undefined ? '' : `; this agent's fingerprint is ${status.fingerprint}`
    lines.push(
      `Enrollment has been pending approval for ${formatAge(now - status.since)} (on a telemetry server, run: netq config ts show ` +
        `enrollment${fingerprintHint}). Updates are spooled and will be sent after approval`,
    )
  } else if (status.state === 'refused') {
    lines.push(
      `Updates from this node have been rejected for ${formatAge(now - status.since)}: updates are spooled and will be sent later`,
    )
  }
  if (now - status.updated > MAX_STATUS_AGE_MS) {
    lines.push(`netq-agent last updated its status ${formatAge(now - status.updated)} ago and may be hung`)
  }
  return lines
}

/** What is in the spool: what no master has yet, and what is kept although the master has it. */
function describeSpool({ spooledBatches, spooledBytes, waitingBatches, inCluster }: AgentStatus): string[] {
  if (spooledBatches === 0) return []
  if (waitingBatches > 0)
    return [
      `Spool: ${pluralize(waitingBatches, 'batch', 'batches')} not acknowledged yet, ${pluralize(spooledBytes, 'byte')} in total`,
    ]
  const reason = inCluster
    ? 'not yet confirmed by two replicas'
    : 'retained for 10 minutes because there is only one server'
  return [
    `Spool (acknowledged, ${reason}): ${pluralize(spooledBatches, 'batch', 'batches')}, ${pluralize(spooledBytes, 'byte')}`,
  ]
}
