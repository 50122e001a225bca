import type { StoredRow, Table } from '../../tables/core/table.ts'
import { addressTable } from '../../tables/l3/address.ts'
import { neighborTable } from '../../tables/l3/neighbor.ts'
import { linkTable } from '../../tables/link/link.ts'
import { lldpTable } from '../../tables/link/lldp.ts'
import type { PortRef } from '../cabling/ports.ts'
import type { ForwardingView } from '../forwarding/forwarding-view.ts'
import type { RoutingTables } from '../forwarding/route-lookup.ts'
import type { RouteAction, RoutePrefix, RouteRegistry } from '../forwarding/route-registry.ts'
import type { NetworkState } from '../state/network-state.ts'
import { trackByHost } from '../state/result-cache.ts'

/** The union of the hosts' terms is built again once churn has added this many. */
const MAX_CHURN_TERMS = 50_000

/** Collects the terms of all hosts, and visits only those whose inputs changed. It keeps old terms. */
class TermCollector {
  private readonly inputsByHost = new Map<string, readonly unknown[]>()
  private terms = new Set<string>()
  private initialSize = 0

  collect(
    hostnames: readonly string[],
    getInputs: (hostname: string) => readonly unknown[],
    listTerms: (hostname: string) => Iterable<string>,
  ): ReadonlySet<string> {
    if (this.terms.size > this.initialSize + MAX_CHURN_TERMS || this.inputsByHost.size > hostnames.length) {
      this.inputsByHost.clear()
      this.terms = new Set()
    }
    const isInitial = this.inputsByHost.size === 0
    for (const hostname of hostnames) {
      const inputs = getInputs(hostname)
      if (this.inputsByHost.get(hostname)?.every((input, i) => input === inputs[i])) continue
      this.inputsByHost.set(hostname, inputs)
      for (const term of listTerms(hostname)) this.terms.add(term)
    }
    if (isInitial) this.initialSize = this.terms.size
    return this.terms
  }
}

/** Lists next hops as `<gateway> <interface>`. A direct one has no gateway. It keeps old terms. */
export class NextHopLister {
  private readonly seen = new Map<string, RoutingTables | undefined>()
  private readonly listed = new Set<RouteAction>()
  private readonly terms = new Set<string>()
  /** The routes to a VTEP that no address has needed yet. */
  private readonly tunneled = new Map<RoutePrefix, Set<RouteAction>>()
  private registry: RouteRegistry | undefined

  /**
   * Leaves out the hops to a VTEP that lead to none of the addresses: the graph of a prefix does without.
   * @param vteps their addresses
   */
  list(
    network: ForwardingView,
    hostnames: readonly string[],
    ips: readonly string[],
    vteps: ReadonlySet<string>,
  ): ReadonlySet<string> {
    const { registry } = network.routes
    if (registry !== this.registry)
      for (const memory of [this.seen, this.listed, this.terms, this.tunneled]) memory.clear()
    this.registry = registry
    if (this.seen.size > hostnames.length)
      for (const hostname of new Set(this.seen.keys()).difference(new Set(hostnames)))
        this.seen.delete(hostname)
    for (const hostname of hostnames) {
      const before = this.seen.get(hostname)
      const tables = network.getRoutes(hostname)
      if (tables === before) continue
      this.seen.set(hostname, tables)
      tables?.forEachDifference(before, (_, prefix, action) => {
        if (!action || this.listed.has(action) || this.tunneled.get(prefix)?.has(action)) return
        const isTunneled = !prefix.isHost && action.nextHops.some((hop) => vteps.has(hop?.gateway ?? ''))
        if (isTunneled)
          this.tunneled.set(prefix, (this.tunneled.get(prefix) ?? new Set<RouteAction>()).add(action))
        else this.add(action)
      })
    }
    for (const ip of this.tunneled.size > 0 ? [...ips, '0.0.0.0', '::'] : [])
      for (const prefix of registry.listCovering(ip)) {
        for (const action of this.tunneled.get(prefix) ?? []) this.add(action)
        this.tunneled.delete(prefix)
      }
    return this.terms
  }

  private add(action: RouteAction): void {
    this.listed.add(action)
    for (const hop of action.nextHops) if (hop) this.terms.add(`${hop.gateway ?? ''} ${hop.interface}`)
  }
}

/** Returns the ports of a host that are cabled to routed ports only, and are routed ports themselves. */
const trackRoutedLinks = trackByHost((snapshot, hostname): ReadonlySet<string> => {
  const isRoutedPort = (port: PortRef) => {
    const link = snapshot.findLink(port.hostname, port.interface)
    return link !== undefined && !link.master && !link.parent && link.type !== 'bridge'
  }
  const byPort = Map.groupBy(snapshot.rows(lldpTable, hostname) ?? [], ({ row }) => String(row.interface))
  const isRoutedLink = ([name, neighbors]: [string, StoredRow[]]) =>
    [
      { hostname, interface: name },
      ...neighbors.map(({ row }) => snapshot.resolvePeerPort(row, hostname)),
    ].every((port) => port && isRoutedPort(port))
  return new Set([...byPort].filter(isRoutedLink).map(([name]) => name))
})

/** Lists the MAC addresses of the neighbors and the owners of some addresses, except on routed links. */
export class BridgedMacLister {
  private readonly collector = new TermCollector()
  private ips: ReadonlySet<string> = new Set()

  list(snapshot: NetworkState, ips: ReadonlySet<string>): ReadonlySet<string> {
    if (this.ips.size > ips.size + MAX_CHURN_TERMS) this.ips = ips
    else if (!ips.isSubsetOf(this.ips)) this.ips = ips.union(this.ips)
    const getRoutedLinks = trackRoutedLinks(snapshot)
    const getInputs = (hostname: string) => [
      ...[neighborTable, addressTable, linkTable].map((table) => snapshot.identifyRows(table, hostname)),
      getRoutedLinks(hostname),
      this.ips,
    ]
    return this.collector.collect(snapshot.hostnames, getInputs, (hostname) => {
      const routed = getRoutedLinks(hostname)
      const readBridged = (table: Table) =>
        (snapshot.rows(table, hostname) ?? []).filter(({ row }) => !routed.has(String(row.interface)))
      const owners = readBridged(addressTable)
        .filter(({ row }) => this.ips.has(String(row.address).split('/')[0]!))
        .map(({ row }) => snapshot.findLink(hostname, row.interface))
      return [...readBridged(neighborTable).map(({ row }) => row), ...owners].flatMap((row) =>
        row?.macAddress ? String(row.macAddress) : [],
      )
    })
  }
}
