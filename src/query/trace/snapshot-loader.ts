import type { StoreReader } from '../../model/queries/store-reader.ts'
import { PER_NODE_TABLES } from '../../network/forwarding/network-tables.ts'
import { NetworkSnapshot } from '../../network/forwarding/snapshot.ts'
import type { SnapshotLoadState } from '../../network/state/load-state.ts'
import { createRouteFilter } from '../../network/state/route-filter.ts'
import type { CheckSnapshot } from '../../network/state/snapshot.ts'
import type { StoredRow, Table } from '../../tables/core/table.ts'
import { toListItems } from '../../tables/core/table.ts'
import { macTable } from '../../tables/l2/mac.ts'
import { neighborTable } from '../../tables/l3/neighbor.ts'
import { parseNexthop, routeTable } from '../../tables/l3/route.ts'
import { MAX_TRACE_CPU_MS, MAX_TRACE_WALL_MS, readThreadCpuMs } from './trace.ts'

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
}

/** A search on all nodes for the rows in which a field has a value. */
interface Search {
  readonly table: Table
  readonly field: string
  readonly value: string
}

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
  private readonly store: StoreReader
  private snapshot: CheckSnapshot
  private readonly nodes = new Set<string>()
  private readonly fullTables = new Set<Table>()
  /** All destination addresses so far, and per node the addresses whose routes are loaded. */
  private ips: ReadonlySet<string> = new Set()
  private readonly routes = new Map<string, ReadonlySet<string>>()
  /** All destination MAC addresses so far, and per node those whose FDB entries are loaded. */
  private macs: ReadonlySet<string> = new Set()
  private readonly fdbEntries = new Map<string, ReadonlySet<string>>()
  private readonly searchResults = new Map<string, StoredRow[]>()

  /** @param snapshot needs only the agents, no tables */
  constructor(snapshot: CheckSnapshot, store: StoreReader) {
    this.snapshot = snapshot
    this.store = store
  }

  /**
   * Repeats `walk` until nothing is missing or a time limit is reached: a host can report paths to ever more
   * nodes. Reading the store does not count toward the CPU limit.
   */
  async run<T>(walk: (network: NetworkSnapshot) => Promise<T>): Promise<T> {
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
      }
      const result = await walk(new NetworkSnapshot(this.snapshot, this.trackMissing(missing)))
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
        const rows = this.searchResults.get(toSearchKey(search))
        if (!rows) missing.searches.set(toSearchKey(search), search)
        return rows
      },
      hasTables: (...tables) => {
        const unloaded = tables.filter((table) => !this.fullTables.has(table))
        for (const table of unloaded) missing.tables.add(table)
        return unloaded.length === 0
      },
    }
  }

  private async load({ nodes, tables, routers, ips, bridges, macs, searches }: Missing): Promise<void> {
    this.ips = new Set([...this.ips, ...ips])
    this.macs = new Set([...this.macs, ...macs])
    // A frame keeps its destination across a tunnel, so a new node gets its FDB entries in the same pass.
    const fdbHosts = this.macs.size > 0 ? [...new Set([...bridges, ...nodes])] : []
    await this.loadMore(PER_NODE_TABLES, [...nodes])
    await this.loadMore([routeTable], [...routers], createRouteFilter(this.ips))
    await this.loadMore([neighborTable], [...routers], createKeyFilter(this.listNextHopIps(routers)))
    await this.loadMore([macTable], fdbHosts, createKeyFilter(this.macs))
    await this.loadMore([...tables], this.snapshot.hostnames)
    for (const group of Map.groupBy(
      searches.values(),
      ({ table, field }) => `${table.name} ${field}`,
    ).values())
      await this.search(group)
    for (const hostname of nodes) this.nodes.add(hostname)
    for (const hostname of routers) this.routes.set(hostname, this.ips)
    for (const hostname of fdbHosts) this.fdbEntries.set(hostname, this.macs)
    for (const table of tables) this.fullTables.add(table)
  }

  private async loadMore(
    tables: readonly Table[],
    hostnames: readonly string[],
    isWanted?: (key: string) => boolean,
  ): Promise<void> {
    if (tables.length > 0 && hostnames.length > 0)
      this.snapshot = await this.snapshot.loadMore(tables, hostnames, this.store, { isWanted })
  }

  /** Lists the gateways of the loaded routes, and the destinations, which may be directly connected. */
  private listNextHopIps(routers: Iterable<string>): Set<string> {
    const ips = new Set(this.ips)
    for (const hostname of routers)
      for (const { row } of this.snapshot.rows(routeTable, hostname) ?? [])
        for (const text of toListItems(row.nexthops)) ips.add(parseNexthop(text)?.gateway ?? '')
    return ips
  }

  /** Runs searches on the same table and field in one scan. */
  private async search(searches: readonly Search[]): Promise<void> {
    const [{ table, field }] = searches as [Search]
    const values = new Set(searches.map(({ value }) => value))
    const found = await this.snapshot.loadMore([table], this.snapshot.hostnames, this.store, {
      isWanted: table.keys[0] === field ? createKeyFilter(values) : undefined,
      matches: ({ row }) => values.has(row[field] as string),
    })
    const byValue = Map.groupBy(found.allRows(table), ({ row }) => row[field])
    for (const search of searches)
      this.searchResults.set(toSearchKey(search), byValue.get(search.value) ?? [])
  }
}
