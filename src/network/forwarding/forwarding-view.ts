import { kubeServiceTable } from '../../tables/l3/kube-service.ts'
import { rulesetTable } from '../../tables/l3/ruleset.ts'
import { Cabling } from '../cabling/cabling.ts'
import type { PortRef } from '../cabling/ports.ts'
import { addServices } from '../filtering/kube-ruleset.ts'
import type { SnapshotLoadState } from '../state/load-state.ts'
import type { NetworkState } from '../state/network-state.ts'
import { LagDetector } from './lag-detector.ts'
import { NetworkTables } from './network-tables.ts'
import { NodeFilter, readRuleset } from './node-filter.ts'
import type { ResolvedRoute, RoutingTables } from './route-lookup.ts'
import { Router } from './router.ts'
import { RoutingTableCache } from './routing-table-cache.ts'

/** The network's tables, with the cabling and the routers that follow from them. */
export class ForwardingView extends NetworkTables {
  readonly cabling: Cabling
  private readonly routers = new Map<string, Router>()
  readonly routes: RoutingTableCache

  constructor(snapshot: NetworkState, loadState: SnapshotLoadState) {
    super(snapshot, loadState)
    this.routes = RoutingTableCache.of(snapshot)
    this.cabling = new Cabling(this, snapshot, loadState)
  }

  /** An instance is valid for one evaluation, because its results depend on the time of the snapshot. */
  createLagDetector(snapshot = this.snapshot): LagDetector {
    return new LagDetector(snapshot, this)
  }

  /** Returns undefined if they are not known. */
  getRoutes(hostname: string): RoutingTables | undefined {
    return this.routes.get(this.snapshot, hostname)
  }

  /** Returns the route for an address in the VRF of an interface, if the node's routes are known. */
  findRoute(port: PortRef, ip: string): ResolvedRoute | undefined {
    const link = this.findRoutingBlocker(ip, port.hostname) ? undefined : this.findInterface(port)
    return link && this.getRoutes(port.hostname)!.lookUp(link.vrf, ip)
  }

  /** Returns undefined for a node without rules, or whose rules are not known. */
  getFilter(hostname: string): NodeFilter | undefined {
    const rows = this.snapshot.rows(rulesetTable, hostname)
    if (!rows?.length) return undefined
    const services = this.snapshot.identifyRows(kubeServiceTable, hostname)
    const ruleset = readRuleset(rows)
    return new NodeFilter(this, hostname, services?.length ? addServices(ruleset, services) : ruleset)
  }

  /** Requires that `findRoutingBlocker` found nothing. */
  getRouter(hostname: string): Router {
    let router = this.routers.get(hostname)
    if (!router) {
      router = new Router(
        this,
        hostname,
        this.getRoutes(hostname)!,
        this.getFilter(hostname)?.ruleset.setsMarks === true,
      )
      this.routers.set(hostname, router)
    }
    return router
  }
}
