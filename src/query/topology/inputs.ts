import { naturalCompare } from '../../base/text/format/natural-sort.ts'
import { truncatePrintable } from '../../base/text/format/table.ts'
import { normalizeHostname } from '../../base/text/net/hostname.ts'
import type { Labels } from '../../base/text/net/labels.ts'
import { cablingTopologyCheck } from '../../checks/topology.ts'
import { forEachHost, forEachTransition, type RowTransition } from '../../history/read/change-scan.ts'
import { parseTransition } from '../../history/read/parsed-change.ts'
import { CableGraph } from '../../network/cabling/cable-graph.ts'
import { NeighborMemory } from '../../network/cabling/neighbor-memory.ts'
import type { PortRef } from '../../network/cabling/ports.ts'
import { isAnsweredProbe } from '../../network/loss/probe-pairs.ts'
import { NetworkModel } from '../../network/state/network-model.ts'
import { listUnreadableTables } from '../../network/state/unreadable-tables.ts'
import { ApiError, apiErrors } from '../../protocol/messages/errors.ts'
import { type QueryWarning, queryWarnings } from '../../protocol/messages/query-warnings.ts'
import type { AlertOverview, StoreHealth } from '../../protocol/read-model.ts'
import { findInterfaceIncrease } from '../../protocol/stats/misread-counters.ts'
import { computeUtilizationPercent, isSampleStale } from '../../protocol/stats/samples.ts'
import type { LatestSample } from '../../store/read/latest-samples.ts'
import type { Row, StoredRow, Table } from '../../tables/core/table.ts'
import { getTableTitle } from '../../tables/index.ts'
import { probeTable } from '../../tables/l3/probe.ts'
import { isBondType, linkTable } from '../../tables/link/link.ts'
import { lldpTable } from '../../tables/link/lldp.ts'
import { bgpTable } from '../../tables/routing/bgp.ts'
import { buildAlertingWarnings } from '../alerts/warnings.ts'
import { buildRetentionWarnings, CHANGE_SCAN_TIMEOUT_MS } from '../changes/history-range-scan.ts'
import { runChecks } from '../checks/run.ts'
import { buildCollectionWarnings, MissingRowTracker } from '../core/collection-warnings.ts'
import { type QueryDataSources, readSelectedHosts } from '../core/handler.ts'
import type { FlatRow, ReportedCable, TopologyRows } from './graph.ts'

/** Per host and table, so that one misbehaving host cannot exhaust the memory. */
const MAX_ROWS_PER_HOST = 2048
const MAX_FIELD_CHARS = 255
/** A failed cable is shown for one day, from the history, after LLDP has dropped its neighbor. */
const LOST_NEIGHBOR_MS = 86_400_000
const HOSTS_PER_SAMPLE_READ = 50

const LLDP_FIELDS = ['interface', 'peerHostname', 'peerInterface']
const TABLES = [lldpTable, linkTable, bgpTable, probeTable]

/** The network's state at one time. */
export interface TopologyState extends Omit<TopologyRows, 'cables'> {
  /** By hostname. */
  readonly labels: ReadonlyMap<string, Labels | undefined>
  readonly bonds: readonly FlatRow[]
  /** The current probes that have had a reply. */
  readonly probes: readonly StoredRow[]
  readonly neighbors: NeighborMemory
  /** Includes the cables that were lost within the last day, as far as `neighbors` knows them by now. */
  listCables(): ReportedCable[]
  /** True if the ports, sessions, probes and blueprint were not read. */
  readonly isPartial: boolean
  readonly alerts: AlertOverview
  readonly areAlertsEvaluated: boolean
  readonly health: StoreHealth
  readonly warnings: readonly QueryWarning[]
}

/** @param maxAgentsInFull with more agents, a new model reads only LLDP, which is a tenth of the rows */
export async function readTopologyState(
  sources: QueryDataSources,
  at: number,
  maxAgentsInFull = Number.POSITIVE_INFINITY,
): Promise<TopologyState> {
  const { store } = sources
  const [{ agents, health, hostWarnings }, alerts] = await Promise.all([
    readSelectedHosts(store, { args: {} }, at),
    store.alerts(),
  ])
  const model = (await sources.model?.()) ?? new NetworkModel()
  const isPartial = agents.length > maxAgentsInFull && !model.holds(linkTable)
  const missing = new MissingRowTracker()
  const tables = isPartial ? [lldpTable] : TABLES
  const snapshot = await model.takeSnapshot(store, tables, { agents, health, at }, (hostname) =>
    missing.record(hostname, 'no-row'),
  )
  const hostnames = snapshot.hostnames.toSorted(naturalCompare)
  const select = (table: Table, isWanted: (row: Row) => boolean) =>
    hostnames.flatMap((hostname) => {
      const rows = snapshot.getLastKnownRows(table, hostname).filter(({ row }) => isWanted(row))
      if (rows.length > MAX_ROWS_PER_HOST || snapshot.identifyHeldRows(table, hostname) === 'oversized')
        missing.record(hostname, 'no-room')
      return rows.slice(0, MAX_ROWS_PER_HOST)
    })
  const isCurrent = (table: Table, { hostname }: StoredRow) => !!snapshot.identifyRows(table, hostname)
  const flatten = (table: Table, fields: readonly string[], isWanted: (row: Row) => boolean) =>
    select(table, isWanted).map((stored) => toFlatRow(stored, fields, isCurrent(table, stored)))
  const cables = new CableGraph(snapshot)
  const neighbors = NeighborMemory.of(snapshot)
  const heard = Map.groupBy(
    select(lldpTable, () => true),
    ({ hostname }) => hostname,
  )
  const listOwnCables = (hostname: string) => {
    const lost = [...neighbors.getNeighbors(hostname)].flatMap(([port, { lostAt }]) =>
      lostAt !== undefined && at - lostAt <= LOST_NEIGHBOR_MS ? port : [],
    )
    const names = new Set([...(heard.get(hostname) ?? []).map(({ row }) => String(row.interface)), ...lost])
    return [...names].flatMap((name) => {
      const port = { hostname, interface: name }
      const peers = cables.listNeighbors(port, neighbors).filter(({ isOneWay }) => !isOneWay)
      return peers.map((peer) => ({ ends: [toEnd(port), toEnd(peer)] as const, evidence: peer.evidence }))
    })
  }
  const titles = new Set(TABLES.map(({ name }) => getTableTitle(name)))
  const unreadable = listUnreadableTables(agents).filter(({ table }) => titles.has(table))
  const alertingWarnings = buildEvaluationWarnings(alerts, at)
  return {
    labels: new Map(agents.map(({ hostname, labels }) => [hostname, labels])),
    agents: agents.map(({ hostname }) => ({
      hostname,
      status: snapshot.getLiveness(hostname)!.status,
      deviceState: snapshot.getLiveness(hostname)!.deviceState,
    })),
    listCables: () => hostnames.flatMap((hostname) => listOwnCables(hostname).slice(0, MAX_ROWS_PER_HOST)),
    resolveHost: (name) => snapshot.resolveHost(name) ?? normalizeHostname(name),
    down: flatten(linkTable, ['interface', 'adminState'], ({ state }) => state === 'down'),
    bonds: flatten(linkTable, ['interface', 'members'], ({ type }) => isBondType(type)),
    bgp: flatten(
      bgpTable,
      ['peerName', 'peerHostname', 'state', 'reason'],
      ({ state }) => state === 'failed',
    ),
    probes: select(probeTable, isAnsweredProbe).filter((stored) => isCurrent(probeTable, stored)),
    neighbors,
    misplaced: isPartial ? [] : await readBlueprintFailures({ ...sources, model: async () => model }, at),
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

const toEnd = (port: PortRef) => ({
  hostname: truncatePrintable(normalizeHostname(port.hostname), MAX_FIELD_CHARS),
  port: truncatePrintable(port.interface, MAX_FIELD_CHARS),
})

function toFlatRow(
  { hostname, row, agentTime }: StoredRow,
  fields: readonly string[],
  current: boolean,
): FlatRow {
  const flat: Record<string, unknown> = { hostname, lastChanged: agentTime / 1000, current }
  for (const field of fields) {
    const value = row[field]
    flat[field] = typeof value === 'string' ? truncatePrintable(value, MAX_FIELD_CHARS) : value
  }
  return flat
}

/** Tells the memory of the losses that its model has not seen. @returns the warnings about the history */
export async function recallLostNeighbors(
  { history }: QueryDataSources,
  neighbors: NeighborMemory,
  at: number,
): Promise<QueryWarning[]> {
  const range = history.openRange({ from: at - LOST_NEIGHBOR_MS, to: at }, at)
  const readHost = (hostname: string) =>
    forEachTransition(range.file, hostname, [lldpTable.name], range, (transition: RowTransition) => {
      const change = transition.after === undefined ? parseTransition(transition) : undefined
      if (!change?.before) return
      const [port, peerHostname, peerInterface] = LLDP_FIELDS.map((field) =>
        String(change.before!.row[field]),
      )
      neighbors.recall(hostname, port!, {
        peerHostname: peerHostname!,
        peerInterface: peerInterface!,
        lostAt: change.changed,
      })
    })
  const deadline = performance.now() + CHANGE_SCAN_TIMEOUT_MS
  if (!(await forEachHost(range.hosts.toSorted(naturalCompare), deadline, readHost)))
    throw new ApiError(apiErrors.create('many-changes'))
  // No link was lost before the history began.
  const gaps = range.warnings.filter(({ code }) => code !== 'past-begins')
  return [...gaps, ...buildRetentionWarnings(range, [lldpTable], () => true)]
}

/** Returns the failures of `check topology`. Unlike its alert conditions, they name the expected port. */
async function readBlueprintFailures(sources: QueryDataSources, at: number): Promise<FlatRow[]> {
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
    const increase = findInterfaceIncrease({ time, data }, previous, name)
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
