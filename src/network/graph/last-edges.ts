import { getIpVersion, type RoutingPoint } from '../forwarding/packet.ts'
import { type Destination, type FlowEnd, State } from './elements.ts'
import type { GraphStore } from './graph-store.ts'

/** Two nodes at the ends of a cable, in the direction of the packets. */
type NodeEdge = readonly [from: string, to: string]

/**
 * Finds the cables at which a loss begins. Of the edges that some nodes last delivered over, they are those
 * that lead to a node which still delivers. Returns none if the graph has never seen these nodes deliver.
 */
export function findLastEdges(
  graphs: GraphStore,
  { ip, isPrefix }: Destination,
  starts: readonly RoutingPoint[],
): { readonly edges?: NodeEdge[]; readonly edgeUsers?: string[] } {
  const graph = graphs.getGraph(ip, isPrefix)
  const fallbacks = new Map<State, boolean>()
  const fallsBack = (state: State): boolean => {
    if (fallbacks.has(state)) return fallbacks.get(state)!
    fallbacks.set(state, false)
    const decision = graph.decide(state)
    const isFallback =
      graph.hasFallenBack(state, decision) ||
      decision.edges.some(({ to }) => to instanceof State && fallsBack(to))
    return fallbacks.set(state, isFallback).get(state)!
  }
  // What a default route takes out of the network, in place of a lost route, is not delivered.
  const works = (to: State | FlowEnd) =>
    to instanceof State
      ? graph.listRoutedEnds(to).every(({ stop }) => !stop || (stop.verdict !== 'dropped' && !fallsBack(to)))
      : to.stop?.verdict !== 'dropped'
  const found = new Map<string, NodeEdge>()
  const tunnels = new Map<string, RoutingPoint[]>()
  const enterTunnel = (vtep: string, hostname: string) =>
    (tunnels.get(vtep) ?? tunnels.set(vtep, []).get(vtep)!).push({ hostname, vrf: 'default' })
  // A node with rules has a state for each kind of ingress.
  const states = new Set(
    starts.flatMap(({ hostname, vrf }) =>
      [...graphs.nodes.getNode(hostname).states.values()].filter(
        (state) => state.at.vrf === vrf && state.version === getIpVersion(ip) && graph.findReplaced(state),
      ),
    ),
  )
  const edgeUsers = [...new Set(states.values().map(({ node }) => node.hostname))]
  for (const state of states)
    for (const { to, legs, vtep } of works(state)
      ? []
      : (graph.findReplaced(state) ?? graph.decide(state)).edges) {
      if (to instanceof State && !works(to)) states.add(to)
      else if (vtep) enterTunnel(vtep.ip, state.node.hostname)
      else
        for (const { from, to: next, tunnel } of legs)
          if (tunnel) enterTunnel(tunnel.destination, from)
          else if (next !== undefined) found.set(`${from} ${next}`, [from, next])
    }
  for (const [vtep, senders] of tunnels)
    for (const edge of vtep === ip && !isPrefix
      ? []
      : (findLastEdges(graphs, { ip: vtep, isPrefix: false }, senders).edges ?? []))
      found.set(edge.join(' '), edge)
  return found.size > 0 ? { edges: [...found.values()], edgeUsers } : {}
}
