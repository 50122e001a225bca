/** What a vendor's switch does without the devices that Linux would have for it. */

import { toListItems } from '../../tables/core/table.ts'
import { clagTable } from '../../tables/l2/clag.ts'
import { linkDetailsTable } from '../../tables/link/link-details.ts'
import { evpnTable } from '../../tables/routing/evpn.ts'
import type { PortRef, TraceInterface } from '../cabling/ports.ts'
import { IMPLICIT_BRIDGE } from '../state/polled-links.ts'
import type { NetworkTables, VniMapping } from './network-tables.ts'

/** A VNI whose frames are routed in a VRF. */
export interface RoutedVni extends VniMapping {
  readonly vrf: string
  /** Its VLAN interface, or else the VTEP's link. */
  readonly routerInterface: string
  readonly routerMac: unknown
}

/** Finds an L3 VNI of a polled device. */
export function findRoutedVni(
  network: NetworkTables,
  hostname: string,
  matches: (mapping: VniMapping) => boolean,
): RoutedVni | undefined {
  const mapping = network.listPolledVnis(hostname).find(matches)
  const row =
    mapping && network.findRows(evpnTable, hostname, 'type', 'L3').find((l3) => l3.vni === mapping.vni)
  if (typeof row?.vrf !== 'string') return undefined
  const [svi] = network.findVlanInterfaces(hostname, IMPLICIT_BRIDGE, mapping!.vlan ?? 0)
  const routerInterface = svi?.name ?? mapping!.interface
  return { ...mapping!, vrf: row.vrf, routerInterface, routerMac: row.routerMac }
}

/** A router may use one MAC address on all its ports, and report it for only one interface. */
export const hasMac = (network: NetworkTables, hostname: string, mac: string): boolean =>
  network
    .links(hostname)
    .values()
    .some(({ macAddress }) => macAddress === mac)

/** Returns the MAC address with which an interface answers for an IP address, or for its anycast gateway. */
export function findAnsweringMac(network: NetworkTables, port: PortRef, ip?: string): string | undefined {
  const { hostname, interface: name } = port
  const link = network.findInterface(port)
  if (!link || !network.isPolled(hostname)) return link?.macAddress ?? undefined
  const [{ anycastMac, anycastAddresses } = {}] = network.findRows(
    linkDetailsTable,
    hostname,
    'interface',
    name,
  )
  if (typeof anycastMac === 'string' && (ip === undefined || toListItems(anycastAddresses).includes(ip)))
    return anycastMac
  return link.macAddress ?? network.links(hostname).get(link.parent ?? '')?.macAddress ?? undefined
}

export const isPeerLink = (network: NetworkTables, hostname: string, name: string | undefined): boolean =>
  network.isPolled(hostname) &&
  network.rowsIfKnown(clagTable, hostname).some(({ peerInterface }) => peerInterface === name)

/** The MLAG peer has flooded a frame to the shared bonds and VTEP itself, before it sent it here. */
export function isFloodedByPeer(
  network: NetworkTables,
  hostname: string,
  { name, type }: TraceInterface,
  from: string | undefined,
): boolean {
  if (!isPeerLink(network, hostname, from)) return false
  return type === 'vxlan' || toListItems(network.rows(clagTable, hostname)[0]!.dual).includes(name)
}
