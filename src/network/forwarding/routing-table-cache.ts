import { routeTable } from '../../tables/l3/route.ts'
import type { CheckSnapshot } from '../state/snapshot.ts'
import { PrefixRegistry, RoutingTables } from './route-lookup.ts'

/** A registry never forgets a prefix, so a cache with more than this is replaced. */
const MAX_PREFIXES = 50_000

const caches = new WeakMap<object, RoutingTableCache>()

/** Keeps parsed routes for as long as their rows are held, so that a rerun parses only the changed nodes. */
export class RoutingTableCache {
  private readonly prefixes = new PrefixRegistry()
  private readonly byRows = new WeakMap<object, RoutingTables>()

  /** Returns the cache of all snapshots that share this one's route table. */
  static of(snapshot: CheckSnapshot): RoutingTableCache {
    const table = snapshot.identifyTable(routeTable)
    let cache = caches.get(table)
    if (!cache || cache.prefixes.size > MAX_PREFIXES) {
      cache = new RoutingTableCache()
      caches.set(table, cache)
    }
    return cache
  }

  /** The node's routes must be known. */
  get(snapshot: CheckSnapshot, hostname: string): RoutingTables {
    const rows = snapshot.identifyRows(routeTable, hostname)!
    const tables =
      this.byRows.get(rows) ?? new RoutingTables(this.prefixes, snapshot.rows(routeTable, hostname)!)
    this.byRows.set(rows, tables)
    return tables
  }
}
