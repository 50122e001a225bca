/**
 * A subnet on a bridge for containers or VMs hides the hosts that have those addresses elsewhere.
 *
 * Example: Docker gives br9 on server04 the address 172.16.10.254/24. The packets for 172.16.10.50, which is
 * behind leaf02, then stay on that bridge.
 */
import type { Row } from '../../tables/core/table.ts'
import { neighborTable } from '../../tables/l3/neighbor.ts'
import { listHostOnlyBridges } from '../../tables/link/host-bridges.ts'
import { linkTable } from '../../tables/link/link.ts'
import { lldpTable } from '../../tables/link/lldp.ts'
import type { PortRef } from '../cabling/ports.ts'
import type { ForwardingView } from './forwarding-view.ts'
import type { PathStop } from './path.ts'
import { toDrop } from './path-outcomes.ts'

/** Returns the drop of a packet that a node sends straight to an address on such a bridge. */
export function findSubnetClash(network: ForwardingView, bridge: PortRef, ip: string): PathStop | undefined {
  const { hostname } = bridge
  if (!isGuestBridge(network, bridge)) return undefined
  if (
    network
      .findRows(neighborTable, hostname, 'ipAddress', ip)
      .some((row) => row.interface === bridge.interface)
  )
    return undefined
  const owners = network.findPortsByIp(ip)
  const places = [
    ...owners,
    ...network
      .recall(ip)
      .listHosts(ip)
      .flatMap(({ ports }) => ports),
  ]
  // An owner without LLDP may be a VM on this bridge. One that is cabled here shows that a port was lost.
  const isCabledElsewhere = (owner: PortRef) => {
    const peers = network.cabling.listPeersBelow(owner)
    return peers.length > 0 && peers.every((peer) => network.resolveHost(peer.hostname) !== hostname)
  }
  if (places.length === 0 || !owners.every(isCabledElsewhere)) return undefined
  // Each Docker host has the same containers' addresses.
  if (places.some((place) => place.hostname === hostname || isGuestBridge(network, place))) return undefined
  return toDrop('subnet-clash', { ...bridge, ip, peerHostname: places[0]!.hostname })
}

/** True for a bridge that no frame can leave, and for its ports. */
export function isGuestBridge(network: ForwardingView, port: PortRef): boolean {
  const { hostname } = port
  const link = network.findInterface(port)
  const name = link?.type === 'bridge' ? link.name : link?.master
  if (!name || network.isPolled(hostname)) return false
  // lldpd hears itself on a veth pair whose ends are both on the node.
  const hasNeighbor = (row: Row) =>
    network
      .findRows(lldpTable, hostname, 'interface', String(row.interface))
      .some(({ peerHostname }) => network.resolveHost(String(peerHostname)) !== hostname)
  const bridge = network.findRows(linkTable, hostname, 'interface', name)
  const ports = network.findRows(linkTable, hostname, 'master', name)
  return listHostOnlyBridges([...bridge, ...ports], hasNeighbor).has(name)
}
