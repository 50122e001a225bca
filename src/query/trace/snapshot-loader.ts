import type { StoreReader } from '../../model/queries/store-reader.ts'
import type { Table } from '../../tables/core/table.ts'
import { routeTable } from '../../tables/l3/route.ts'
import type { Evidence } from '../checks/engine/snapshot.ts'
import { LONGEST_MS, MOST_MS, workedMs } from './budget.ts'
import { leadingTo } from './route-lookup.ts'
import { Network, type Reading, TABLES } from './snapshot.ts'

/** What was missing on the ways. */
interface Missing {
  readonly nodes: Set<string>
  /** Tables of all nodes. */
  readonly tables: Set<Table>
  /** Nodes of whose routes some are wanted, and where packets are sent from there. */
  readonly routers: Set<string>
  readonly ips: Set<string>
}

/**
 * The network as far as a trace leads: nobody knows before by which nodes that is, and all routes of 1,000
 * nodes are more than there is room for. So it is traced, what was missing on the way is read, and it is
 * traced again. That is once for each node on the longest way, and takes less than to read them all.
 */
export class Gathering {
  private readonly store: StoreReader
  private evidence: Evidence
  private readonly nodes = new Set<string>()
  private readonly whole = new Set<Table>()
  /** All addresses to which packets were sent, and those to which the routes of a node are there. */
  private ips: ReadonlySet<string> = new Set()
  private readonly routes = new Map<string, ReadonlySet<string>>()

  /** @param evidence the agents; no table has to be there */
  constructor(evidence: Evidence, store: StoreReader) {
    this.evidence = evidence
    this.store = store
  }

  /**
   * Resolves to what `walk` finds in a network in which nothing was missing, or once that took too much: any
   * host may tell of ways to ever more others. What it takes to read the store does not count.
   */
  async through<Found>(walk: (network: Network) => Promise<Found>): Promise<Found> {
    const first = performance.now()
    for (let traced = 0; ; ) {
      const begun = workedMs()
      const missing: Missing = { nodes: new Set(), tables: new Set(), routers: new Set(), ips: new Set() }
      const found = await walk(new Network(this.evidence, this.reading(missing)))
      traced += workedMs() - begun
      const isWhole = Object.values(missing).every(({ size }) => size === 0)
      if (isWhole || traced > MOST_MS || performance.now() - first > LONGEST_MS) return found
      await this.read(missing)
    }
  }

  /** What is there; what is asked for and is not, is missing from then on. */
  private reading(missing: Missing): Reading {
    return {
      has: (hostname) => {
        const isThere = this.nodes.has(hostname)
        if (!isThere) missing.nodes.add(hostname)
        return isThere
      },
      hasRoutes: (hostname, ip) => {
        const isThere = this.routes.get(hostname)?.has(ip) === true
        if (!isThere) missing.routers.add(hostname)
        if (!isThere) missing.ips.add(ip)
        return isThere
      },
      hasAll: (...tables) => {
        const others = tables.filter((table) => !this.whole.has(table))
        for (const table of others) missing.tables.add(table)
        return others.length === 0
      },
    }
  }

  private async read({ nodes, tables, routers, ips }: Missing): Promise<void> {
    this.ips = new Set([...this.ips, ...ips])
    if (nodes.size > 0) this.evidence = await this.evidence.and(TABLES, [...nodes], this.store)
    if (routers.size > 0)
      this.evidence = await this.evidence.and([routeTable], [...routers], this.store, leadingTo(this.ips))
    if (tables.size > 0)
      this.evidence = await this.evidence.and([...tables], this.evidence.hostnames, this.store)
    for (const hostname of nodes) this.nodes.add(hostname)
    for (const hostname of routers) this.routes.set(hostname, this.ips)
    for (const table of tables) this.whole.add(table)
  }
}
