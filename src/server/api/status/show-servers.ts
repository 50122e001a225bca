import type { ServerReport } from '../../../model/cluster/report.ts'
import { controllerReasons } from '../../../model/messages/controller-reasons.ts'
import { ApiError, apiErrors } from '../../../model/messages/errors.ts'
import type { ShowServersRequest } from '../../../model/protocol/local-api.ts'
import { buildStoreKeys, parseStoredRole } from '../../../store/client/keys.ts'
import { buildServerDetail, toServerDetailJson } from '../../control/observe/server-detail.ts'
import {
  buildServerRows,
  formatServerTable,
  type ServerRow,
  type StoredRoles,
  toServersJson,
} from '../../control/observe/server-status.ts'
import type { AdminConnections } from '../../redis/admin-connections.ts'
import type { CommandDeps } from '../core/deps.ts'
import { formatPendingChanges, listPendingChanges, toPendingChangesJson } from '../core/pending.ts'
import { type ClusterPoll, pollCluster } from '../core/poll.ts'
import { readAgentRecords } from '../settings/decommission.ts'
import {
  computeMemoryUsage,
  formatMemoryUsage,
  isLowOnMemory,
  type StoreMemoryUsage,
} from './memory-usage.ts'

export interface ServerStatusDeps extends CommandDeps {
  /** Undefined while the store does not answer. */
  agents(): Promise<AgentSummary | undefined>
}

export interface AgentSummary {
  /** How they are. */
  readonly description: string
  /** How many report to the master of now. */
  readonly reporting: number
}

/** The screen of all servers, or of one of them. Throws Declined for one that is in no list. */
export async function renderServerStatus(
  parts: ServerStatusDeps,
  request: ShowServersRequest,
): Promise<{ text: string } | { json: object }> {
  const { controller, self } = parts
  const looked = await pollCluster(parts)
  const { mine, peers, reports } = looked
  const now = Date.now()
  const pending = listPendingChanges(reports)
  const lines = await readServerStatusRows(parts, looked, now)
  if (request.address === undefined) {
    const waiting =
      mine.desired && !mine.desired.formed
        ? `\n${controllerReasons.format(controller.decision.reason)}\n`
        : ''
    const fill = await fillHere(parts, lines, reports)
    if (request.json)
      return {
        json: { ...toServersJson(lines), pending: toPendingChangesJson(pending), memory: fill ?? null },
      }
    return {
      text:
        formatServerTable(lines, now) +
        waiting +
        formatPendingChanges(pending, now) +
        formatMemoryUsage(fill),
    }
  }
  const line = lines.find(({ server }) => server === request.address)
  if (!line) {
    const servers = lines.map(({ server }) => server)
    throw new ApiError(apiErrors.create('no-server', { server: request.address, servers }))
  }
  const seen = line.server === self ? { report: mine } : peers.get(line.server)!
  const master = reports.find(({ ip }) => ip === line.master)
  const detail = buildServerDetail(line, seen, now, (await parts.agents())?.description, master)
  if (request.json) return { json: toServerDetailJson(line, seen) }
  const width = Math.max(...detail.map(([name]) => name.length))
  return { text: detail.map(([name, value]) => `${name.padEnd(width)}  ${value}\n`).join('') }
}

/** A line for each server, with since when it is so. @param now ms since the epoch */
export async function readServerStatusRows(
  { controller, local }: ServerStatusDeps,
  { mine, peers }: ClusterPoll,
  now: number,
): Promise<ServerRow[]> {
  const roles = await readRoles(local, controller.secrets.prefix)
  return controller.statusAges.update(buildServerRows({ mine, peers, roles, now }), now)
}

/** What fills the memory of the master, with the hosts whose rows take most, as the copy here has it. */
async function fillHere(
  { local, controller }: ServerStatusDeps,
  lines: readonly ServerRow[],
  reports: readonly ServerReport[],
): Promise<StoreMemoryUsage | undefined> {
  const master = lines.find(({ role }) => role === 'master')?.server
  const report = reports.find(({ ip }) => ip === master)
  const hosts = isLowOnMemory(report)
    ? await readAgentRecords(await local.redis(), controller.secrets.prefix).catch(() => [])
    : []
  return computeMemoryUsage(report, hosts)
}

/**
 * When the master or the list changed last, and the roles since then, from the local copy; empty when it
 * cannot be read.
 */
async function readRoles(local: AdminConnections, prefix: string): Promise<StoredRoles> {
  const keys = buildStoreKeys(prefix)
  try {
    const redis = await local.redis()
    const [hash, changed] = await Promise.all([
      redis.hgetall(keys.roles),
      redis.hget(keys.cluster, 'changed'),
    ])
    return new Map(
      Object.entries(hash).map(([ip, text]) => {
        const { role, since } = parseStoredRole(text)
        // A store of a version that did not write it down has the time of the role.
        return [ip, { role, since: Number(changed ?? since) }]
      }),
    )
  } catch {
    return new Map()
  }
}
