import { formatIp, isLinkLocal, parsePrefix, toNetworkAddress } from '../../base/text/net/ip.ts'
import { isManagementPort } from '../../base/text/net/management-port.ts'
import { toListItems } from '../../tables/core/table.ts'
import { addressTable } from '../../tables/l3/address.ts'
import { isBondType, linkTable } from '../../tables/link/link.ts'
import { lldpTable } from '../../tables/link/lldp.ts'
import { ROUTING_PROTOCOL_TABLES } from '../../tables/routing/protocols.ts'
import { memoizeByHost } from '../state/host-memo.ts'

export const WIRING_TABLES = [linkTable, lldpTable, addressTable, ...ROUTING_PROTOCOL_TABLES]

/** The interfaces whose subnet shows who is at the other end. A bridge's is often an anycast gateway. */
const ROUTED_TYPES: readonly unknown[] = ['eth', 'swp', 'bond', 'team', 'wireguard', 'gre', 'ipip', 'tun']

interface DataPort {
  readonly isUp: boolean
  /** Its bond, or the port itself. */
  readonly bundle: string
  readonly subnet: string | undefined
  /** The name of its routing protocol's peer, or empty. */
  readonly sessionPeer: string
  /** False without an address, a master, a subinterface and a routing protocol. */
  readonly isUsed: boolean
}

/**
 * The routed ports of each router, with the name of their BGP peer. A stopped daemon has no rows, which must
 * not make its unnumbered ports look spare.
 */
export class RoutedPorts extends Map<string, ReadonlyMap<string, string>> {
  static readonly outlivesGaps = true
}

/** Lists the ports of a node that may carry data, from its last known rows. */
export const describeNode = memoizeByHost(WIRING_TABLES, (snapshot, hostname) => {
  const [links = [], , addresses = [], ...protocols] = WIRING_TABLES.map((table) =>
    snapshot.getLastKnownRows(table, hostname).map(({ row }) => row),
  )
  const subnets = new Map<unknown, string>()
  for (const { address, interface: name } of addresses) {
    const prefix = isLinkLocal(String(address)) ? undefined : parsePrefix(String(address))
    if (prefix && (prefix.version === 4 || !subnets.has(name)))
      subnets.set(name, `${formatIp({ ...prefix, bits: toNetworkAddress(prefix) })}/${prefix.length}`)
  }
  const memory = snapshot.keep(RoutedPorts)
  const known = new Map<unknown, string>(memory.get(hostname))
  for (const row of protocols.flat())
    for (const name of [row.interface, row.peerName, row.interfaces].flat())
      known.set(name, typeof row.peerHostname === 'string' ? row.peerHostname : (known.get(name) ?? ''))
  const routed = links.map((link) => String(link.interface)).filter((name) => known.has(name))
  if (known.size > 0) memory.set(hostname, new Map(routed.map((name) => [name, known.get(name)!])))
  const used = new Set([...subnets.keys(), ...routed, ...links.map(({ parent }) => parent)])
  const bonds = new Set<unknown>(links.flatMap((link) => (isBondType(link.type) ? link.interface : [])))
  const all = links.filter(({ type, vrf }) => ROUTED_TYPES.includes(type) && vrf !== 'mgmt')
  const isPolled = snapshot.isPolled(hostname)
  const isSwitched = (link: (typeof links)[number]) => isPolled && toListItems(link.vlans).length > 0
  // A device does not report all that uses a port.
  const isUsed = (link: (typeof links)[number]) =>
    link.master != null || used.has(link.interface) || isSwitched(link) || (isPolled && link.state === 'up')
  const data = all.filter((link) => !isManagementPort(String(link.interface)) || bonds.has(link.master))
  const ports = (data.some(isUsed) ? data : all).map((link): [string, DataPort] => [
    String(link.interface),
    {
      isUp: link.state === 'up',
      bundle: String(bonds.has(link.master) ? link.master : link.interface),
      subnet: subnets.get(link.interface),
      sessionPeer: known.get(link.interface) ?? '',
      isUsed: isUsed(link),
    },
  ])
  const hasSegments =
    links.some(({ type }) => type === 'vxlan' || type === 'bridge') || links.some(isSwitched)
  const isSwitch = isPolled || links.some(({ type }) => type === 'swp')
  return { ports: new Map(ports), isRouter: memory.has(hostname), hasSegments, isSwitch }
})
