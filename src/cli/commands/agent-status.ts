import { readFileIfExists } from '../../base/platform/files.ts'
import type { InstallPaths } from '../../base/platform/paths.ts'
import { NewerFormatError } from '../../base/platform/storage-format.ts'
import { readVersionedFile } from '../../base/platform/versioned-files.ts'
import { formatAge } from '../../base/text/format/duration.ts'
import { convertTimesToSeconds } from '../../base/text/format/json.ts'
import { pluralize } from '../../base/text/format/plurals-and-periods.ts'
import { parseJsonObject } from '../../base/text/parse/json.ts'
import type { AgentStatusFile } from '../../protocol/cluster/local-api.ts'

/** The state of the local agent, as seen from its process and its status file. */
export interface LocalAgentState {
  /** Undefined if the agent is not running. */
  readonly pid?: number
  /** Undefined until the running agent has written its status file. */
  readonly status?: AgentStatusFile
  /** Format version of a status file written by a newer release. */
  readonly newerFormat?: number
}

/** Agents update their status at least once a minute. Two missed updates suggest a hang. */
const MAX_STATUS_AGE_MS = 120_000

/** @param pid PID of the running agent; a status file left by an earlier process is ignored */
export function readLocalAgentState(paths: InstallPaths, pid: number | undefined): LocalAgentState {
  if (pid === undefined) return {}
  try {
    // A corrupt status file is ignored; the agent will rewrite it.
    const status = parseJsonObject(readVersionedFile('agent-status', paths.agentStatus, readFileIfExists))
    return status?.pid === pid ? { pid, status: status as unknown as AgentStatusFile } : { pid }
  } catch (error) {
    if (error instanceof NewerFormatError) return { pid, newerFormat: error.found }
    throw error
  }
}

/**
 * Builds one row of `netq config show server`. `lastTried` is in epoch milliseconds.
 * @param json selects the JSON status values, which scripts compare and which must not be reworded
 */
export function getConnectionStatus(
  { pid, status, newerFormat }: LocalAgentState,
  server: string,
  json = false,
): { readonly status: string; readonly lastTried?: number } {
  const unknown = (reason: string) => ({ status: `${json ? 'not known' : 'unknown'}: ${reason}` })
  if (pid === undefined) return { status: 'agent not running' }
  if (newerFormat !== undefined)
    return unknown(`the agent's status file has a newer format (version ${newerFormat}); restart the agent`)
  if (!status) return unknown(`the agent has not ${json ? 'said anything' : 'reported its status'} yet`)
  if (!status.servers.includes(server)) return { status: json ? 'not used now' : 'not in use' }
  const lastContact = status.heard === undefined ? {} : { lastTried: status.heard }
  if (status.state === 'connected' && status.master === server)
    return { status: 'connected (master)', ...lastContact }
  const attempt = status.tried[server]
  const prefix = status.state === 'refused' ? `${json ? 'refuses' : 'rejected'}: ` : ''
  if (attempt) return { status: prefix + attempt.why, lastTried: attempt.at }
  if (status.state === 'connected') return { status: json ? 'not asked yet' : 'not contacted yet' }
  return unknown('the agent is searching for the master')
}

export function toAgentStateJson({ pid, status }: LocalAgentState): object {
  const converted = convertTimesToSeconds(status, ['updated', 'since', 'heard', 'at'])
  return { running: pid !== undefined, ...(converted as object | undefined) }
}

/** Returns the lines printed below the server table, without line terminators. */
export function listAgentWarnings(
  { status }: LocalAgentState,
  servers: readonly string[],
  now: number,
): string[] {
  if (!status) return []
  const lines: string[] = []
  if ([...status.servers].sort().join() !== [...servers].sort().join()) {
    const reason =
      status.configured.join() === servers.join()
        ? 'this list was learned from the cluster and is also used for queries'
        : 'the configuration changed after the agent started. Run: netq config restart agent'
    lines.push(`netq-agent currently uses ${status.servers.join(', ')} (${status.sentence}): ${reason}`)
  }
  lines.push(...describeSpool(status))
  if (status.spoolProblem !== undefined) lines.push(`Spool error: ${status.spoolProblem}`)
  const duration = formatAge(now - status.since)
  if (status.state === 'searching')
    lines.push(`No writable server for ${duration}: updates are spooled and will be sent later`)
  if (status.asks) {
    const fingerprintHint =
      status.fingerprint === undefined ? '' : `; this agent's fingerprint is ${status.fingerprint}`
    lines.push(
      `Enrollment has been pending approval for ${duration} (on a telemetry server, run: netq show enrollment` +
        `${fingerprintHint}). Updates are spooled and will be sent after approval`,
    )
  } else if (status.state === 'refused') {
    lines.push(`Updates have been rejected for ${duration}: they are spooled and will be sent later`)
  }
  if (!status.asks && status.fingerprint !== undefined) lines.push(`Agent fingerprint: ${status.fingerprint}`)
  if (now - status.updated > MAX_STATUS_AGE_MS) {
    lines.push(`netq-agent last updated its status ${formatAge(now - status.updated)} ago and may be hung`)
  }
  return lines
}

/** Describes the spooled batches: those awaiting acknowledgment, or else those retained after it. */
function describeSpool({
  spooledBatches,
  spooledBytes,
  waitingBatches,
  inCluster,
}: AgentStatusFile): string[] {
  if (spooledBatches === 0) return []
  const size = pluralize(spooledBytes, 'byte')
  if (waitingBatches > 0)
    return [`Spool: ${pluralize(waitingBatches, 'batch', 'batches')} not acknowledged yet, ${size} in total`]
  const reason = inCluster
    ? 'not yet confirmed on the disks of all servers'
    : 'retained for 10 minutes because the server is standalone'
  return [`Spool (acknowledged, ${reason}): ${pluralize(spooledBatches, 'batch', 'batches')}, ${size}`]
}
