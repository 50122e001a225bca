import { readThreadCpuMs } from '../../base/platform/thread-cpu.ts'
import type { ParsedChange } from '../../history/read/parsed-change.ts'
import { addBaseline } from '../../network/expectations/baseline.ts'
import { ForwardingView } from '../../network/forwarding/forwarding-view.ts'
import { PER_NODE_TABLES } from '../../network/forwarding/network-tables.ts'
import { findRecursiveGateway, MAX_RECURSION_DEPTH } from '../../network/forwarding/polled-routes.ts'
import type { SnapshotLoadState } from '../../network/state/load-state.ts'
import type { NetworkState } from '../../network/state/network-state.ts'
import { POLLED_LINK_TABLES } from '../../network/state/polled-tables.ts'
import { createRouteFilter } from '../../network/state/route-filter.ts'
import type { BaselineRows } from '../../protocol/checks/baseline.ts'
import type { AgentRecord, StoreReader } from '../../protocol/read-model.ts'
import type { StoredRow, Table } from '../../tables/core/table.ts'
import { formatRowKey, toListItems } from '../../tables/core/table.ts'
import { macTable } from '../../tables/l2/mac.ts'
import { addressTable } from '../../tables/l3/address.ts'
import { kubeServiceTable } from '../../tables/l3/kube-service.ts'
import { neighborTable } from '../../tables/l3/neighbor.ts'
import { parseNexthop, routeTable } from '../../tables/l3/route.ts'
import { MAX_TRACE_CPU_MS, MAX_TRACE_WALL_MS } from './trace.ts'

/** The data that a pass asked for but that was not loaded. */
interface Missing {
  readonly nodes: Set<string>
  /** Tables to load for all nodes. */
  readonly tables: Set<Table>
  /** Nodes whose routes are needed, and the addresses to load routes for. */
  readonly routers: Set<string>
  readonly ips: Set<string>
  /** Nodes whose FDB entries are needed, and their MAC addresses. */
  readonly bridges: Set<string>
  readonly macs: Set<string>
  /** Keyed by `toSearchKey`. */
  readonly searches: Map<string, Search>
  readonly others: Set<'baseline'>
}

/** A search on all nodes for the rows in which a field has a value. */
interface Search {
  readonly table: Table
  readonly field: string
  readonly value: string
}

/** Rows that a loader has read. They replace those of the same tables and hosts, unless they are a search. */
export interface LoadedRows {
  readonly tables: readonly Table[]
  /** Undefined for all hosts. */
  readonly hostnames: readonly string[] | undefined
  readonly isWanted?: ((key: string) => boolean) | undefined
  /** Set for a search. */
  readonly matches?: (stored: StoredRow) => boolean
}

/** A change to loaded rows, or to the result of a search. */
export interface LoadedChange extends ParsedChange {
  readonly key: string
  readonly isSearched: boolean
}

const listGateways = ({ row }: StoredRow) =>
  toListItems(row.nexthops).map((text) => parseNexthop(text)?.gateway ?? findRecursiveGateway(text) ?? '')

const toSearchKey = ({ table, field, value }: Search) => `${table.name} ${field} ${value}`

/** Selects the rows whose first key field has one of the values. */
const createKeyFilter = (values: ReadonlySet<string>) => (key: string) =>
  values.has(key.slice(0, key.indexOf(' ')))

/**
 * Loads only the part of the network that a trace touches. The nodes are not known in advance, and all routes
 * of 1,000 nodes do not fit in memory. So it traces, loads what was missing, and repeats: one pass per hop of
 * the longest path, which is still faster than loading everything.
 */
export class SnapshotLoader {
  private store: StoreReader
  private snapshot: NetworkState
  private readonly nodes = new Set<string>()
  private readonly fullTables = new Set<Table>()
  /** All destination addresses so far, and per node the addresses whose routes are loaded. */
  private ips: ReadonlySet<string> = new Set()
  private readonly routes = new Map<string, ReadonlySet<string>>()
  /** All destination MAC addresses so far, and per node those whose FDB entries are loaded. */
  private macs: ReadonlySet<string> = new Set()
  private readonly fdbEntries = new Map<string, ReadonlySet<string>>()
  private readonly searchResults = new Map<string, Search & { rows: StoredRow[] }>()
  /** Per node, the addresses whose neighbor entries are loaded. */
  private readonly neighbors = new Map<string, ReadonlySet<string>>()
  private baseline: BaselineRows | undefined
  private readonly onLoad: ((rows: LoadedRows) => void) | undefined

  /** @param snapshot needs only the agents, no tables */
  constructor(snapshot: NetworkState, store: StoreReader, onLoad?: (rows: LoadedRows) => void) {
    this.snapshot = snapshot
    this.store = store
    this.onLoad = onLoad
  }

  /**
   * Moves to a later time without loading everything again.
   * @param store the state at that time
   * @param changes all changes since to the rows that `onLoad` was told of, oldest first
   * @param agents undefined if they are the same
   */
  advance(store: StoreReader, changes: readonly LoadedChange[], agents?: readonly AgentRecord[]): void {
    this.store = store
    if (agents) this.snapshot = this.snapshot.withAgents(agents)
    this.snapshot = this.snapshot.apply(changes.filter(({ isSearched }) => !isSearched))
    for (const change of changes) {
      const { table, hostname, after, isSearched } = change
      if (isSearched) this.updateSearches(change)
      const gateways = table === routeTable && after ? listGateways(after) : []
      if (gateways.some((ip) => !this.neighbors.get(hostname)?.has(ip))) this.routes.delete(hostname)
    }
  }

  private updateSearches({ table, hostname, key, after }: LoadedChange): void {
    for (const search of this.searchResults.values().filter((one) => one.table === table)) {
      search.rows = search.rows.filter(
        (old) => old.hostname !== hostname || formatRowKey(table, old.row) !== key,
      )
      if (after?.row[search.field] === search.value) search.rows.push(after)
    }
  }

  /**
   * Repeats `walk` until nothing is missing or a time limit is reached: a host can report paths to ever more
   * nodes. Reading the store does not count toward the CPU limit.
   */
  async run<T>(
    walk: (network: ForwardingView) => Promise<T>,
    createNetwork = (snapshot: NetworkState, state: SnapshotLoadState) => new ForwardingView(snapshot, state),
  ): Promise<T> {
    const startedMs = performance.now()
    for (let cpuMs = 0; ; ) {
      const cpuStartMs = readThreadCpuMs()
      const missing: Missing = {
        nodes: new Set(),
        tables: new Set(),
        routers: new Set(),
        ips: new Set(),
        bridges: new Set(),
        macs: new Set(),
        searches: new Map(),
        others: new Set(),
      }
      if (this.baseline) this.snapshot = addBaseline(this.snapshot, this.baseline)
      const result = await walk(createNetwork(this.snapshot, this.trackMissing(missing)))
      cpuMs += readThreadCpuMs() - cpuStartMs
      const isComplete = Object.values(missing).every(({ size }) => size === 0)
      if (isComplete || cpuMs > MAX_TRACE_CPU_MS || performance.now() - startedMs > MAX_TRACE_WALL_MS)
        return result
      await this.load(missing)
    }
  }

  private trackMissing(missing: Missing): SnapshotLoadState {
    return {
      hasNode: (hostname) => {
        const isLoaded = this.nodes.has(hostname)
        if (!isLoaded) missing.nodes.add(hostname)
        return isLoaded
      },
      hasRoutes: (hostname, ip) => {
        const isLoaded = this.routes.get(hostname)?.has(ip) === true
        if (!isLoaded) missing.routers.add(hostname)
        if (!isLoaded) missing.ips.add(ip)
        return isLoaded
      },
      hasFdbEntries: (hostname, mac) => {
        const isLoaded = this.fdbEntries.get(hostname)?.has(mac) === true
        if (!isLoaded) missing.bridges.add(hostname)
        if (!isLoaded) missing.macs.add(mac)
        return isLoaded
      },
      searchRows: (table, field, value) => {
        const search = { table, field, value }
        const rows = this.searchResults.get(toSearchKey(search))?.rows
        if (!rows) missing.searches.set(toSearchKey(search), search)
        return rows?.filter(({ hostname }) => this.snapshot.identifyRows(table, hostname))
      },
      hasBaseline: () => {
        if (!this.baseline) missing.others.add('baseline')
        return this.baseline !== undefined
      },
      hasTables: (...tables) => {
        const unloaded = tables.filter((table) => !this.fullTables.has(table))
        for (const table of unloaded) missing.tables.add(table)
        return unloaded.length === 0
      },
    }
  }

  private async load({
    nodes,
    tables,
    routers,
    ips,
    bridges,
    macs,
    searches,
    others,
  }: Missing): Promise<void> {
    // The history may have pruned it. Without it, a path to an idle host stays incomplete.
    if (others.has('baseline')) this.baseline = await this.store.baseline().catch(() => new Map())
    this.ips = new Set([...this.ips, ...ips])
    this.macs = new Set([...this.macs, ...macs])
    // A frame keeps its destination across a tunnel, so a new node gets its FDB entries in the same pass.
    const fdbHosts = this.macs.size > 0 ? [...new Set([...bridges, ...nodes])] : []
    // A new node usually routes the packet, and asking for its routes would take another pass.
    if (this.ips.size > 0) for (const hostname of nodes) routers.add(hostname)
    await this.loadMore([...PER_NODE_TABLES, kubeServiceTable], [...nodes])
    const isPolled = (hostname: string) => this.snapshot.isPolled(hostname)
    await this.loadMore(POLLED_LINK_TABLES, [...nodes].filter(isPolled))
    await this.loadMore(
      [routeTable],
      [...routers].filter((name) => !isPolled(name)),
      createRouteFilter(this.ips),
    )
    await this.loadPolledRoutes([...routers].filter(isPolled))
    const nextHopIps = this.listNextHopIps(routers)
    await this.loadMore([neighborTable], [...routers], createKeyFilter(nextHopIps))
    await this.loadMore([macTable], fdbHosts, createKeyFilter(this.macs))
    await this.loadMore([...tables], undefined)
    for (const group of Map.groupBy(
      searches.values(),
      ({ table, field }) => `${table.name} ${field}`,
    ).values())
      await this.search(group)
    for (const hostname of nodes) this.nodes.add(hostname)
    for (const hostname of routers) this.routes.set(hostname, this.ips)
    for (const hostname of routers) this.neighbors.set(hostname, nextHopIps)
    for (const hostname of fdbHosts) this.fdbEntries.set(hostname, this.macs)
    for (const table of tables) this.fullTables.add(table)
  }

  private async loadMore(
    tables: readonly Table[],
    hostnames: readonly string[] | undefined,
    isWanted?: (key: string) => boolean,
  ): Promise<void> {
    if (tables.length === 0 || hostnames?.length === 0) return
    const hosts = hostnames ?? this.snapshot.hostnames
    this.snapshot = await this.snapshot.loadMore(tables, hosts, this.store, { isWanted })
    this.onLoad?.({ tables, hostnames, isWanted })
  }

  /** Adds the routes to recursive gateways, and to a device's own addresses, which show its IP versions. */
  private async loadPolledRoutes(devices: readonly string[]): Promise<void> {
    const readRows = (table: Table) => devices.flatMap((name) => this.snapshot.getLastKnownRows(table, name))
    const ips = new Set([
      ...this.ips,
      ...readRows(addressTable).map(({ row }) => String(row.address).split('/')[0]!),
    ])
    for (let depth = 0, loaded = -1; depth <= MAX_RECURSION_DEPTH && ips.size > loaded; depth++) {
      loaded = ips.size
      await this.loadMore([routeTable], devices, createRouteFilter(ips))
      for (const { row } of readRows(routeTable))
        for (const ip of toListItems(row.nexthops).flatMap((text) => findRecursiveGateway(text) ?? []))
          ips.add(ip)
    }
  }

  /** Lists the gateways of the loaded routes, and the destinations, which may be directly connected. */
  private listNextHopIps(routers: Iterable<string>): Set<string> {
    const ips = new Set(this.ips)
    for (const hostname of routers) {
      const gateways = this.snapshot.getLastKnownRows(routeTable, hostname).flatMap(listGateways)
      // A route that flaps between two gateways must not cause a load each time.
      for (const ip of [...gateways, ...(this.neighbors.get(hostname) ?? [])]) ips.add(ip)
    }
    return ips
  }

  /** Runs searches on the same table and field in one scan. */
  private async search(searches: readonly Search[]): Promise<void> {
    const [{ table, field }] = searches as [Search]
    const values = new Set(searches.map(({ value }) => value))
    const selection = {
      isWanted: table.keys[0] === field ? createKeyFilter(values) : undefined,
      matches: ({ row }: StoredRow) => values.has(row[field] as string),
    }
    const found = await this.snapshot.loadMore([table], this.snapshot.hostnames, this.store, selection)
    this.onLoad?.({ tables: [table], hostnames: undefined, ...selection })
    const rows = found.hostnames.flatMap((hostname) => found.getLastKnownRows(table, hostname))
    const byValue = Map.groupBy(rows, ({ row }) => row[field])
    for (const search of searches)
      this.searchResults.set(toSearchKey(search), { ...search, rows: byValue.get(search.value) ?? [] })
  }
}
