import type { StoredRow } from '../../tables/core/table.ts'
import { macTable } from '../../tables/l2/mac.ts'
import { addressTable } from '../../tables/l3/address.ts'
import { neighborTable } from '../../tables/l3/neighbor.ts'
import type { PortRef, TraceInterface } from '../cabling/ports.ts'
import { IMPLICIT_BRIDGE } from '../state/polled-links.ts'
import { isBystander } from './bridge-ports.ts'
import type { ForwardingView } from './forwarding-view.ts'
import { getIpVersion } from './packet.ts'
import { findAnsweringMac, isPeerLink } from './polled-switch.ts'

/** Where the packets of a sender without an agent enter the monitored network. */
export interface IngressPoint extends PortRef {
  readonly vrf: string
  /** Absent if the sender is only remembered. */
  readonly mac?: string
  /** True if `interface` routes its packets. */
  readonly isGateway?: true
  /** The bridge port that has learned it, if any. */
  readonly edge?: { readonly port: TraceInterface; readonly tag: number | null; readonly isSticky: boolean }
  /** Set if the node only bridges the sender's VLAN. Otherwise it routes what `interface` receives. */
  readonly gateways?: readonly (PortRef & { readonly mac: string })[]
}

/**
 * Finds the nodes that a sender is attached to: those with its MAC address on an edge port or, if no bridge
 * knows it, those that have it as a direct neighbor. Other nodes have neighbor entries too, from EVPN or as
 * members of the subnet.
 */
export function findIngressPoints(network: ForwardingView, ip: string): readonly IngressPoint[] {
  // This is the fallback when no node owns the address, so the address table must be loaded first.
  const subnetPorts = network.listSubnetPorts(ip)
  // The sender may have an agent after all, whose data is not current.
  if (!subnetPorts || (network.findPortsByIp(ip).length === 0 && network.mayOwnAddress(ip))) return []
  const neighbors = network.searchRows(neighborTable, 'ipAddress', ip)
  if (!neighbors) return []
  const macs = [...new Set(neighbors.map(({ row }) => String(row.macAddress)))]
  const entries = macs.map((mac) => network.searchRows(macTable, 'macAddress', mac))
  if (entries.includes(undefined)) return []
  const attached = entries.flatMap((rows) =>
    rows!.flatMap((entry) => toIngressPoint(network, entry, subnetPorts, ip) ?? []),
  )
  if (attached.length > 0) return attached
  const direct = neighbors.flatMap(({ hostname, row }) => {
    const port = { hostname, interface: String(row.interface) }
    const vrf = network.findInterface(port)?.vrf
    // A neighbor entry on an interface that leads to a switch may be at the far side of the network.
    const isSwitched =
      network.cabling.listPeersBelow(port).length === 1 && network.cabling.findPeerSwitchPort(port)
    // A router may ask for a MAC address from its loopback, or from an address on another link.
    const route = network.findRoute(port, ip)
    const isRouter = network.recall().gateways.some((one) => one.mac === row.macAddress && one.ip !== ip)
    const isFarther =
      (isRouter || (route?.prefix.length && route.action.nextHops.some((hop) => hop?.gateway))) &&
      !subnetPorts.some((one) => one.hostname === hostname)
    return row.remote === true ||
      vrf === undefined ||
      isFarther ||
      (isSwitched && !isGateway(network, port, ip))
      ? []
      : { ...port, vrf, mac: String(row.macAddress) }
  })
  const routed = direct.filter((port) => isGateway(network, port, ip))
  if (routed.length > 0) return routed.map((port) => ({ ...port, isGateway: true }))
  const remembered = network
    .recall(ip)
    .listHosts(ip)
    .flatMap(({ gateways: [gateway], vrf }) => (gateway ? { ...gateway, vrf, isGateway: true as const } : []))
  return remembered.length > 0 ? remembered : direct
}

/** False for a member of a subnet that does not forward, or that has its own default gateway there. */
export function isGateway(network: ForwardingView, port: PortRef, ip: string): boolean {
  const { hostname, interface: name } = port
  const version = getIpVersion(ip)
  if (network.settings.get(hostname, name)[`ipv${version}Forwarding`] === false) return false
  const any = version === 4 ? '0.0.0.0' : '::'
  if (network.findRoutingBlocker(any, hostname)) return true
  const route = network.getRoutes(hostname)!.lookUp(network.findInterface(port)?.vrf ?? 'default', any, 0)
  return !route?.action.nextHops.some((hop) => hop?.interface === name)
}

function listUpInterfaces(network: ForwardingView, ports: readonly PortRef[]): (TraceInterface & PortRef)[] {
  return ports.flatMap((port) => {
    const device = network.findInterface(port)
    return device?.isUp ? { ...device, hostname: port.hostname, interface: device.name } : []
  })
}

function toIngressPoint(
  network: ForwardingView,
  { hostname, row }: StoredRow,
  subnetPorts: readonly PortRef[],
  ip: string,
): IngressPoint | undefined {
  if (row.origin || row.remote || row.vtep) return undefined
  const edge = { hostname, interface: String(row.egressPort) }
  const port = network.findInterface(edge)
  if (!port || port.type === 'vxlan' || network.cabling.findPeerSwitchPort(edge)) return undefined
  if (isPeerLink(network, hostname, port.name)) return undefined
  // The sender has an agent after all, but its data is not current.
  const isStale = ({ hostname: peer }: PortRef) =>
    network.findBlocker(peer, addressTable)?.code === 'not-current'
  if (network.cabling.listPeersBelow(edge).some(isStale)) return undefined
  const vlan = typeof row.vlan === 'number' ? row.vlan : null
  const bridge = port.master === IMPLICIT_BRIDGE ? port.master : String(row.bridge)
  const svis = vlan === null ? [] : network.findVlanInterfaces(hostname, bridge, vlan)
  const inVlan = [bridge, ...svis.map(({ name }) => name)]
  // With EVPN, each leaf of a pod has a port in the subnet, and usually only the node's own are needed.
  const { local = [], remote = [] } = Object.groupBy(subnetPorts, (one) =>
    one.hostname === hostname ? 'local' : 'remote',
  )
  const found = {
    mac: String(row.macAddress),
    edge: { port, tag: vlan === port.pvid ? null : vlan, isSticky: row.sticky === true },
  }
  const own = listUpInterfaces(network, local).find(
    (device) => inVlan.includes(device.name) || inVlan.includes(device.parent ?? ''),
  )
  if (own && isGateway(network, own, ip))
    return { ...found, hostname, interface: own.name, vrf: own.vrf, isGateway: true }
  const routers = listUpInterfaces(network, remote).filter(
    (member) =>
      network.settings.get(member.hostname, member.name)[`ipv${getIpVersion(ip)}Forwarding`] !== false,
  )
  // The sender's gateway is not known. A virtual gateway is the likeliest, and then a switch's SVI.
  const virtual = routers.filter(({ type }) => type === 'macvlan')
  const switched = routers.filter(({ type, parent, hostname: name }) =>
    [type, network.links(name).get(parent ?? '')?.type].includes('bridge'),
  )
  const likeliest = [virtual, switched].find(({ length }) => length > 0) ?? routers
  const gateways = likeliest.flatMap(({ hostname: name, interface: device }) => {
    const mac = findAnsweringMac(network, { hostname: name, interface: device })
    return mac === undefined ? [] : { hostname: name, interface: device, mac }
  })
  // A server's bridge learns the other members of its segment on its uplink.
  const isUplink = gateways.some(({ mac }) => isBystander(network, edge, found.edge.tag, mac))
  if (gateways.length === 0 || isUplink) return undefined
  return { ...edge, ...found, vrf: likeliest[0]!.vrf, gateways }
}
