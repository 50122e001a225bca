import { naturalCompare } from '../../base/text/format/natural-sort.ts'
import { truncatePrintable } from '../../base/text/format/table.ts'
import { formatLabels } from '../../base/text/net/labels.ts'
import { evaluateDevice, evaluateLiveness } from '../../network/state/agent-liveness.ts'
import type { NodeAddress, NodeRecord } from '../../protocol/query/node-records.ts'
import { builtinQueries } from '../../protocol/query/specs.ts'
import type {
  AgentRecord,
  MissingRowsCallback,
  PendingAgent,
  StoreHealth,
  StoreReader,
} from '../../protocol/read-model.ts'
import type { Device } from '../../settings/devices/schema.ts'
import { PENDING_AGENT_TTL_MS } from '../../settings/enrollment/schema.ts'
import { buildReplicaWarnings } from '../../store/read/replica-staleness.ts'
import type { FieldValue } from '../../tables/core/table.ts'
import { inventoryBriefTable, osTable } from '../../tables/host/inventory.ts'
import { toPendingAgentJson } from '../core/agent-warnings.ts'
import {
  buildExcludedRowWarnings,
  buildIgnoredConfigWarnings,
  MissingRowTracker,
} from '../core/collection-warnings.ts'
import {
  buildUnknownHostWarnings,
  createHostFilter,
  defineQuery,
  renderResultTable,
} from '../core/handler.ts'
import { toHeaders } from '../core/result-columns.ts'
import { readHostsWithoutTimeDaemon, toAgentJson } from '../show/agents.ts'
import { readMainAddresses } from './addresses.ts'
import {
  describeRequest,
  listAcceptanceProblems,
  listClockProblems,
  listCollectionProblems,
  listLivenessProblems,
  listQuotaProblems,
} from './problems.ts'
import { NODES_SCHEMA } from './schema.ts'

const MAX_PLATFORM_CHARS = 100

/** The fields of a node that has never reported. */
const UNREPORTED = {
  role: null,
  model: null,
  os: null,
  labels: {},
  asking: null,
  version: null,
  ntpSync: 'unknown',
  sysUptime: null,
  agentUptime: null,
  lastChanged: null,
}

/** Handles `show node-summary`: the agents, the polled devices, and the hosts that wait for approval. */
export const nodesHandler = defineQuery(
  builtinQueries['node-summary'],
  NODES_SCHEMA,
  async (params, sources, at) => {
    const { store } = sources
    const isPendingOnly = params.args.pending === true
    const isSelected = createHostFilter(params)
    const requests = (await store.asking(isSelected)).filter(({ asked }) => at - asked < PENDING_AGENT_TTL_MS)
    const requesters = new Set(requests.map(({ hostname }) => hostname))
    const matches = (hostname: string) => (isPendingOnly ? requesters.has(hostname) : isSelected(hostname))
    const [agents, health, devices] = await Promise.all([
      store.agents(matches),
      store.health(),
      // The settings have no history.
      params.args.around === true ? [] : sources.devices(),
    ])
    const missing = new MissingRowTracker()
    const reporters = await readReporters(store, agents, health, at, missing.record)
    const byHost = new Map(reporters.map((node) => [node.hostname, node]))
    for (const device of devices)
      if (matches(device.name) && !byHost.has(device.name))
        byHost.set(device.name, describeUnpolledDevice(device, health, at))
    for (const request of requests)
      byHost.set(request.hostname, addRequest(byHost.get(request.hostname), request))
    const nodes = [...byHost.values()].sort((a, b) => naturalCompare(a.hostname, b.hostname))
    const warnings = [
      ...buildReplicaWarnings(health, at, isSelected),
      ...(nodes.length === 0 && !isPendingOnly ? buildUnknownHostWarnings([], params.hostname, health) : []),
      ...buildExcludedRowWarnings(agents),
      ...buildIgnoredConfigWarnings(agents),
      ...missing.warnings,
    ]
    const table = {
      name: NODES_SCHEMA.name,
      count: nodes.length,
      isTruncated: missing.isTruncated,
      headers: toHeaders(NODES_SCHEMA.columns),
      cells: () => nodes.map(formatCells),
      records: () => nodes.map((node) => ({ ...node })),
    }
    return renderResultTable(table, params, warnings, { health, at })
  },
)

function formatCells({ hostname, status, addresses, model, os, labels, problems }: NodeRecord): string[] {
  return [
    ...[hostname, status, addresses.map(({ address }) => address).join(' '), model, os, formatLabels(labels)],
    problems.map(({ title }) => title).join(', '),
  ].map((cell) => cell || '-')
}

const toStatedAddress = (address: string | null | undefined): NodeAddress[] =>
  address ? [{ address, interface: null, use: 'management' }] : []

const joinText = (...values: (FieldValue | undefined)[]): string | null =>
  truncatePrintable(values.filter(Boolean).join(' '), MAX_PLATFORM_CHARS) || null

async function readReporters(
  store: StoreReader,
  agents: readonly AgentRecord[],
  health: StoreHealth,
  at: number,
  onMissing: MissingRowsCallback,
): Promise<NodeRecord[]> {
  if (agents.length === 0) return []
  const hostnames = agents.map(({ hostname }) => hostname)
  const [addressesByHost, inventory, withoutTimeDaemon] = await Promise.all([
    readMainAddresses(store, hostnames, onMissing),
    store.rows([inventoryBriefTable.name, osTable.name], hostnames, onMissing),
    readHostsWithoutTimeDaemon(store, agents, health, at),
  ])
  const [briefs, systems] = inventory.map((rows) => new Map(rows.map(({ hostname, row }) => [hostname, row])))
  return agents.map((agent) => {
    const { hostname } = agent
    const liveness = evaluateLiveness(agent, health, at)
    const { labels, device, version, ntpSync, sysUptime, agentUptime, lastChanged } = toAgentJson(
      agent,
      undefined,
      health,
      at,
    )
    const own = addressesByHost.get(hostname) ?? []
    const polledAt = toStatedAddress(device?.address).filter(
      ({ address }) => !own.some((one) => one.address === address),
    )
    const brief = briefs?.get(hostname)
    const system = systems?.get(hostname)
    return {
      hostname,
      status: liveness.status,
      problems: [
        ...listLivenessProblems(liveness),
        ...listQuotaProblems(agent, at),
        // These come from the last heartbeat.
        ...(liveness.status === 'Fresh' ? listCollectionProblems(agent) : []),
        ...(liveness.status === 'Fresh' ? listClockProblems(agent, withoutTimeDaemon.has(hostname)) : []),
        ...listAcceptanceProblems(agent),
      ],
      role: labels.role ?? null,
      addresses: [...polledAt, ...own],
      model: joinText(brief?.switch),
      os: joinText(system?.name, system?.version) ?? joinText(brief?.os),
      labels,
      asking: null,
      ...(agent.unaccepted && { unaccepted: agent.unaccepted }),
      ...(device && { device }),
      version: device ? null : version || null,
      ...{ ntpSync, sysUptime, agentUptime, lastChanged },
    }
  })
}

function describeUnpolledDevice(
  { name, driver, address }: Device,
  health: StoreHealth,
  at: number,
): NodeRecord {
  const liveness = evaluateDevice(undefined, health, at)
  return {
    hostname: name,
    status: liveness.status,
    problems: listLivenessProblems(liveness),
    addresses: toStatedAddress(address),
    ...UNREPORTED,
    device: { state: liveness.deviceState, driver, address, poller: null, notProvided: [] },
  }
}

function addRequest(node: NodeRecord | undefined, request: PendingAgent): NodeRecord {
  const asking = toPendingAgentJson(request)
  const problem = describeRequest(asking, node !== undefined)
  if (!node) {
    const addresses = toStatedAddress(asking.address)
    return {
      hostname: request.hostname,
      status: 'Pending',
      problems: [problem],
      addresses,
      ...UNREPORTED,
      asking,
    }
  }
  const isBad = ({ level }: typeof problem) => level === 'bad'
  const problems = [...node.problems.filter(isBad), problem, ...node.problems.filter((one) => !isBad(one))]
  return { ...node, problems, asking }
}
