import { formatAge } from '../../base/text/format/duration.ts'
import { stripPeriod } from '../../base/text/format/plurals-and-periods.ts'
import { toPrintable } from '../../base/text/format/table.ts'
import { formatBytes } from '../../base/text/format/units.ts'
import { normalizeServerAddress } from '../../base/text/net/ip.ts'
import { collectReports } from '../../cluster/control/decide/cluster-facts.ts'
import { type ClusterKeyStatus, evaluateClusterKey } from '../../cluster/control/decide/key-rotation.ts'
import { buildServerDetail, toServerDetailJson } from '../../cluster/control/observe/server-detail.ts'
import {
  buildServerStatusRows,
  formatEngineFooter,
  formatServerTable,
  type ServerStatusRow,
  type StoredRoles,
  toServersJson,
} from '../../cluster/control/observe/server-status-table.ts'
import { listEngineProblems } from '../../protocol/cluster/engine-mix.ts'
import { listHiddenBlockedPaths } from '../../protocol/cluster/path-problems.ts'
import type { ServerReport } from '../../protocol/cluster/server-report.ts'
import { controllerReasons } from '../../protocol/messages/controller-reasons.ts'
import { ApiError, apiErrors } from '../../protocol/messages/errors.ts'
import { healthReasons } from '../../protocol/messages/health-reasons.ts'
import { parseStoredRole } from '../../store/client/keys.ts'
import { LocalStoreReader } from '../../store/read/reader.ts'
import { type ClusterPollResult, pollCluster } from '../core/cluster-poll.ts'
import type { AdminCommandDeps } from '../core/deps.ts'
import { type LocalStoreDeps, openLocalStore } from '../core/forward-to-master.ts'
import { formatPendingChanges, listPendingChanges, toPendingChangesJson } from '../core/pending-changes.ts'

/** Above this fraction of capacity the log is trimmed, and `show server` prints a memory breakdown. */
const LOW_MEMORY_FRACTION = 0.75
const MAX_LISTED_HOSTS = 3

/** A breakdown of the master's store memory in bytes. The property names are JSON keys of `show server`. */
interface StoreMemoryUsage {
  readonly server: string
  readonly taken: number
  readonly room: number
  readonly log: number
  readonly statistics: number
  readonly rows: number
  /** True if the master is rejecting new rows. */
  readonly full: boolean
  /** The hosts with the most data. Empty unless memory is low. */
  readonly most: readonly { readonly hostname: string; readonly bytes: number }[]
}

/** Computes the master's memory breakdown, if it reports one. Host sizes come from the local replica. */
async function readMemoryUsage(
  deps: LocalStoreDeps,
  master: ServerReport | undefined,
): Promise<StoreMemoryUsage | undefined> {
  if (!master?.redis?.filled) return undefined
  const { taken, most: room, log, stats: statistics } = master.redis.filled
  const full = master.redis.memoryFull === true
  const store = full || taken >= LOW_MEMORY_FRACTION * room ? await openLocalStore(deps) : undefined
  const agents = store ? await new LocalStoreReader({ get: async () => store }).agents().catch(() => []) : []
  const largestHosts = agents
    .map(({ hostname, bytes = 0 }) => ({ hostname, bytes }))
    .sort((a, b) => b.bytes - a.bytes)
    .slice(0, MAX_LISTED_HOSTS)
  const rows = Math.max(0, taken - log - statistics)
  return { server: master.ip, taken, room, log, statistics, rows, full, most: largestHosts }
}

/** Formats the memory breakdown and advice as a table footer. Returns '' unless memory is low. */
function formatMemoryUsage(usage: StoreMemoryUsage | undefined): string {
  if (!usage || usage.most.length === 0) return ''
  const { server, taken: usedBytes, room: capacityBytes, log, statistics, rows, most: largestHosts } = usage
  const percent = Math.round((100 * usedBytes) / Math.max(1, capacityBytes))
  const hosts = largestHosts
    .map(({ hostname, bytes }) => `${toPrintable(hostname)} (${formatBytes(bytes)})`)
    .join(', ')
  return [
    `\nThe store on ${server} is ${percent}% full: change log ${formatBytes(log)}, ` +
      `statistics ${formatBytes(statistics)}, current state ${formatBytes(rows)}, capacity ${formatBytes(capacityBytes)}.`,
    'The oldest statistics are pruned automatically, then the oldest changes. Current state is never pruned.',
    `Hosts with the most data: ${hosts}.`,
    'To free memory, run netq decommission <hostname> or netq set limit mebibytes <n>, or add RAM.\n',
  ].join('\n')
}

export interface ServerStatusDeps extends AdminCommandDeps {
  /** Resolves to undefined while the store is unreachable. */
  agents(): Promise<AgentHealthSummary | undefined>
}

export interface AgentHealthSummary {
  /** A one-line summary of agent health. */
  readonly description: string
  /** The number of agents reporting to the current master. */
  readonly reporting: number
}

/** Renders `netq config ts show server [<ip>]` as text or JSON. Throws ApiError for an unknown server. */
export async function renderServerStatus(
  deps: ServerStatusDeps,
  request: { readonly address?: string | undefined; readonly json?: boolean },
): Promise<string | object> {
  const { controller, self } = deps
  const poll = await pollCluster(deps)
  const { mine: localReport, peers, reports } = poll
  const now = Date.now()
  const pending = listPendingChanges(reports)
  const rows = await readServerStatusRows(deps, poll, now)
  const keyStatus = evaluateClusterKey(poll)
  const clusterKey = toClusterKeyJson(keyStatus, now)
  const engineProblems = localReport.desired?.formed ? listEngineProblems(rows, collectReports(poll)) : []
  const isDrill = localReport.redis?.isDrill === true
  const drill = isDrill ? [healthReasons.create('holds-drill')] : []
  const warnings = [...drill, ...engineProblems, ...listHiddenBlockedPaths(rows)]
    .map((reason) => `WARNING: ${healthReasons.format(reason)}.\n`)
    .join('')
  if (request.address === undefined) {
    const isForming = localReport.desired && !localReport.desired.formed
    const waiting = isForming ? `\n${controllerReasons.format(controller.decision.reason)}\n` : ''
    const masterIp = rows.find(({ role }) => role === 'master')?.server
    const masterReport = reports.find(({ ip }) => ip === masterIp)
    const memory = await readMemoryUsage(deps, masterReport)
    if (request.json)
      return {
        ...toServersJson(rows),
        pending: toPendingChangesJson(pending),
        memory: memory ?? null,
        drill: isDrill,
        clusterKey,
        engineProblems: engineProblems.map(healthReasons.toMessage),
      }
    const footers =
      formatEngineFooter(rows) +
      (warnings && `\n${warnings}`) +
      formatPendingChanges(pending) +
      formatRotationFooter(keyStatus) +
      formatMemoryUsage(memory)
    return formatServerTable(rows, now) + waiting + footers
  }
  const address = normalizeServerAddress(String(request.address))
  const row = rows.find(({ server }) => server === address)
  if (!row) {
    const servers = rows.map(({ server }) => server)
    throw new ApiError(apiErrors.create('no-server', { server: request.address, servers }))
  }
  const probe = row.server === self ? { report: localReport } : peers.get(row.server)!
  const master = reports.find(({ ip }) => ip === row.master)
  const detail = buildServerDetail(row, probe, now, (await deps.agents())?.description, master)
  if (request.json) return { ...toServerDetailJson(row, probe), clusterKey }
  if ('report' in probe) detail.push(['Cluster key', formatClusterKey(probe.report, keyStatus, now)])
  const width = Math.max(...detail.map(([name]) => name.length))
  const lines = detail.map(([name, value]) => `${name.padEnd(width)}  ${value}\n`)
  return lines.join('') + (warnings && `\n${warnings}`)
}

/** Builds one status row per server, with the time of its last change. `now` is in ms since the epoch. */
export async function readServerStatusRows(
  deps: ServerStatusDeps,
  { mine: localReport, peers }: ClusterPollResult,
  now: number,
): Promise<ServerStatusRow[]> {
  const roles = await readRoles(deps)
  return deps.controller.statusAges.update(buildServerStatusRows({ mine: localReport, peers, roles }), now)
}

/**
 * Reads each server's role, and the time of the last change of master or membership, from the local replica.
 * Returns an empty map if the replica cannot be read.
 */
async function readRoles(deps: LocalStoreDeps): Promise<StoredRoles> {
  try {
    const { redis, keys } = await openLocalStore(deps)
    const [hash, changed] = await Promise.all([
      redis.hgetall(keys.roles),
      redis.hget(keys.cluster, 'changed'),
    ])
    return new Map(
      Object.entries(hash).map(([ip, text]) => {
        const { role, since } = parseStoredRole(text)
        // The store of an older release lacks `changed` until the next change.
        return [ip, { role, since: Number(changed ?? since) }]
      }),
    )
  } catch {
    return new Map()
  }
}

/** Formats the line `Cluster key` of `show server <ip>`: that server's key, and any pending rotation. */
function formatClusterKey({ clusterKey }: ServerReport, status: ClusterKeyStatus, now: number): string {
  const { id, at } = clusterKey
  const age = at === undefined ? 'never rotated' : `rotated ${formatAge(Math.max(0, now - at))} ago`
  return `${id}, ${age}${status.state !== 'current' ? `; ${formatPendingRotation(status)}` : ''}`
}

/** Formats the footer of `show server`. Returns '' unless a rotation is held up. */
const formatRotationFooter = (status: ClusterKeyStatus): string =>
  status.waitsFor ? `\nCluster key: ${stripPeriod(formatPendingRotation(status))}.\n` : ''

function formatPendingRotation({ state, exposedTo, waitsFor }: ClusterKeyStatus): string {
  const exposure = exposedTo.length > 0 ? ` (still known to the former ${exposedTo.join(' and ')})` : ''
  const wait = waitsFor ? `; ${controllerReasons.format(waitsFor)}` : ''
  return `rotation ${state === 'due' ? 'due' : 'in progress'}${exposure}${wait}`
}

/** Returns the JSON key `clusterKey` of `show server`. Times are in seconds. */
function toClusterKeyJson(status: ClusterKeyStatus, now: number): object {
  const { state, key, exposedTo, waitsFor } = status
  return {
    id: key.id,
    state,
    rotations: key.serial,
    rotatedAt: key.at === undefined ? null : key.at / 1000,
    ageSeconds: key.at === undefined ? null : Math.max(0, now - key.at) / 1000,
    exposedTo,
    waitsFor: waitsFor ? controllerReasons.toMessage(waitsFor) : null,
  }
}
