import type { StoreReader } from '../../model/queries/store-reader.ts'
import type { Table } from '../../tables/core/table.ts'
import { routeTable } from '../../tables/l3/route.ts'
import type { CheckSnapshot } from '../checks/engine/snapshot.ts'
import { createRouteFilter } from './route-lookup.ts'
import { NetworkSnapshot, PER_NODE_TABLES, type SnapshotLoadState } from './snapshot.ts'
import { MAX_TRACE_CPU_MS, MAX_TRACE_WALL_MS, readThreadCpuMs } from './trace.ts'

/** The data that a pass asked for but that was not loaded. */
interface Missing {
  readonly nodes: Set<string>
  /** Tables to load for all nodes. */
  readonly tables: Set<Table>
  /** Nodes whose routes are needed, and the addresses to load routes for. */
  readonly routers: Set<string>
  readonly ips: Set<string>
}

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
      const missing: Missing = { nodes: new Set(), tables: new Set(), routers: new Set(), ips: new Set() }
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
      hasTables: (...tables) => {
        const unloaded = tables.filter((table) => !this.fullTables.has(table))
        for (const table of unloaded) missing.tables.add(table)
        return unloaded.length === 0
      },
    }
  }

  private async load({ nodes, tables, routers, ips }: Missing): Promise<void> {
    this.ips = new Set([...this.ips, ...ips])
    const loadMore = async (list: readonly Table[], hosts: string[], isWanted?: (key: string) => boolean) => {
      this.snapshot = await this.snapshot.loadMore(list, hosts, this.store, isWanted)
    }
    if (nodes.size > 0) await loadMore(PER_NODE_TABLES, [...nodes])
    if (routers.size > 0) await loadMore([routeTable], [...routers], createRouteFilter(this.ips))
    if (tables.size > 0) await loadMore([...tables], [...this.snapshot.hostnames])
    for (const hostname of nodes) this.nodes.add(hostname)
    for (const hostname of routers) this.routes.set(hostname, this.ips)
    for (const table of tables) this.fullTables.add(table)
  }
}
