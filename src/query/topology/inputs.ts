import { forEachHost, forEachTransition, type RowTransition } from '../../history/read/change-scan.ts'
import { parseTransition } from '../../history/read/parsed-change.ts'
import { ApiError, apiErrors } from '../../model/messages/errors.ts'
import { type QueryWarning, queryWarnings } from '../../model/messages/query-warnings.ts'
import { findExactIncrease } from '../../model/protocol/counter-increases.ts'
import { computeUtilizationPercent, isSampleStale } from '../../model/protocol/samples.ts'
import type { AlertOverview, StoreHealth } from '../../model/queries/store-reader.ts'
import { evaluateLiveness } from '../../network/state/agent-liveness.ts'
import { isTableCurrent, listUnreadableTables } from '../../network/state/unreadable-tables.ts'
import type { LatestSample } from '../../store/read/latest-samples.ts'
import type { StoredRow } from '../../tables/core/table.ts'
import { getTableTitle } from '../../tables/index.ts'
import { probeTable } from '../../tables/l3/probe.ts'
import { isBondType, linkTable } from '../../tables/link/link.ts'
import { lldpTable } from '../../tables/link/lldp.ts'
import { bgpTable } from '../../tables/routing/bgp.ts'
import { naturalCompare } from '../../text/format/natural-sort.ts'
import { truncatePrintable } from '../../text/format/table.ts'
import type { Labels } from '../../text/net/labels.ts'
import { cablingTopologyCheck } from '../../validation/checks/topology.ts'
import { buildAlertingWarnings } from '../alerts/warnings.ts'
import { buildRetentionWarnings, CHANGE_SCAN_TIMEOUT_MS } from '../changes/history-range-scan.ts'
import { runChecks } from '../checks/run.ts'
import { buildCollectionWarnings, MissingRowTracker } from '../core/collection-warnings.ts'
import { type QueryDataSources, readSelectedHosts } from '../core/handler.ts'
import type { FlatRow, TopologyRows } from './graph.ts'

/** Per host and table, so that one misbehaving host cannot exhaust the memory. */
const MAX_ROWS_PER_HOST = 2048
const MAX_FIELD_CHARS = 255
/** A failed cable is shown for one day, from the history, after LLDP has dropped its neighbor. */
const LOST_NEIGHBOR_MS = 86_400_000
const HOSTS_PER_SAMPLE_READ = 50

const LLDP_FIELDS = ['interface', 'peerHostname', 'peerInterface']
const TABLES = [lldpTable, linkTable, bgpTable, probeTable]
/** Most rows are healthy, and are not worth parsing. */
const WANTED_TEXTS: Readonly<Record<string, RegExp>> = {
  [linkTable.name]: /"(?:down|bond|team)"/,
  [bgpTable.name]: /"failed"/,
  [probeTable.name]: /"(?:lossy|down)"/,
}

/** The network's state at one time. */
export interface TopologyState extends Pick<TopologyRows, 'agents' | 'lldp' | 'down' | 'bgp'> {
  /** By hostname. */
  readonly labels: ReadonlyMap<string, Labels | undefined>
  readonly bonds: readonly FlatRow[]
  /** The current probes that lose packets. */
  readonly lossyProbes: readonly StoredRow[]
  /** True if the ports, sessions and probes were not read. */
  readonly isPartial: boolean
  readonly alerts: AlertOverview
  readonly areAlertsEvaluated: boolean
  readonly health: StoreHealth
  readonly warnings: readonly QueryWarning[]
}

/** @param maxAgentsInFull with more agents, only the LLDP table is read, which has a tenth of the rows */
export async function readTopologyState(
  { store }: QueryDataSources,
  at: number,
  maxAgentsInFull = Number.POSITIVE_INFINITY,
): Promise<TopologyState> {
  const [{ agents, health, hostWarnings }, alerts] = await Promise.all([
    readSelectedHosts(store, { args: {} }, at),
    store.alerts(),
  ])
  const byName = new Map(agents.map((agent) => [agent.hostname, agent]))
  const hostnames = [...byName.keys()].sort(naturalCompare)
  const missing = new MissingRowTracker()
  const rows = new Map(TABLES.map(({ name }) => [name, new Map<string, StoredRow[]>()]))
  const isPartial = agents.length > maxAgentsInFull
  const pages = store.scan(isPartial ? [lldpTable.name] : [...rows.keys()], hostnames, {
    isWantedText: (text, table) => WANTED_TEXTS[table]?.test(text) ?? true,
    onMissing: missing.record,
    ignoresKeys: true,
  })
  for await (const page of pages) {
    const byHost = rows.get(page.table)!
    const all = [...(byHost.get(page.hostname) ?? []), ...page.rows]
    if (all.length > MAX_ROWS_PER_HOST) missing.record(page.hostname, 'no-room')
    byHost.set(page.hostname, all.slice(0, MAX_ROWS_PER_HOST))
  }
  const isCurrent = (hostname: string, table: string) =>
    isTableCurrent(byName.get(hostname)!, getTableTitle(table), health, at)
  const flatten = (table: string, fields: readonly string[]) =>
    [...rows.get(table)!].flatMap(([hostname, stored]) => {
      const current = isCurrent(hostname, table)
      return stored.map((row) => toFlatRow(row, fields, current))
    })
  const links = flatten(linkTable.name, ['interface', 'type', 'state', 'adminState', 'members'])
  const titles = new Set(TABLES.map(({ name }) => getTableTitle(name)))
  const unreadable = listUnreadableTables(agents).filter(({ table }) => titles.has(table))
  const alertingWarnings = buildEvaluationWarnings(alerts, at)
  return {
    labels: new Map(agents.map(({ hostname, labels }) => [hostname, labels])),
    agents: agents.map((agent) => ({
      hostname: agent.hostname,
      status: evaluateLiveness(agent, health, at).status,
    })),
    lldp: flatten(lldpTable.name, LLDP_FIELDS),
    down: links.filter(({ state }) => state === 'down'),
    bonds: links.filter(({ type }) => isBondType(type)),
    bgp: flatten(bgpTable.name, ['peerName', 'peerHostname', 'state', 'reason']),
    lossyProbes: [...rows.get(probeTable.name)!]
      .flatMap(([hostname, stored]) => (isCurrent(hostname, probeTable.name) ? stored : []))
      .filter(({ row }) => row.state === 'lossy' || row.state === 'down'),
    isPartial,
    alerts,
    areAlertsEvaluated: alerts.live !== undefined && alertingWarnings.length === 0,
    health,
    warnings: [
      ...hostWarnings,
      ...buildCollectionWarnings(agents, health, at, titles, unreadable),
      ...missing.warnings,
      ...alertingWarnings,
    ],
  }
}

/** After a failover, the alerts are current before the checks have run. */
function buildEvaluationWarnings(alerts: AlertOverview, at: number): QueryWarning[] {
  const warnings = buildAlertingWarnings(alerts, at)
  const status = alerts.live?.status
  if (!status || warnings.length > 0 || (status.checks.length > 0 && !status.pendingChecks?.length))
    return warnings
  return [queryWarnings.create('alerts-incomplete', { problem: 'not all checks have run yet' })]
}

function toFlatRow(
  { hostname, row, agentTime }: StoredRow,
  fields: readonly string[],
  current = true,
): FlatRow {
  const flat: Record<string, unknown> = { hostname, lastChanged: agentTime / 1000, current }
  for (const field of fields) {
    const value = row[field]
    flat[field] = typeof value === 'string' ? truncatePrintable(value, MAX_FIELD_CHARS) : value
  }
  return flat
}

export interface LostNeighbors {
  /** The LLDP row that each port lost last. */
  readonly rows: readonly FlatRow[]
  readonly warnings: readonly QueryWarning[]
}

export async function readLostNeighbors({ history }: QueryDataSources, at: number): Promise<LostNeighbors> {
  const range = history.openRange({ from: at - LOST_NEIGHBOR_MS, to: at }, at)
  const rows: FlatRow[] = []
  const readHost = (hostname: string) => {
    const byPort = new Map<unknown, FlatRow>()
    forEachTransition(range.file, hostname, [lldpTable.name], range, (transition: RowTransition) => {
      const lost = transition.after === undefined ? parseTransition(transition)?.before : undefined
      if (lost && (byPort.size < MAX_ROWS_PER_HOST || byPort.has(lost.row.interface)))
        byPort.set(lost.row.interface, toFlatRow(lost, LLDP_FIELDS))
    })
    rows.push(...byPort.values())
  }
  const deadline = performance.now() + CHANGE_SCAN_TIMEOUT_MS
  if (!(await forEachHost(range.hosts.toSorted(naturalCompare), deadline, readHost)))
    throw new ApiError(apiErrors.create('many-changes'))
  // No link was lost before the history began.
  const gaps = range.warnings.filter(({ code }) => code !== 'past-begins')
  return { rows, warnings: [...gaps, ...buildRetentionWarnings(range, [lldpTable], () => true)] }
}

/** Returns the failures of `check topology`. Unlike its alert conditions, they name the expected port. */
export async function readBlueprintFailures(sources: QueryDataSources, at: number): Promise<FlatRow[]> {
  const check = await cablingTopologyCheck.prepare!(sources)
  if (check.missingInput) return []
  const { results } = await runChecks([check], { args: {} }, sources, at)
  return results[0]!.failed.map(({ hostname, about, reason, since }) => ({
    ...about,
    hostname,
    reason: truncatePrintable(reason, MAX_FIELD_CHARS),
    ...(since !== undefined && { lastChanged: since / 1000 }),
  }))
}

/** The rates of a port between its last two samples. */
export interface PortCounterRates {
  /** In the busier direction. */
  readonly bitsPerSecond: number
  readonly utilization: number | null
  /** In both directions. */
  readonly packetsPerSecond: number
  readonly errorsPerSecond: number
  readonly dropsPerSecond: number
}

/** By hostname and port. Hosts without a current sample are absent. */
export type Traffic = ReadonlyMap<string, ReadonlyMap<string, PortCounterRates>>

export async function readTraffic(
  { samples }: QueryDataSources,
  hostnames: readonly string[],
  at: number,
  isPast: boolean,
): Promise<Traffic> {
  const traffic = new Map<string, ReadonlyMap<string, PortCounterRates>>()
  const add = (byHost: ReadonlyMap<string, LatestSample<'interfaces'>>) => {
    for (const [hostname, sample] of byHost)
      if (!isSampleStale('interfaces', sample.time, at)) traffic.set(hostname, toCounterRates(sample))
  }
  if (isPast) add(await samples.readInterfacesAt(at, hostnames))
  else
    for (let i = 0; i < hostnames.length; i += HOSTS_PER_SAMPLE_READ)
      add(await samples.readLatest('interfaces', hostnames.slice(i, i + HOSTS_PER_SAMPLE_READ)))
  return traffic
}

function toCounterRates({ time, data, previous }: LatestSample<'interfaces'>): Map<string, PortCounterRates> {
  const ports = new Map<string, PortCounterRates>()
  for (const [name, counters] of data) {
    const increase = findExactIncrease(previous?.data.get(name), counters)
    if (!previous || !increase || ports.size === MAX_ROWS_PER_HOST) continue
    const seconds = (time - previous.time) / 1000
    const bytesPerSecond = Math.max(increase.rx_bytes, increase.tx_bytes) / seconds
    const percent = computeUtilizationPercent(bytesPerSecond, counters.speed_mbps)
    ports.set(truncatePrintable(name, MAX_FIELD_CHARS), {
      bitsPerSecond: Number((8 * bytesPerSecond).toPrecision(3)),
      utilization: percent === undefined ? null : Math.round(percent * 10) / 10,
      packetsPerSecond: (increase.rx_packets + increase.tx_packets) / seconds,
      errorsPerSecond: (increase.rx_errs + increase.tx_errs) / seconds,
      dropsPerSecond: (increase.rx_drop + increase.tx_drop) / seconds,
    })
  }
  return ports
}
