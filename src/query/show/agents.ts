import { builtinQueries } from '../../model/queries/specs.ts'
import type { AgentRecord, StoreHealth } from '../../model/queries/store-reader.ts'
import { PENDING_AGENT_TTL_MS, type PendingAgent } from '../../model/settings/enrollment.ts'
import { buildReplicaWarnings } from '../../store/read/staleness.ts'
import { formatAge } from '../../text/format/duration.ts'
import { naturalCompare } from '../../text/format/natural-sort.ts'
import { evaluateLiveness } from '../core/agent-liveness.ts'
import { buildAgentWarnings } from '../core/agent-warnings.ts'
import { correctClockSkew } from '../core/clock-skew.ts'
import {
  buildExcludedRowWarnings,
  buildUnreadableWarnings,
  listUnreadableTables,
  toUnreadableJson,
  unreadableTableSchema,
} from '../core/collection-warnings.ts'
import {
  buildEnrollmentWarnings,
  pendingAgentJsonSchema,
  toPendingAgentJson,
} from '../core/enrollment-warnings.ts'
import { buildHostWarnings, createHostFilter, type QueryHandler, renderResultTable } from '../core/handler.ts'
import {
  createEnumSchema,
  nullableNumberSchema,
  nullableTimestampSchema,
  numberSchema,
  stringSchema,
} from '../core/json-schema.ts'
import { buildQuotaWarnings, quotaJsonSchema, toQuotaJson } from '../core/quota-warnings.ts'
import type { ResultTable } from '../core/result-table.ts'

const heads = [
  'Hostname',
  'Status',
  'NTP Sync',
  'Version',
  'Sys Uptime',
  'Agent Uptime',
  'Reinitialize Time',
  'Last Changed',
]

export const agentsHandler: QueryHandler = {
  name: builtinQueries.agents.name,
  command: {
    line: builtinQueries.agents,
    records: {
      name: 'agents',
      fields: {
        hostname: stringSchema,
        status: createEnumSchema('Fresh', 'Waiting', 'Rotten'),
        reason: stringSchema,
        ntpSync: createEnumSchema('yes', 'no', 'unknown'),
        version: stringSchema,
        protocol: nullableNumberSchema,
        sysUptime: nullableTimestampSchema,
        agentUptime: nullableTimestampSchema,
        reinitializeTime: nullableTimestampSchema,
        skewSeconds: numberSchema,
        skew: { ...numberSchema, description: 'alias of skewSeconds' },
        spooledBatches: numberSchema,
        spooledBytes: numberSchema,
        unreadable: { type: ['array', 'null'], items: unreadableTableSchema },
        asking: pendingAgentJsonSchema,
        limit: quotaJsonSchema,
        lastChanged: nullableTimestampSchema,
      },
    },
  },
  async execute(asked, { store }, at) {
    const fits = createHostFilter(asked.hostname)
    const all = await Promise.all([store.agents(fits), store.asking(fits), store.health()])
    const [known, asking, health] = all
    const agents = known.sort((a, b) => naturalCompare(a.hostname, b.hostname))
    const notes = [
      ...buildReplicaWarnings(health, at),
      ...buildHostWarnings(agents, asked.hostname, health),
      ...buildAgentWarnings(agents, health, at, ['Waiting']),
      ...buildUnreadableWarnings(listUnreadableTables(agents), at),
      ...buildExcludedRowWarnings(agents),
      ...buildEnrollmentWarnings(asking, agents, at),
      ...buildQuotaWarnings(agents, health, at),
    ]
    return renderResultTable(agentsListing(agents, asking, health, at), asked, notes, health, at)
  },
}

/**
 * `show agents`. It is no table that agents collect: it is what the store knows of the agents themselves.
 * `Last Changed` is when the agent was last heard. The uptimes of an agent that is not heard are those of
 * when it last was: nobody knows whether the node is still up. In JSON all of these are points in time,
 * seconds since the epoch.
 */
function agentsListing(
  agents: readonly AgentRecord[],
  asking: readonly PendingAgent[],
  health: StoreHealth,
  now: number,
): ResultTable {
  const askers = new Map(asking.map((one) => [one.hostname, one]))
  return {
    name: 'agents',
    count: agents.length,
    headers: heads,
    cells: () => agents.map((agent) => cellsOf(agent, health, now)),
    records: () => agents.map((agent) => agentRecord(agent, askers.get(agent.hostname), health, now)),
  }
}

function cellsOf(agent: AgentRecord, health: StoreHealth, now: number): string[] {
  const { status } = evaluateLiveness(agent, health, now)
  const heard = status === 'Fresh' ? now : agent.seen
  const age = (time: number, at: number) => (time > 0 ? uptime(at - time) : '-')
  return [
    agent.hostname,
    status,
    ntpSync(agent),
    agent.info.version || '-',
    age(start(agent.info.systemStart, agent), heard),
    age(start(agent.info.agentStart, agent), heard),
    age(agent.initialized, heard),
    agent.seen > 0 ? formatAge(now - agent.seen) : '-',
  ]
}

/** Nobody counts the seconds of days, and with them three such columns do not fit a terminal. */
const uptime = (ms: number) => formatAge(ms).replace(/^(\d+d:.*):\d+s$/, '$1')

function agentRecord(
  agent: AgentRecord,
  asker: PendingAgent | undefined,
  health: StoreHealth,
  now: number,
): Record<string, unknown> {
  const { status, reason } = evaluateLiveness(agent, health, now)
  const seconds = (time: number) => (time > 0 ? time / 1000 : null)
  return {
    hostname: agent.hostname,
    status,
    reason,
    ntpSync: ntpSync(agent),
    version: agent.info.version,
    protocol: agent.info.protocol ?? null,
    sysUptime: seconds(start(agent.info.systemStart, agent)),
    agentUptime: seconds(start(agent.info.agentStart, agent)),
    reinitializeTime: seconds(agent.initialized),
    skewSeconds: agent.skew / 1000,
    // The key of build f0105f5.
    skew: agent.skew / 1000,
    spooledBatches: agent.info.spooledBatches,
    spooledBytes: agent.info.spooledBytes,
    // null: the agent is of a version that does not say.
    unreadable: agent.info.unreadable ? listUnreadableTables([agent]).map(toUnreadableJson) : null,
    // Another agent that calls itself so; one that has not asked for ten minutes does no more.
    asking: asker && now - asker.asked < PENDING_AGENT_TTL_MS ? toPendingAgentJson(asker) : null,
    limit: toQuotaJson(agent, now),
    lastChanged: seconds(agent.seen),
  }
}

/** In the servers' time; 0, which says that the agent has not told yet, stays 0. */
function start(time: number, agent: AgentRecord): number {
  return time > 0 ? correctClockSkew(time, agent) : 0
}

function ntpSync({ info }: AgentRecord): string {
  if (info.ntpSync === undefined) return 'unknown'
  return info.ntpSync ? 'yes' : 'no'
}
