import type { StoredRow } from '../../tables/core/table.ts'
import { macTable } from '../../tables/l2/mac.ts'
import { addressTable } from '../../tables/l3/address.ts'
import { neighborTable } from '../../tables/l3/neighbor.ts'
import { containsSubnet, parsePrefix } from '../../text/net/ip.ts'
import type { PortRef, TraceInterface } from '../cabling/ports.ts'
import { IMPLICIT_BRIDGE } from '../state/polled-links.ts'
import type { ForwardingView } from './forwarding-view.ts'
import { findAnsweringMac, isPeerLink } from './polled-switch.ts'

/** Where the packets of a sender without an agent enter the monitored network. */
export interface IngressPoint extends PortRef {
  readonly vrf: string
  /** Set if the node only bridges the sender's VLAN. Otherwise it routes what `interface` receives. */
  readonly bridged?: {
    readonly port: TraceInterface
    readonly tag: number | null
    readonly gateways: readonly string[]
  }
}

/**
 * Finds the nodes that a sender is attached to: those with its MAC address on an edge port or, if no bridge
 * knows it, those that have it as a direct neighbor. Other nodes have neighbor entries too, from EVPN or as
 * members of the subnet.
 */
export function findIngressPoints(network: ForwardingView, ip: string): readonly IngressPoint[] {
  // This is the fallback when no node owns the address, so the address table must be loaded first.
  const addresses = network.allRows(addressTable)
  if (!addresses) return []
  const neighbors = network.searchRows(neighborTable, 'ipAddress', ip)
  if (!neighbors) return []
  const macs = [...new Set(neighbors.map(({ row }) => String(row.macAddress)))]
  const entries = macs.map((mac) => network.searchRows(macTable, 'macAddress', mac))
  if (entries.includes(undefined)) return []
  const subnetPorts = listSubnetPorts(addresses, ip)
  const attached = entries.flatMap((rows) =>
    rows!.flatMap((entry) => toIngressPoint(network, entry, subnetPorts) ?? []),
  )
  if (attached.length > 0) return attached
  return neighbors.flatMap(({ hostname, row }) => {
    const port = { hostname, interface: String(row.interface) }
    const vrf = network.findInterface(port)?.vrf
    // A neighbor entry on an interface that leads to a switch may be at the far side of the network.
    return row.remote === true || vrf === undefined || network.cabling.findPeerSwitchPort(port)
      ? []
      : { ...port, vrf }
  })
}

function toIngressPoint(
  network: ForwardingView,
  { hostname, row }: StoredRow,
  subnetPorts: readonly PortRef[],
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
  const routers = subnetPorts.flatMap((candidate) => {
    const device = network.findInterface(candidate)
    return device?.isUp ? { ...device, hostname: candidate.hostname } : []
  })
  const own = routers.find(
    (device) =>
      device.hostname === hostname && (inVlan.includes(device.name) || inVlan.includes(device.parent ?? '')),
  )
  if (own) return { hostname, interface: own.name, vrf: own.vrf }
  // The sender's gateway is not known. A virtual gateway is the likeliest, and then a switch's SVI.
  const virtual = routers.filter(({ type }) => type === 'macvlan')
  const switched = routers.filter(({ type, parent, hostname: name }) =>
    [type, network.links(name).get(parent ?? '')?.type].includes('bridge'),
  )
  const likeliest = [virtual, switched].find(({ length }) => length > 0) ?? routers
  const gateways = [
    ...new Set(
      likeliest.flatMap(
        (one) => findAnsweringMac(network, { hostname: one.hostname, interface: one.name }) ?? [],
      ),
    ),
  ]
  if (gateways.length === 0) return undefined
  return {
    ...edge,
    vrf: likeliest[0]!.vrf,
    bridged: { port, tag: vlan === port.pvid ? null : vlan, gateways },
  }
}

/** Lists the interfaces of all nodes whose subnet contains the address. */
function listSubnetPorts(addresses: readonly StoredRow[], ip: string): readonly PortRef[] {
  const address = parsePrefix(ip)!
  return addresses.flatMap(({ hostname, row }) => {
    const subnet = parsePrefix(String(row.address))
    return subnet && containsSubnet(subnet, address) ? { hostname, interface: String(row.interface) } : []
  })
}
