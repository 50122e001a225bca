import { isDeepStrictEqual } from 'node:util'
import type { PortName, Wiring } from '../../protocol/alerts/diagnosis.ts'
import type { NetworkState } from '../state/network-state.ts'
import { CableGraph } from './cable-graph.ts'
import { describeNode, RoutedPorts } from './data-ports.ts'
import { NeighborMemory } from './neighbor-memory.ts'
import { formatPort } from './ports.ts'

/** True for a host's port that has nothing configured, while another of its cables is in use. */
export function isSparePort(snapshot: NetworkState, neighbors: NeighborMemory, port: PortName): boolean {
  if (!snapshot.hasAgent(port.hostname)) return false
  const { ports } = describeNode(snapshot, port.hostname)
  const cabled = neighbors.getNeighbors(port.hostname).keys()
  return ports.get(port.interface)?.isUsed === false && cabled.some((name) => ports.get(name)?.isUsed)
}

/** Most changes of a link, such as that of its MTU, leave the wiring as it is. */
class LastWiring {
  cables: readonly unknown[] = []
  nodes: readonly unknown[] = []
  wiring: Wiring | undefined
}

/** Serializes the cable graph for alerting. The cables of LLDP are left out while they are down. */
export function describeWiring(snapshot: NetworkState): Wiring {
  const cables = new CableGraph(snapshot)
  const neighbors = NeighborMemory.of(snapshot)
  const nodes = new Map(snapshot.hostnames.map((hostname) => [hostname, describeNode(snapshot, hostname)]))
  const routed = snapshot.keep(RoutedPorts)
  for (const hostname of routed.keys()) if (!nodes.has(hostname)) routed.delete(hostname)
  const last = snapshot.keep(LastWiring)
  const inputs = { cables: [...cables.identify(), neighbors.revision], nodes: [...nodes] }
  const isSame =
    inputs.cables.every((one, i) => one === last.cables[i]) && isDeepStrictEqual(inputs.nodes, last.nodes)
  if (!isSame) last.wiring = buildWiring(snapshot, cables, neighbors, nodes)
  return Object.assign(last, inputs).wiring!
}

function buildWiring(
  snapshot: NetworkState,
  cables: CableGraph,
  neighbors: NeighborMemory,
  nodes: ReadonlyMap<string, ReturnType<typeof describeNode>>,
): Wiring {
  const links: Wiring['links'][number][] = []
  const uncabled: (PortName & { readonly subnet: string })[] = []
  const peersByBundle = new Map<string, readonly string[]>()
  for (const [hostname, { ports }] of nodes) {
    for (const [name, { isUp, bundle }] of ports) {
      const port = { hostname, interface: name }
      for (const peer of cables.listNeighbors(port, neighbors)) {
        if (!nodes.has(peer.hostname) || cables.shareLan(port, peer)) continue
        peersByBundle.set(`${hostname} ${bundle}`, [peer.hostname])
        const isLive =
          isUp && hostname < peer.hostname && nodes.get(peer.hostname)!.ports.get(peer.interface)?.isUp
        if (isLive && ![port, peer].some((end) => isSparePort(snapshot, neighbors, end)))
          links.push([hostname, name, peer.hostname, peer.interface])
      }
    }
    for (const [name, { sessionPeer }] of ports) {
      const port = { hostname, interface: name }
      const subnet = peersByBundle.has(formatPort(port)) ? undefined : cables.findSegment(port)
      if (subnet === undefined) continue
      uncabled.push({ ...port, subnet })
      // The far end may have forgotten the name of a session that has failed.
      const peer = sessionPeer && snapshot.resolveHost(sessionPeer)
      if (peer) peersByBundle.set(formatPort(port), [peer])
    }
  }
  for (const [subnet, members] of Map.groupBy(uncabled, (port) => port.subnet)) {
    const [a, b, c] = members
    if (!a || !b) continue
    const hostnames = members.map(({ hostname }) => hostname)
    for (const port of members) peersByBundle.set(formatPort(port), hostnames)
    // The unnumbered ports of a router all have the address of its loopback.
    if (hostnames.every((hostname) => hostname === a.hostname)) continue
    if (c) for (const { hostname, interface: name } of members) links.push([hostname, name, subnet, hostname])
    else links.push([a.hostname, a.interface, b.hostname, b.interface])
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
