import { containsSubnet, parsePrefix } from '../../base/text/net/ip.ts'
import { toListItems } from '../../tables/core/table.ts'
import { type Nexthop, parseNexthop, routeTable } from '../../tables/l3/route.ts'
import { ROUTING_PROTOCOL_TABLES } from '../../tables/routing/protocols.ts'
import { vrrpTable } from '../../tables/routing/vrrp.ts'
import { EvaluationContext } from '../evaluate/context.ts'
import type { PathVerdict } from '../evaluate/expectation.ts'
import { evaluateOneWay, sendFromAll } from '../evaluate/one-way.ts'
import { getIpVersion, VXLAN_UDP_PORT } from '../forwarding/packet.ts'
import {
  type Decision,
  type Edge,
  type FlowEnd,
  type GraphNode,
  type HopLeg,
  State,
  toEndDecision,
  withEdges,
} from '../graph/elements.ts'
import type { Alteration, ForwardingGraph } from '../graph/forwarding-graph.ts'
import { toUdpKind } from '../graph/packet-kinds.ts'
import type { NetworkPaths } from '../graph/path-model.ts'
import type { NetworkState } from '../state/network-state.ts'
import type { Failure } from './failure.ts'
import type { Port, PortMap } from './port-map.ts'

/** What happens on some of the paths to a destination, as bits. */
export const FATE = {
  delivered: 1,
  dropped: 2,
  unknown: 4,
  /** Packets would still be sent into the failure, until routing or a standby reacts. */
  lost: 8,
  /** Likewise, by a node that learns no other route. The end names it. */
  stranded: 16,
  /** Packets would move to another installed path. */
  moved: 32,
  /** Packets would take a tunnel that is not known to work. */
  doubtful: 64,
} as const

const toFate = ({ mark, stop }: FlowEnd): number =>
  mark ?? FATE[!stop || stop.exit?.isHost ? 'delivered' : stop.verdict]

export const uniteEnds = (ends: Iterable<FlowEnd>): number =>
  [...ends].reduce((fate, end) => fate | toFate(end), 0)

/** True if packets would move to paths that are worse than those they have now. */
export function isDoubtful(before: number, after: number): boolean {
  const worse =
    before & FATE.delivered ? FATE.dropped | FATE.unknown : before & FATE.unknown ? FATE.dropped : 0
  return (after & FATE.doubtful) !== 0 || ((after & FATE.moved) !== 0 && (after & worse) !== 0)
}

const toMarker = (mark: number): FlowEnd => ({ hostname: '', mark })
const LOST = toMarker(FATE.lost)
const MOVED: FlowEnd = { ...toMarker(FATE.moved), isDetour: true }
const DOUBTFUL = toMarker(FATE.doubtful)

const NO_DECISION = toEndDecision({ hostname: '' })

/**
 * What becomes of an edge. A `diverted` one hands its packets to the others, and a `partial` one loses some.
 */
type EdgeEffect = 'kept' | 'diverted' | 'lost' | 'partial' | 'doubtful'

/** Ports that lose their traffic, and the ports of the same node that take it. */
export interface TrafficShift {
  readonly from: readonly Port[]
  readonly to: readonly Port[]
}

/**
 * Removes the edges that a failure takes from the forwarding graphs. A node reacts only to the loss of its
 * own carrier, so one that is further away keeps hashing packets toward a neighbor that has lost its last
 * next hop.
 */
export class FailedGraphs implements Alteration {
  /** The nodes that would lose a port. */
  readonly nodes: readonly GraphNode[]
  readonly untouched: (Decision | undefined)[] = []
  /** Evaluates the network as it would be. */
  readonly evaluation: EvaluationContext
  private readonly paths: NetworkPaths
  private readonly ports: PortMap
  private readonly failure: Failure
  private readonly adjacent: ReadonlySet<string>
  private readonly graphs = new Map<ForwardingGraph, ForwardingGraph>()
  private readonly altered = new Map<Decision, Decision>()
  /** The altered decisions that divert packets, with the states that make them. */
  private readonly diverting = new Map<Decision, State>()
  private readonly tunnels = new Map<string, number>()
  /** The paths of all VTEPs to each address of one. */
  private readonly underlays = new Map<string, readonly PathVerdict[]>()

  constructor(snapshot: NetworkState, paths: NetworkPaths, ports: PortMap, failure: Failure) {
    this.evaluation = EvaluationContext.withinAgents(snapshot, paths, this)
    this.paths = paths
    this.ports = ports
    this.failure = failure
    this.adjacent = new Set([...failure.nodes, ...failure.ports.values().map(({ hostname }) => hostname)])
    this.nodes = [...this.adjacent].map((hostname) => paths.graphs.nodes.getNode(hostname))
  }

  /** Returns a graph as it would be. */
  apply(graph: ForwardingGraph): ForwardingGraph {
    return this.graphs.get(graph) ?? this.graphs.set(graph, graph.derive(this)).get(graph)!
  }

  /** Returns what would become of a node's packets to an address, were none of them filtered. */
  findFate(hostname: string, vrf: string, ip: string): number {
    const { graphs } = this.paths
    const state = graphs.nodes.getState({ hostname, vrf }, getIpVersion(ip))
    return uniteEnds(this.apply(graphs.getGraph(ip)).listRoutedEnds(state))
  }

  /** Like `toFate`, but a stranded node that has a spare route to the address may still recover. */
  resolveFate(end: FlowEnd, ip: string): number {
    if (end.mark !== FATE.stranded) return toFate(end)
    const { hostname } = end
    const address = parsePrefix(ip)!
    // The rows also have the routes with a worse metric.
    const routes = this.paths.network.rowsIfKnown(routeTable, hostname).flatMap((row) => {
      const prefix = parsePrefix(String(row.prefix))
      if (row.vrf === 'mgmt' || !prefix || !containsSubnet(prefix, address)) return []
      return toListItems(row.nexthops)
        .map(parseNexthop)
        .map((hop) => ({ ...prefix, isGone: this.isGone(hostname, hop) }))
    })
    // A default route leads out of the network, and so replaces only another one.
    const isSpecific = routes.some(({ isGone, length }) => isGone && length > 0)
    return routes.some(({ isGone, length }) => !isGone && (length > 0 || !isSpecific))
      ? FATE.lost
      : FATE.stranded
  }

  alter(state: State, decision: Decision): Decision {
    if (decision.kind !== 'forward') return decision
    let altered = this.altered.get(decision)
    if (!altered) {
      altered = this.removeEdges(state, decision)
      this.altered.set(decision, altered)
    }
    return altered
  }

  isHarmless(state: State, graph: ForwardingGraph): boolean {
    const decision = graph.decide(state)
    const { edges } = this.alter(state, decision)
    // No edge that remains leads to a failed node.
    if (edges === decision.edges || decision.isJunction || this.failure.nodes.has(state.node.hostname))
      return true
    const [only, other] = graph.findFate(state)
    const isSafe = only !== undefined && !other && (only instanceof State || !only.stop)
    return isSafe && edges.every(({ to }) => to instanceof State || to === MOVED || to === only)
  }

  isAdjacent(hostname: string): boolean {
    return this.adjacent.has(hostname)
  }

  listShifts(): TrafficShift[] {
    const { ports, failure } = this
    const listPorts = (edges: readonly Edge[]) => [
      ...new Set(
        edges.flatMap(({ legs: [leg] }) =>
          leg?.outPort ? ports.find({ hostname: leg.from, interface: leg.outPort }) : [],
        ),
      ),
    ]
    const routed = [...this.diverting.keys()].map(({ edges }) => ({
      from: listPorts(edges.filter(({ to }) => to === MOVED)),
      to: listPorts(edges.filter(({ to }) => to instanceof State || to.mark === undefined)),
    }))
    const bonded = [...failure.ports].map((port) => ({
      from: [port],
      to: port.isActive ? ports.listBundle(port) : [],
    }))
    const shifts = [...bonded, ...routed]
      .map(({ from, to }) => ({
        from: from.filter((port) => failure.ports.has(port)),
        to: to.filter((port) => !failure.ports.has(port)),
      }))
      .filter(({ from, to }) => from.length > 0 && to.length > 0)
    const describe = (some: readonly Port[]) =>
      some.map((port) => `${port.hostname} ${port.interface}`).sort()
    return [
      ...new Map(shifts.map((shift) => [`${describe(shift.from)} ${describe(shift.to)}`, shift])).values(),
    ]
  }

  /** Returns the ports on the paths that the diverted packets would take. */
  *findDetour(isFollowed: boolean): Generator<void, Set<Port>> {
    const decisions = new Set<Decision>()
    const starts = new Set(this.diverting.values())
    for (const base of isFollowed && starts.size > 0 ? this.graphs.keys() : []) {
      const decide = (state: State) => this.alter(state, base.findDecision(state) ?? NO_DECISION)
      const states = new Set(starts.values().filter((state) => this.diverting.has(decide(state))))
      for (const state of states) {
        const decision = decide(state)
        decisions.add(decision)
        for (const { to } of decision.edges) if (to instanceof State) states.add(to)
      }
      yield
    }
    const edges = new Set(decisions.values().flatMap((decision) => decision.edges))
    const legs = edges
      .values()
      .flatMap(({ to, legs: own }) => (to instanceof State || to.mark === undefined ? own : []))
    const crossed = legs.flatMap(({ from, outPort }) =>
      outPort ? this.ports.find({ hostname: from, interface: outPort }) : [],
    )
    const all = [...crossed, ...this.listShifts().flatMap(({ to }) => to)].filter(
      (port) => !this.failure.ports.has(port),
    )
    return new Set(all.flatMap((port) => [port, port.peer ?? port]))
  }

  private removeEdges(state: State, decision: Decision): Decision {
    const { hostname } = state.node
    const effects = decision.edges.map((edge) => this.findEffect(edge))
    if (!this.adjacent.has(hostname) && effects.every((effect) => effect === 'kept')) return decision
    const byHop = Map.groupBy(
      decision.edges.keys(),
      (i) => `${decision.edges[i]!.nextHop?.gateway} ${decision.edges[i]!.nextHop?.interface}`,
    )
    for (const indexes of byHop.values()) {
      const { nextHop, vtep } = decision.edges[indexes[0]!]!
      const isDown = !vtep && nextHop !== undefined && this.losesCarrier(hostname, nextHop.interface)
      if (!isDown && !indexes.every((i) => effects[i] === 'diverted')) continue
      // The kernel keeps using the next hop of a static route that has no carrier.
      for (const i of indexes) effects[i] = isDown && decision.isLearned ? 'diverted' : 'lost'
    }
    if (effects.every((effect) => effect === 'kept')) return decision
    const lost = this.isStranded(hostname, decision) ? { hostname, mark: FATE.stranded } : LOST
    const hasOther = effects.some((effect) => effect !== 'diverted')
    const edges = decision.edges.flatMap((edge, i): Edge[] => {
      if (effects[i] === 'kept') return [edge]
      if (effects[i] === 'doubtful') return [edge, { ...edge, to: DOUBTFUL }]
      if (effects[i] === 'partial') return [edge, { ...edge, to: LOST }]
      return [{ ...edge, to: effects[i] === 'diverted' && hasOther ? MOVED : lost }]
    })
    const altered = withEdges(decision, edges)
    if (edges.some(({ to }) => to === MOVED)) this.diverting.set(altered, state)
    return altered
  }

  private losesCarrier(hostname: string, name: string): boolean {
    if (!this.adjacent.has(hostname)) return false
    const parent = this.paths.network.links(hostname).get(name)?.parent
    const own = this.ports.find({ hostname, interface: name })
    const carriers = own.length > 0 || !parent ? own : this.ports.find({ hostname, interface: parent })
    return carriers.length > 0 && carriers.every((port) => this.failure.ports.has(port))
  }

  /** True if a node loses all these next hops, and runs no protocol that could react. */
  private isStranded(hostname: string, { edges, isLearned }: Decision): boolean {
    const { network } = this.paths
    const mayReact = [...ROUTING_PROTOCOL_TABLES, vrrpTable].some(
      (table) => network.rowsIfKnown(table, hostname).length > 0,
    )
    return (
      (!isLearned || this.ports.list(hostname).length === 1) &&
      !mayReact &&
      !network.isPolled(hostname) &&
      edges.every(({ nextHop }) => this.isGone(hostname, nextHop))
    )
  }

  isGone(hostname: string, hop: Nexthop | undefined): boolean {
    return hop !== undefined && (this.losesCarrier(hostname, hop.interface) || this.losesAddress(hop.gateway))
  }

  /** True if only failed nodes have an address, and none of them hands it over with VRRP. */
  private losesAddress(ip: string | undefined): boolean {
    const { network } = this.paths
    const owners = ip === undefined ? [] : network.findPortsByIp(ip)
    const keepsIt = (hostname: string) =>
      !this.failure.nodes.has(hostname) ||
      network.isPolled(hostname) ||
      network.rowsIfKnown(vrrpTable, hostname).length > 0
    return owners.length > 0 && !owners.some(({ hostname }) => keepsIt(hostname))
  }

  private findEffect({ legs, vtep }: Edge): EdgeEffect {
    if (vtep) return this.failure.nodes.has(vtep.hostname) ? 'diverted' : 'kept'
    let effect: EdgeEffect = 'kept'
    for (const leg of legs) {
      const next = leg.outPort === null ? this.crossTunnel(leg) : this.crossCable(leg)
      if (next === 'lost' || (next === 'diverted' && effect === 'kept')) return next
      if (next === 'diverted') return effect
      if (next !== 'kept' && effect !== 'partial') effect = next
    }
    return effect
  }

  private crossTunnel({ from, to = '', tunnel }: HopLeg): EdgeEffect {
    if (!tunnel) return 'doubtful'
    const key = `${from} ${tunnel.source} ${tunnel.destination}`
    // An underlay that leads into this tunnel again finds that.
    if (!this.tunnels.has(key))
      this.tunnels.set(key, FATE.doubtful).set(key, this.findTunnelFate(from, tunnel))
    const fate = this.tunnels.get(key)!
    if (fate & (FATE.lost | FATE.stranded)) return fate & FATE.delivered ? 'partial' : 'lost'
    if (isDoubtful(FATE.delivered, fate) || !(fate & FATE.delivered)) return 'doubtful'
    // The underlay still delivers, so another node has the same VTEP address.
    return this.failure.nodes.has(to) ? 'diverted' : 'kept'
  }

  private findTunnelFate(from: string, { source = '', destination }: NonNullable<HopLeg['tunnel']>): number {
    const vteps = this.paths.graphs.getVtepList(getIpVersion(destination))
    const index = vteps.findSource(from, source)
    if (this.evaluation.getGraph(destination).isBusy) return FATE.doubtful
    if (index === undefined) return this.findFate(from, 'default', destination)
    const transmission = sendFromAll(vteps, toUdpKind(VXLAN_UDP_PORT))
    if (!this.underlays.has(destination))
      this.underlays.set(
        destination,
        evaluateOneWay(this.evaluation, transmission, { ip: destination, owners: [] }),
      )
    return uniteEnds(
      this.underlays.get(destination)!.flatMap(({ end, sources }) => (sources.has(index) ? end : [])),
    )
  }

  private crossCable({ from, outPort, to = '', inPort }: HopLeg): EdgeEffect {
    if (!this.adjacent.has(from) && !this.adjacent.has(to)) return 'kept'
    const isUp = (port: Port) => !this.failure.ports.has(port)
    const sending = this.ports.find({ hostname: from, interface: outPort! })
    const receiving = this.ports.find({ hostname: to, interface: inPort ?? '' })
    const isFarEndUp = !this.failure.nodes.has(to) && receiving.every(isUp)
    if (sending.every(isUp)) return isFarEndUp ? 'kept' : 'lost'
    const others = this.ports.listBundle(sending[0]!).filter(isUp)
    if (others.length === 0) return 'lost'
    if (!others.some(({ peer }) => peer?.hostname === sending[0]!.peer?.hostname)) return 'diverted'
    return this.failure.nodes.has(to) ? 'lost' : 'kept'
  }
}
