import { routeTable } from '../../tables/l3/route.ts'
import type { CheckSnapshot } from '../checks/engine/snapshot.ts'
import { Cabling } from './cabling.ts'
import { NetworkTables, type SnapshotLoadState } from './network-tables.ts'
import { PrefixRegistry, RoutingTables } from './route-lookup.ts'
import { Router } from './router.ts'

/** The network's tables, with the cabling and the routers that follow from them. */
export class NetworkSnapshot extends NetworkTables {
  readonly cabling: Cabling
  private readonly routers = new Map<string, Router>()
  private readonly prefixes = new PrefixRegistry()

  constructor(snapshot: CheckSnapshot, loadState: SnapshotLoadState) {
    super(snapshot, loadState)
    this.cabling = new Cabling(this, snapshot, loadState)
  }

  /** Requires that `findRoutingBlocker` found nothing. */
  getRouter(hostname: string): Router {
    let router = this.routers.get(hostname)
    if (!router) {
      const tables = new RoutingTables(this.prefixes, this.snapshot.rows(routeTable, hostname)!)
      router = new Router(this, hostname, tables)
      this.routers.set(hostname, router)
    }
    return router
  }
}
