/** What a node does with the packets on its ports. */

import { isInRanges } from '../../base/text/parse/number-ranges.ts'
import { toListItems } from '../../tables/core/table.ts'
import { stpTable } from '../../tables/l2/stp.ts'
import { linkTable } from '../../tables/link/link.ts'
import { ROUTING_PROTOCOL_TABLES } from '../../tables/routing/protocols.ts'
import type { TraceInterface } from '../cabling/ports.ts'
import type { ForwardingView } from '../forwarding/forwarding-view.ts'
import { listInterfaceSubnets } from '../graph/endpoints.ts'
import type { NetworkPaths } from '../graph/path-model.ts'
import type { NetworkState } from '../state/network-state.ts'
import { listSessions } from './bgp-sessions.ts'
import { carriesData, type Port, type PortMap } from './port-map.ts'

export interface CablingContext extends Pick<NetworkPaths, 'network' | 'endpoints'> {
  readonly snapshot: NetworkState
  readonly ports: PortMap
}

/** Returns no interfaces for a node whose table is not current. */
export const getKnownLinks = (
  network: ForwardingView,
  hostname: string,
): ReadonlyMap<string, TraceInterface> =>
  network.findBlocker(hostname, linkTable) ? new Map() : network.links(hostname)

/** True if a node passes on no packets but its own. A router counts only if its forwarding is off. */
export function isEndHost({ ports, endpoints, network }: CablingContext, hostname: string): boolean {
  const isRouter = endpoints.routerNames.has(hostname)
  const isPlain = ({ isBridged, bundle }: Port) => {
    const { ipv4Forwarding, ipv6Forwarding } = network.settings.get(hostname, bundle)
    return !isBridged && !(ipv4Forwarding ?? isRouter) && !ipv6Forwarding
  }
  return ports.list(hostname).filter(carriesData).every(isPlain)
}

/** True if the frames of an interface can reach a port: its own, its parent, or a member of its bridge. */
export function isBelow(
  network: ForwardingView,
  hostname: string,
  port: TraceInterface,
  upper: TraceInterface,
) {
  const base = upper.parent ?? upper.name
  if (port.name === base || port.name === upper.name) return true
  if (port.master !== base) return false
  return (
    upper.type !== 'vlan' ||
    !network.isVlanAware(hostname, base) ||
    isInRanges(port.vlans, Number(upper.vlans[0]))
  )
}

/** Lists the ports of a router that routing or STP could move traffic to. The others lead to hosts. */
export function listRoutingPorts({ snapshot, network, ports }: CablingContext, hostname: string): Port[] {
  const links = getKnownLinks(network, hostname)
  const routes = network.getRoutes(hostname)
  if (!routes || network.isPolled(hostname)) return [...ports.list(hostname)]
  const names = new Set([
    ...ROUTING_PROTOCOL_TABLES.flatMap((table) => network.rowsIfKnown(table, hostname))
      .filter(({ neighbors }) => toListItems(neighbors).length > 0)
      .flatMap((row) => [row.interface, ...toListItems(row.interfaces)]),
    ...listSessions(snapshot, hostname).map(
      ({ vrf, peerIp, peerName }) =>
        (peerIp && routes.lookUp(vrf, peerIp)?.action.nextHops[0]?.interface) ?? peerName.split('%').at(-1),
    ),
    ...network.rowsIfKnown(stpTable, hostname).map(({ bridge }) => bridge),
  ])
  // A spare static route may not be installed, but its point-to-point subnet shows.
  const isLink = (name: string) =>
    listInterfaceSubnets(snapshot, hostname, name).some((text) => /(\..*\/3[01]|\/12[67])$/.test(text))
  const routed = [...links.values()].filter(
    ({ name }) => names.has(name) || routes.hasGatewayOn(name) || isLink(name),
  )
  const bundles = new Set(
    [...links.values()]
      .filter((link) => routed.some((upper) => isBelow(network, hostname, link, upper)))
      .flatMap(({ name, parent }) => [name, parent]),
  )
  return ports.list(hostname).filter(({ bundle }) => bundles.has(bundle))
}
