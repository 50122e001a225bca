import { Cabling } from '../cabling/cabling.ts'
import type { SnapshotLoadState } from '../state/load-state.ts'
import type { CheckSnapshot } from '../state/snapshot.ts'
import { NetworkTables } from './network-tables.ts'
import { Router } from './router.ts'
import { RoutingTableCache } from './routing-table-cache.ts'

/** The network's tables, with the cabling and the routers that follow from them. */
export class NetworkSnapshot extends NetworkTables {
  readonly cabling: Cabling
  private readonly routers = new Map<string, Router>()
  private readonly routes: RoutingTableCache

  constructor(snapshot: CheckSnapshot, loadState: SnapshotLoadState) {
    super(snapshot, loadState)
    this.routes = RoutingTableCache.of(snapshot)
    this.cabling = new Cabling(this, snapshot, loadState)
  }

  /** Requires that `findRoutingBlocker` found nothing. */
  getRouter(hostname: string): Router {
    let router = this.routers.get(hostname)
    if (!router) {
      router = new Router(this, hostname, this.routes.get(this.snapshot, hostname))
      this.routers.set(hostname, router)
    }
    return router
  }
}
