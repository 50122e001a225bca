import { vxlanTable } from '../../tables/l2/vxlan.ts'
import type { PortRef } from '../cabling/ports.ts'
import type { ForwardingView } from './forwarding-view.ts'
import type { RoutingPoint } from './packet.ts'
import { findRoutedVni } from './polled-switch.ts'

/** Returns the VNI behind each interface that can route into one: an SVI, a bridge, or the tunnel itself. */
export function mapRoutedVnis(network: ForwardingView, hostname: string): Map<string, number> {
  const vnis = new Map<string, number>()
  if (network.findBlocker(hostname, vxlanTable)) return vnis
  for (const { vni, vlan, interface: name } of network.vnis(hostname)) {
    const bridge = network.links(hostname).get(name)?.master
    const [svi] = bridge && vlan !== null ? network.findVlanInterfaces(hostname, bridge, vlan) : []
    const routed = svi?.name ?? (network.isVlanAware(hostname, bridge) ? undefined : (bridge ?? name))
    if (routed !== undefined) vnis.set(routed, vni)
  }
  return vnis
}

/** Lists where the owners of a VTEP address route the packets of a VNI. */
export function listVniExits(network: ForwardingView, vtep: string, vni: number): RoutingPoint[] {
  const owners = new Set(network.findPortsByIp(vtep).map(({ hostname }) => hostname))
  return [...owners].sort().flatMap((hostname): RoutingPoint | [] => {
    if (network.findRoutingBlocker('', hostname)) return []
    const polled = findRoutedVni(network, hostname, (mapping) => mapping.vni === vni)
    if (polled) return { hostname, vrf: polled.vrf, ingress: polled.routerInterface }
    const [ingress = ''] = [...mapRoutedVnis(network, hostname)].find(([, other]) => other === vni) ?? []
    const link = network.links(hostname).get(ingress)
    return link ? { hostname, vrf: link.vrf, ingress } : []
  })
}

/**
 * Returns the VNI through which a route's gateway is reached, if that gateway is a VTEP of it. A VTEP address
 * is in the underlay, so no ARP or NDP within the VNI resolves it. Only EVPN can install its entry.
 */
export function findTransitVni(network: ForwardingView, port: PortRef, gateway: string): number | undefined {
  const vni = mapRoutedVnis(network, port.hostname).get(port.interface)
  if (vni === undefined) return undefined
  // IPv6 routes have the IPv4-mapped address.
  const vtep = gateway.replace(/^::ffff:(?=\d+\.)/, '')
  const isVtep = ({ hostname }: PortRef) =>
    !network.findBlocker(hostname, vxlanTable) &&
    network.vnis(hostname).some((other) => other.vni === vni && other.vtepIp === vtep)
  return network.findPortsByIp(vtep).some(isVtep) ? vni : undefined
}
