import type { PortName, Wiring } from '../../contracts/alerts/diagnosis.ts'
import { toListItems } from '../../tables/core/table.ts'
import { addressTable } from '../../tables/l3/address.ts'
import { isBondType, linkTable } from '../../tables/link/link.ts'
import { lldpTable } from '../../tables/link/lldp.ts'
import { ROUTING_PROTOCOL_TABLES } from '../../tables/routing/protocols.ts'
import { formatIp, isLinkLocal, parsePrefix, toNetworkAddress } from '../../text/net/ip.ts'
import { memoizeByHost } from '../state/host-memo.ts'
import type { NetworkState } from '../state/network-state.ts'
import { NeighborMemory } from './neighbor-memory.ts'
import { isManagementPort } from './ports.ts'

export const WIRING_TABLES = [linkTable, lldpTable, addressTable, ...ROUTING_PROTOCOL_TABLES]

/** The interfaces whose subnet shows who is at the other end. A bridge's is often an anycast gateway. */
const ROUTED_TYPES: readonly unknown[] = ['eth', 'swp', 'bond', 'team', 'wireguard', 'gre', 'ipip', 'tun']

interface DataPort {
  readonly isUp: boolean
  /** Its bond, or the port itself. */
  readonly bundle: string
  readonly subnet: string | undefined
  /** False without an address, a master, a subinterface and a routing protocol. */
  readonly isUsed: boolean
}

/**
 * The routed ports of each router, with the name of their BGP peer. A stopped daemon has no rows, which must
 * not make its unnumbered ports look spare.
 */
class RoutedPorts extends Map<string, ReadonlyMap<string, string>> {
  static readonly outlivesGaps = true
}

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
      isUsed: isUsed(link),
    },
  ])
  const hasSegments =
    links.some(({ type }) => type === 'vxlan' || type === 'bridge') || links.some(isSwitched)
  const isSwitch = isPolled || links.some(({ type }) => type === 'swp')
  return { ports: new Map(ports), isRouter: memory.has(hostname), hasSegments, isSwitch }
})

/** True for a host's port that has nothing configured, while another of its cables is in use. */
export function isSparePort(snapshot: NetworkState, neighbors: NeighborMemory, port: PortName): boolean {
  if (!snapshot.hasAgent(port.hostname)) return false
  const { ports } = describeNode(snapshot, port.hostname)
  const cabled = neighbors.getNeighbors(port.hostname).keys()
  return ports.get(port.interface)?.isUsed === false && cabled.some((name) => ports.get(name)?.isUsed)
}

/**
 * Derives the graph from LLDP and, where a port has none, from its unnumbered BGP session or its subnet.
 * The cables of LLDP are left out while they are down.
 */
export function describeWiring(snapshot: NetworkState): Wiring {
  const neighbors = NeighborMemory.of(snapshot)
  const nodes = new Map(snapshot.hostnames.map((hostname) => [hostname, describeNode(snapshot, hostname)]))
  const routed = snapshot.keep(RoutedPorts)
  for (const hostname of routed.keys()) if (!nodes.has(hostname)) routed.delete(hostname)
  const links: Wiring['links'][number][] = []
  const uncabled: (PortName & { readonly subnet: string })[] = []
  const peersByBundle = new Map<string, readonly string[]>()
  for (const [hostname, { ports }] of nodes) {
    for (const [name, { peerHostname, peerInterface }] of neighbors.getNeighbors(hostname)) {
      const [port, peer] = [ports.get(name), snapshot.resolveHost(peerHostname)]
      if (!port || peer === undefined) continue
      peersByBundle.set(`${hostname} ${port.bundle}`, [peer])
      const ends = [
        { hostname, interface: name },
        { hostname: peer, interface: peerInterface },
      ]
      const isUp = port.isUp && nodes.get(peer)?.ports.get(peerInterface)?.isUp
      if (isUp && hostname < peer && !ends.some((end) => isSparePort(snapshot, neighbors, end)))
        links.push([hostname, name, peer, peerInterface])
    }
    const sessions = new Map<string, number>()
    for (const [name, { subnet }] of ports) {
      if (peersByBundle.has(`${hostname} ${name}`)) continue
      const named = routed.get(hostname)?.get(name)
      const peer = named && snapshot.resolveHost(named)
      if (peer) peersByBundle.set(`${hostname} ${name}`, [peer])
      // Parallel sessions are paired in the order of their ports.
      if (peer) sessions.set(peer, (sessions.get(peer) ?? 0) + 1)
      const segment = peer ? `${[hostname, peer].sort()}/${sessions.get(peer)}` : subnet
      if (segment !== undefined) uncabled.push({ hostname, interface: name, subnet: segment })
    }
  }
  for (const [subnet, members] of Map.groupBy(uncabled, (port) => port.subnet)) {
    const [a, b, c] = members
    if (!a || !b) continue
    const hostnames = members.map(({ hostname }) => hostname)
    for (const { hostname, interface: name } of members) {
      peersByBundle.set(`${hostname} ${name}`, hostnames)
      if (c) links.push([hostname, name, subnet, hostname])
    }
    if (!c) links.push([a.hostname, a.interface, b.hostname, b.interface])
  }
  const isRouter = (hostname: string) => nodes.get(hostname)?.isRouter === true
  const listUsed = (hostname: string) =>
    [...nodes.get(hostname)!.ports.values()].filter((port) => port.isUsed)
  const isTransit = (hostname: string) => {
    const { hasSegments, isSwitch } = nodes.get(hostname)!
    const used = listUsed(hostname)
    const peers = used.map(
      ({ bundle, isUp }) => peersByBundle.get(`${hostname} ${bundle}`) ?? (isUp ? [''] : []),
    )
    if (hasSegments || !peers.flat().every(isRouter)) return false
    // A node with two uplinks is a routed host or a leaf, unless it is a switch between two leaves.
    return used.length > 2 || (isSwitch && peers.flat().some((peer) => nodes.get(peer)!.hasSegments))
  }
  const routers = snapshot.hostnames.filter(isRouter)
  const endHosts = snapshot.hostnames.filter(
    (hostname) => !isRouter(hostname) && new Set(listUsed(hostname).map(({ bundle }) => bundle)).size === 1,
  )
  return { links, routers, transitRouters: routers.filter(isTransit), endHosts }
}
