import { formatAge } from '../../base/text/format/duration.ts'
import { naturalCompare } from '../../base/text/format/natural-sort.ts'
import {
  correctClockSkew,
  evaluateLiveness,
  getLastContact,
  isPolled,
} from '../../network/state/agent-liveness.ts'
import { isTableCurrent, listUnreadableTables } from '../../network/state/unreadable-tables.ts'
import { DEVICE_STATES } from '../../protocol/poller/device-state.ts'
import type { PolledDevice } from '../../protocol/query/node-records.ts'
import { builtinQueries } from '../../protocol/query/specs.ts'
import type { AgentRecord, PendingAgent, StoreHealth, StoreReader } from '../../protocol/read-model.ts'
import { PENDING_AGENT_TTL_MS } from '../../settings/enrollment/schema.ts'
import { ntpTable } from '../../tables/host/ntp.ts'
import { servicesTable } from '../../tables/host/services.ts'
import { findTable, getTableTitle } from '../../tables/index.ts'
import {
  buildAgentWarnings,
  buildEnrollmentWarnings,
  buildQuotaWarnings,
  pendingAgentJsonSchema,
  quotaViolationJsonSchema,
  toPendingAgentJson,
  toQuotaViolationJson,
} from '../core/agent-warnings.ts'
import {
  buildExcludedRowWarnings,
  buildIgnoredConfigWarnings,
  buildUnreadableTableWarnings,
  toUnreadableTableJson,
  unreadableTableSchema,
} from '../core/collection-warnings.ts'
import { createHostFilter, defineQuery, readSelectedHosts, renderResultTable } from '../core/handler.ts'
import {
  booleanSchema,
  createEnumSchema,
  labelsSchema,
  nullableNumberSchema,
  nullableStringSchema,
  nullableTimestampSchema,
  numberSchema,
  stringSchema,
} from '../core/json-schema.ts'
import { defineColumns, toHeaders, withFormat } from '../core/result-columns.ts'

const TABLES = [ntpTable.name, servicesTable.name]
const TIME_SERVICES: readonly unknown[] = ['chrony', 'chronyd', 'ntp', 'ntpd', 'ntpsec', 'systemd-timesyncd']

const COLUMNS = defineColumns({
  hostname: 'Hostname',
  status: 'Status',
  ntpSync: 'NTP Sync',
  version: 'Version',
  sysUptime: 'Sys Uptime',
  agentUptime: 'Agent Uptime',
  reinitializeTime: 'Reinitialize Time',
  lastChanged: 'Last Changed',
})

const uptimeSchema = withFormat(nullableTimestampSchema, 'uptime')

export const AGENTS_SCHEMA = {
  name: 'agents',
  columns: COLUMNS,
  fields: {
    hostname: stringSchema,
    status: createEnumSchema('Fresh', 'Waiting', 'Rotten'),
    reason: stringSchema,
    ntpSync: createEnumSchema('yes', 'no', 'unknown'),
    lacksTimeDaemon: { ...booleanSchema, description: 'Only with a node on which no time daemon is set up' },
    version: stringSchema,
    protocol: nullableNumberSchema,
    sysUptime: uptimeSchema,
    agentUptime: uptimeSchema,
    reinitializeTime: uptimeSchema,
    skewSeconds: withFormat(numberSchema, 'seconds'),
    spooledBatches: {
      ...numberSchema,
      description: "includes acknowledged batches until they are on the servers' disks",
    },
    spooledBytes: numberSchema,
    unacknowledgedBatches: {
      ...nullableNumberSchema,
      description: 'the backlog at the last heartbeat; null for an earlier time',
    },
    unreadable: { type: ['array', 'null'], items: unreadableTableSchema },
    asking: pendingAgentJsonSchema,
    unaccepted: {
      type: 'object',
      description: 'Only with a host that joined without a token, until it is accepted',
      properties: { fingerprint: nullableStringSchema },
    },
    limit: quotaViolationJsonSchema,
    labels: labelsSchema,
    device: {
      type: 'object',
      description: 'Only with a polled device',
      properties: {
        state: createEnumSchema(...DEVICE_STATES),
        driver: nullableStringSchema,
        address: nullableStringSchema,
        poller: nullableStringSchema,
        notProvided: { type: 'array', items: stringSchema },
      },
    },
    lastChanged: nullableTimestampSchema,
  },
}

/**
 * Handles `show agents`. `Last Changed` is the last heartbeat. The uptimes of an unresponsive agent are
 * frozen at that heartbeat, because the node may be down. In JSON, all are timestamps in epoch seconds.
 * A polled device has no agent to describe, and its `Last Changed` is its last answer.
 */
export const agentsHandler = defineQuery(
  builtinQueries.agents,
  AGENTS_SCHEMA,
  async (params, { store }, at) => {
    const { agents, health, hostWarnings } = await readSelectedHosts(store, params, at)
    const pendingAgents = await store.asking(createHostFilter(params))
    agents.sort((a, b) => naturalCompare(a.hostname, b.hostname))
    const warnings = [
      ...hostWarnings,
      ...buildAgentWarnings(agents, health, at, ['Waiting']),
      ...buildUnreadableTableWarnings(listUnreadableTables(agents), at),
      ...buildExcludedRowWarnings(agents),
      ...buildIgnoredConfigWarnings(agents),
      ...buildEnrollmentWarnings(pendingAgents, agents, at),
      ...buildQuotaWarnings(agents, health, at),
    ]
    const pendingByHost = new Map(pendingAgents.map((pending) => [pending.hostname, pending]))
    const withoutTimeDaemon = await readHostsWithoutTimeDaemon(
      store,
      params.args.json ? agents : [],
      health,
      at,
    )
    const hasUnaccepted = agents.some(({ unaccepted }) => unaccepted)
    const resultTable = {
      name: 'agents',
      count: agents.length,
      headers: [...toHeaders(COLUMNS), ...(hasUnaccepted ? ['Enrollment'] : [])],
      cells: () =>
        agents.map((agent) => [
          ...formatAgentRow(agent, health, at),
          ...(hasUnaccepted ? [agent.unaccepted ? 'unaccepted' : 'accepted'] : []),
        ]),
      records: () =>
        agents.map((agent) => ({
          ...toAgentJson(agent, pendingByHost.get(agent.hostname), health, at),
          ...(withoutTimeDaemon.has(agent.hostname) && { lacksTimeDaemon: true }),
        })),
    }
    return renderResultTable(resultTable, params, warnings, { health, at })
  },
)

function formatAgentRow(agent: AgentRecord, health: StoreHealth, now: number): string[] {
  const { status } = evaluateLiveness(agent, health, now)
  const { version, agentStart, initialized, seen } = describeReporter(agent)
  const lastKnownAt = status === 'Fresh' ? now : (agent.outdatedAt ?? seen)
  const formatUptimeCell = (time: number, at: number) => (time > 0 ? formatUptime(at - time) : '-')
  return [
    agent.hostname,
    status,
    formatNtpSync(agent),
    version || '-',
    formatUptimeCell(correctStartTime(agent.info.systemStart, agent), lastKnownAt),
    formatUptimeCell(agentStart, lastKnownAt),
    formatUptimeCell(initialized, lastKnownAt),
    seen > 0 ? formatAge(now - seen) : '-',
  ]
}

/** Drops the seconds from uptimes of a day or more, so that three such columns fit a terminal. */
const formatUptime = (ms: number) => formatAge(ms).replace(/^(\d+d:.*):\d+s$/, '$1')

export function toAgentJson(
  agent: AgentRecord,
  pending: PendingAgent | undefined,
  health: StoreHealth,
  now: number,
) {
  const { status, reason, deviceState } = evaluateLiveness(agent, health, now)
  const { version, agentStart, initialized, seen } = describeReporter(agent)
  const toSeconds = (time: number) => (time > 0 ? time / 1000 : null)
  return {
    hostname: agent.hostname,
    status,
    reason,
    ntpSync: formatNtpSync(agent),
    version,
    protocol: agent.info.protocol ?? null,
    sysUptime: toSeconds(correctStartTime(agent.info.systemStart, agent)),
    agentUptime: toSeconds(agentStart),
    reinitializeTime: toSeconds(initialized),
    skewSeconds: agent.skew / 1000,
    spooledBatches: agent.info.spooledBatches,
    spooledBytes: agent.info.spooledBytes,
    unacknowledgedBatches: agent.info.unacknowledgedBatches ?? null,
    // Null before the first heartbeat.
    unreadable: agent.info.unreadable ? listUnreadableTables([agent]).map(toUnreadableTableJson) : null,
    // Another agent that claims this hostname. The claim expires after ten minutes without a retry.
    asking: pending && now - pending.asked < PENDING_AGENT_TTL_MS ? toPendingAgentJson(pending) : null,
    ...(agent.unaccepted && { unaccepted: agent.unaccepted }),
    limit: toQuotaViolationJson(agent, now),
    labels: agent.labels ?? {},
    ...(deviceState && { device: { state: deviceState, ...toDeviceJson(agent) } }),
    lastChanged: toSeconds(seen),
  }
}

function describeReporter(agent: AgentRecord) {
  const { info, initialized, seen } = agent
  if (isPolled(agent))
    return { version: 'polled', agentStart: 0, initialized: 0, seen: getLastContact(agent) }
  return { version: info.version, agentStart: correctStartTime(info.agentStart, agent), initialized, seen }
}

function toDeviceJson({ info: { device, notProvided = [] } }: AgentRecord): Omit<PolledDevice, 'state'> {
  // A joined table has the title of its parent, which may well be provided.
  const shown = notProvided.filter((name) => findTable(name)?.shows.length)
  const { driver = null, address = null, poller = null } = device ?? {}
  return { driver, address, poller, notProvided: [...new Set(shown.map(getTableTitle))].sort() }
}

/** Converts to server time, preserving 0, which means not yet reported. */
function correctStartTime(time: number, agent: AgentRecord): number {
  return time > 0 ? correctClockSkew(time, agent) : 0
}

function formatNtpSync({ info }: AgentRecord): string {
  if (info.ntpSync === undefined) return 'unknown'
  return info.ntpSync ? 'yes' : 'no'
}

/**
 * Returns the hosts on which no time daemon is set up. A stopped systemd-timesyncd leaves no row in `ntp`
 * either, but its service shows that it should run.
 */
export async function readHostsWithoutTimeDaemon(
  store: StoreReader,
  agents: readonly AgentRecord[],
  health: StoreHealth,
  now: number,
): Promise<ReadonlySet<string>> {
  const candidates = agents
    .filter(({ info }) => info.ntpSync === undefined && !info.notProvided?.includes(ntpTable.name))
    .filter(({ info }) => !info.unseen?.[getTableTitle(ntpTable.name)])
    .filter((agent) => TABLES.every((table) => isTableCurrent(agent, table, health, now)))
    .map(({ hostname }) => hostname)
  const hosts = new Set(candidates)
  if (hosts.size === 0) return hosts
  const [clocks = [], services = []] = await store.rows(TABLES, candidates, (hostname) =>
    hosts.delete(hostname),
  )
  for (const { hostname } of clocks) hosts.delete(hostname)
  for (const { hostname, row } of services)
    if (TIME_SERVICES.includes(row.service) && (row.active || row.status !== 'ok')) hosts.delete(hostname)
  return hosts
}
