/** Recognizes the addresses that several nodes may have by design. */

import { isLinkLocal } from '../../base/text/net/ip.ts'
import type { NetworkState } from '../../network/state/network-state.ts'
import { type Row, type StoredRow, type Table, toListItems } from '../../tables/core/table.ts'
import { addressTable } from '../../tables/l3/address.ts'
import { forwardingTable } from '../../tables/l3/forwarding.ts'
import { listHostOnlyBridges } from '../../tables/link/host-bridges.ts'
import { isCabledPort, LOOPBACK_TYPES, linkTable } from '../../tables/link/link.ts'
import { lldpTable } from '../../tables/link/lldp.ts'
import { bgpDetailsTable, bgpTable } from '../../tables/routing/bgp.ts'
import { ospfTable } from '../../tables/routing/ospf.ts'
import { isStandbyVrrpLink, vrrpTable } from '../../tables/routing/vrrp.ts'

export const SHARED_ADDRESS_TABLES = [vrrpTable, forwardingTable, bgpTable, bgpDetailsTable, ospfTable]

/** Strips the prefix length, which may differ between duplicates. */
export function toBareAddress(row: Row): string {
  const text = String(row.address)
  const slash = text.indexOf('/')
  return slash < 0 ? text : text.slice(0, slash)
}

/** Docker and libvirt translate these networks, and Kubernetes has its service addresses on every node. */
export const isHostLocalName = (name: unknown): boolean =>
  /^(docker0|docker_gwbridge|kube-ipvs0|br-[\da-f]{12}|virbr\d+)$/.test(String(name))

/** Lists the bridges of a node that have no port to another node. */
export function findHostOnlyBridges(snapshot: NetworkState, hostname: string): ReadonlySet<string> {
  if (snapshot.findRows(linkTable, hostname, 'type', 'bridge').length === 0) return new Set()
  return listHostOnlyBridges(
    snapshot.rows(linkTable, hostname)!.map(({ row }) => row),
    (port) => snapshot.findRows(lldpTable, hostname, 'interface', port.interface).length > 0,
  )
}

/** Lists the addresses for which a node answers to others. A VRRP backup does not for the virtual ones. */
export function listClaimedAddresses(snapshot: NetworkState, hostname: string): StoredRow[] {
  const bridges = findHostOnlyBridges(snapshot, hostname)
  const hasVrrp = Boolean(snapshot.rows(vrrpTable, hostname)?.length)
  return (snapshot.rows(addressTable, hostname) ?? []).filter(
    ({ row }) =>
      !isLinkLocal(String(row.address)) &&
      !isHostLocalName(row.interface) &&
      !bridges.has(String(row.interface)) &&
      !(hasVrrp && isStandbyVrrpLink(snapshot.findLink(hostname, row.interface))),
  )
}

/**
 * What a repeated address is to its node. `service`: an anycast address. `hidden`: one for which it answers
 * no ARP or NDP request, as behind a load balancer with direct return. `own`: it must be unique.
 */
export type AddressRole = 'service' | 'hidden' | 'own'

/**
 * A loopback address is a service, unless the node is known by it: as its router ID, as the end of a BGP
 * session, or because the node is a transit router with no other identity.
 * @param isUnique true for an address of the same IP version that no other node has
 */
export function classifyAddress(
  snapshot: NetworkState,
  { hostname, row }: StoredRow,
  isUnique: (address: Row) => boolean,
): AddressRole {
  const getType = (address: Row) => snapshot.findLink(hostname, address.interface)?.type
  const isLoopback = (address: Row) => LOOPBACK_TYPES.includes(getType(address))
  if (!isLoopback(row)) return 'own'
  const ip = toBareAddress(row)
  const isIpv6 = ip.includes(':')
  const listRows = (table: Table) => snapshot.rows(table, hostname)?.map((stored) => stored.row)
  const sessions = listRows(bgpTable)
  const details = listRows(bgpDetailsTable)
  const ospf = listRows(ospfTable)
  // Without them, the conflict stands.
  if (!sessions || !details || !ospf) return 'own'
  const routerIds = new Set([...details, ...ospf].map(({ routerId }) => routerId))
  if (routerIds.has(ip) || details.some(({ localAddress }) => localAddress === ip)) return 'own'
  const peerCount = sessions.length + new Set(ospf.flatMap(({ neighbors }) => toListItems(neighbors))).size
  const ports = (snapshot.rows(forwardingTable, hostname) ?? [])
    .map((stored) => stored.row)
    .filter((settings) => isCabledPort(snapshot.findLink(hostname, settings.interface) ?? {}))
  const isEndHost =
    ports.length > 0 && ports.every((port) => port[isIpv6 ? 'ipv6Forwarding' : 'ipv4Forwarding'] === false)
  if (
    isEndHost &&
    peerCount === 0 &&
    (isIpv6 || ports.some(({ arpIgnore }) => arpIgnore === 1 || arpIgnore === 2))
  )
    return 'hidden'
  if (isEndHost || peerCount === 1 || (peerCount === 0 && getType(row) === 'dummy')) return 'service'
  const hasOtherIdentity = snapshot.rows(addressTable, hostname)!.some(({ row: other }) => {
    const address = toBareAddress(other)
    return isLoopback(other) ? isUnique(other) : routerIds.has(address)
  })
  return hasOtherIdentity ? 'service' : 'own'
}
