import type { LinkState, TopologyLink } from '../../../src/protocol/query/topology.ts'
import { ENDPOINT_LEVELS, type EndpointRow, parseAttachment } from '../../lib/endpoints.ts'
import { type MapGraph, type MapNode, toGraph } from './graph.ts'

/**
 * Adds the Internet, and one node for the hosts without an agent behind each port. A port with an LLDP
 * neighbor has a node already, which gets their addresses.
 */
export function addEndpoints(graph: MapGraph, all: readonly EndpointRow[]): MapGraph {
  const nodes = new Map(graph.nodes)
  const peers = new Map<string, string | null>(
    graph.bundles.flatMap(({ links }) =>
      links.flatMap((link) => [
        [`${link.hostname} ${link.interface}`, link.peerHostname] as const,
        [`${link.peerHostname} ${link.peerInterface}`, link.hostname] as const,
      ]),
    ),
  )
  const links: TopologyLink[] = []
  const shown = all.filter(({ kind, name }) => kind === 'host without agent' || name === 'Internet')
  const toPlace = ({ name, attachedTo }: EndpointRow) => (name === 'Internet' ? name : attachedTo.join())
  for (const endpoints of Map.groupBy(shown, toPlace).values()) {
    const worst = endpoints[0]!
    const ports = [...new Set(endpoints.flatMap(({ attachedTo }) => attachedTo))]
    const peer = nodes.get(peers.get(ports[0] ?? '') ?? '')
    if (peer) {
      const known = [...(peer.endpoints ?? []), ...endpoints]
      const isLost = peer.agentStatus === undefined && worst.state === 'lost'
      nodes.set(peer.hostname, { ...peer, endpoints: known, ...(isLost && { level: 'bad' }) })
      continue
    }
    const node = toNode(endpoints, nodes)
    nodes.set(node.hostname, node)
    const state: LinkState = worst.state === 'verified' ? 'up' : 'unknown'
    for (const port of ports.map(parseAttachment).filter(({ hostname }) => nodes.has(hostname)))
      links.push({
        ...port,
        ...{ peerHostname: node.hostname, peerInterface: '', state, reason: worst.reason ?? worst.state },
        ...{ since: null, bitsPerSecond: null, utilization: null, problems: [] },
      })
  }
  const added = toGraph({ nodes: [], links, faults: [] }).bundles.map((bundle) => ({
    ...bundle,
    isLearned: true,
  }))
  return { nodes, bundles: [...graph.bundles, ...added] }
}

function toNode(endpoints: readonly EndpointRow[], taken: ReadonlyMap<string, MapNode>): MapNode {
  const { name, state, attachedTo } = endpoints[0]!
  const others = new Set(endpoints.map((one) => one.name)).size - 1
  const label = others > 0 ? `${name} +${others}` : name
  return {
    // Two VRFs can have the same address.
    hostname: taken.has(label) ? `${label} (${attachedTo[0]})` : label,
    agentStatus: undefined,
    tier: 0,
    level: ENDPOINT_LEVELS[state] ?? 'unknown',
    ...{ utilization: null, lossPercent: null, problems: [] },
    endpoints,
    isLearned: true,
  }
}
