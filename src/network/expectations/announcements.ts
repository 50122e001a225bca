/**
 * The subnets that a router announces in OSPF or IS-IS to a neighbor without an agent. If no monitored router
 * learns such a subnet, no route shows its withdrawal.
 */

import { addressTable } from '../../tables/l3/address.ts'
import { linkTable } from '../../tables/link/link.ts'
import { isisTable } from '../../tables/routing/isis.ts'
import { getOspfVersion, ospfTable } from '../../tables/routing/ospf.ts'
import type { PortRef } from '../cabling/ports.ts'
import type { ForwardingView } from '../forwarding/forwarding-view.ts'
import { getIpVersion } from '../forwarding/packet.ts'
import { listInterfaceSubnets } from '../graph/endpoints.ts'
import type { NetworkState } from '../state/network-state.ts'
import { type Baseline, NO_SOURCES } from './baseline.ts'
import { type DestinationKey, toAnnouncementKey, toRouteKey } from './baseline-keys.ts'
import type { Observations } from './baseline-learner.ts'
import { RouteHoldings } from './route-holdings.ts'
import { isisAdjacencies, ospfAdjacencies } from './routing-ports.ts'

export type AnnouncementKey = DestinationKey<'announcement'>

const NEEDED_TABLES = [ospfTable, isisTable, addressTable, linkTable]

/** Returns undefined unless the node has an adjacency with one of these gateways without an agent. */
function listAnnounced(
  snapshot: NetworkState,
  hostname: string,
  gateways: readonly PortRef[],
): AnnouncementKey[] | undefined {
  if (snapshot.explainStale(NEEDED_TABLES, hostname) !== undefined) return undefined
  const linked = [ospfAdjacencies, isisAdjacencies]
    .flatMap((source) => source.listPorts(snapshot, hostname))
    .flatMap((port) => (port.neighbors.length > 0 ? port.interface : []))
  const exits = gateways.flatMap((one) => (one.hostname === hostname ? one.interface : []))
  if (!exits.some((name) => linked.includes(name))) return undefined
  return [ospfTable, isisTable].flatMap((table) =>
    (snapshot.rows(table, hostname) ?? []).flatMap(({ row }) => {
      const name = String(row.interface)
      // The neighbor has the subnet of the link itself.
      if (exits.includes(name)) return []
      const isCarried = (subnet: string) =>
        table === isisTable || (getIpVersion(subnet) === 6) === (getOspfVersion(row) === 3)
      return listInterfaceSubnets(snapshot, hostname, name)
        .filter(isCarried)
        .map((subnet) => toAnnouncementKey(hostname, name, subnet))
    }),
  )
}

/** True while the interface has the subnet, and the routes of other nodes say nothing about it. */
function isWatched(
  snapshot: NetworkState,
  network: ForwardingView,
  baseline: Baseline,
  { hostname, interface: name, subnet }: AnnouncementKey,
): boolean {
  if (!listInterfaceSubnets(snapshot, hostname, name).includes(subnet)) return false
  const vrf = network.findInterface({ hostname, interface: name })?.vrf ?? 'default'
  const prefix = network.routes.registry.register(subnet)!
  return (
    !baseline.edges.gateways.some((one) => one.hostname === hostname && one.interface === name) &&
    !baseline.expectations.has(toRouteKey(vrf, subnet)) &&
    !RouteHoldings.of(snapshot, network).get(vrf, prefix).isLearned
  )
}

/**
 * Adds what is announced, and what to keep expecting. The learner removes the rest.
 * @param observations has the gateways
 */
export function observeAnnouncements(
  snapshot: NetworkState,
  network: ForwardingView,
  baseline: Baseline,
  observations: Observations,
): void {
  const gateways = observations.keys().filter((key) => key.kind === 'gateway')
  const byNode = [...Map.groupBy(gateways, ({ hostname }) => hostname)]
  const announced = new Set(byNode.flatMap(([hostname, own]) => listAnnounced(snapshot, hostname, own) ?? []))
  for (const key of [...announced, ...baseline.list('announcement').map(([expected]) => expected)])
    if (isWatched(snapshot, network, baseline, key))
      observations.set(key, {
        working: announced.has(key) ? new Set([key.hostname]) : NO_SOURCES,
        findOrigins: () => [key.hostname],
      })
}

/** Lists the expected subnets of live interfaces that have left the protocol, while its adjacency is up. */
export function listWithdrawals(
  snapshot: NetworkState,
  network: ForwardingView,
  baseline: Baseline,
): AnnouncementKey[] {
  const expected = baseline.list('announcement').map(([key]) => key)
  // Another interface may announce the same subnet.
  const toRoute = (key: AnnouncementKey) => `${network.findInterface(key)?.vrf} ${key.subnet}`
  return [...Map.groupBy(expected, ({ hostname }) => hostname)].flatMap(([hostname, keys]) => {
    const announced = new Set(
      (listAnnounced(snapshot, hostname, baseline.edges.gateways) ?? keys).map(toRoute),
    )
    return keys.filter(
      (key) =>
        !announced.has(toRoute(key)) &&
        network.findInterface(key)?.isUp &&
        isWatched(snapshot, network, baseline, key),
    )
  })
}
