import type { Packet } from '../forwarding/packet.ts'
import { toDrop } from '../forwarding/path-outcomes.ts'
import { crossPorts } from '../forwarding/port-filters.ts'
import type { Decision, Dependency, Edge, Fate, FlowEnd } from './elements.ts'
import { State, toEndDecision } from './elements.ts'
import {
  type FilterGuards,
  type FilterStage,
  type FlowAddress,
  type PacketKind,
  toPacket,
} from './filter-guards.ts'
import { type ForwardingGraph, toLoopEnd } from './forwarding-graph.ts'
import type { NodeIndex } from './node-index.ts'
import { listRuleBounds, SourceList } from './source-list.ts'
import { partition, type SourceSet } from './source-set.ts'

export interface FlowContext {
  readonly nodes: NodeIndex
  readonly guards: FilterGuards
  getGraph(ip: string): ForwardingGraph
}

/** The sources that arrive at a junction, and those of them that get across one of its edges. */
interface Crossing {
  readonly arrived: SourceSet
  readonly passed: Map<Edge, SourceSet>
}

/** What remains to be done at a node: everything from its route lookup on, or from a stage on an edge. */
type Resumption =
  | { readonly isSent: boolean }
  | { readonly edge: Edge; readonly stages: readonly FilterStage[] }

/**
 * Moves sets of sources through the junctions of one graph. The states between two junctions treat all
 * packets alike, so a set skips them.
 */
export class Flow {
  readonly ends = new Map<FlowEnd, SourceSet>()
  readonly crossings = new Map<State, Crossing>()
  /** What the result depends on. */
  readonly dependencies: Set<Dependency>
  private readonly context: FlowContext
  private readonly graph: ForwardingGraph
  private readonly sources: SourceList
  private readonly kind: PacketKind
  private readonly destination: FlowAddress
  private readonly pending = new Map<State, SourceSet>()
  /** The flow before NAT, and the state that translated it. */
  private readonly origin: { readonly flow: Flow; readonly state: State } | undefined

  constructor(
    context: FlowContext,
    graph: ForwardingGraph,
    sources: SourceList,
    kind: PacketKind,
    origin?: Flow['origin'],
  ) {
    this.context = context
    this.graph = graph
    this.sources = sources
    this.kind = kind
    this.origin = origin
    this.destination = { ip: graph.destination.ip, bits: graph.bits }
    this.dependencies = (origin?.flow.dependencies ?? new Set<Dependency>()).add(graph)
  }

  send(fate: Fate, sources: SourceSet): void {
    for (const exit of fate) {
      const sets: Map<State | FlowEnd, SourceSet> = exit instanceof State ? this.pending : this.ends
      sets.set(exit, sets.get(exit)?.addAll(sources) ?? sources.clone())
    }
  }

  /** True if nothing on a decision's edges stops or changes the packets of one source, which starts there. */
  passes(state: State, { kind, edges }: Decision, index: number): boolean {
    const source = this.toAddress(index)
    const { guards } = this.context
    const stages = DEPARTURE.filter((stage) => kind === 'forward' && guards.hasRules(state, stage))
    return (
      kind !== 'rules' &&
      // The sender has no agent, so the rules for what its node receives apply.
      state.at.ingress === undefined &&
      edges.every(
        (edge) =>
          !edge.arrival?.ports &&
          !edge.arrival?.checkSource &&
          !this.findRejected(edge)?.has(index) &&
          stages.every((stage) => !guards.run(state, stage, edge, this.kind, source, this.destination)),
      )
    )
  }

  run(): this {
    // A map iterates over the entries that are added meanwhile. Only new sources go on, so a loop ends.
    for (const [state, incoming] of this.pending) {
      this.pending.delete(state)
      const known = this.crossings.get(state)
      const fresh = known ? incoming.subtract(known.arrived) : incoming
      if (fresh.isEmpty) continue
      if (known) known.arrived.addAll(fresh)
      else this.crossings.set(state, { arrived: fresh.clone(), passed: new Map() })
      this.dependencies.add(state.node)
      this.route(state, this.filter(state, 'receive', undefined, fresh, { isSent: false }), false)
    }
    if (this.crossings.size > 0) this.endLoops()
    return this
  }

  private route(state: State, sources: SourceSet, isSent: boolean): void {
    const decision = this.graph.decide(state)
    if (decision.kind !== 'rules') {
      this.follow(state, decision, sources, isSent)
      return
    }
    const bounds = listRuleBounds(
      this.context.nodes.network.getRouter(state.node.hostname),
      state.version,
      'from',
    )
    for (const all of this.sources.classify(bounds, bounds.join())) {
      const first = sources.findFirst(all)
      if (first === undefined) continue
      const packet = toPacket(this.kind, this.sources.items[first]!.ip, this.destination.ip, '')
      this.follow(state, this.graph.decide(state, packet), sources.intersect(all), isSent)
    }
  }

  private follow(state: State, { kind, edges }: Decision, sources: SourceSet, isSent: boolean): void {
    const stages = kind === 'deliver' ? DELIVERY : kind === 'stop' ? [] : DEPARTURE.slice(Number(isSent))
    for (const edge of edges) this.depart(state, edge, stages, sources)
  }

  private depart(state: State, edge: Edge, stages: readonly FilterStage[], sources: SourceSet): void {
    let passing = sources
    for (const [i, stage] of stages.entries())
      passing = this.filter(
        state,
        stage,
        edge,
        passing,
        stage === 'send' ? { isSent: true } : { edge, stages: stages.slice(i + 1) },
      )
    passing = this.arrive(edge, passing)
    if (passing.isEmpty) return
    this.recordPassing(state, edge, passing)
    this.send(this.graph.findFate(edge.to), passing)
  }

  private recordPassing(state: State, edge: Edge, sources: SourceSet): void {
    const passed = this.crossings.get(state)?.passed
    passed?.set(edge, passed.get(edge)?.addAll(sources) ?? sources.clone())
  }

  /** Applies a node's rules, and returns the sources that pass unchanged. */
  private filter(
    state: State,
    stage: FilterStage,
    edge: Edge | undefined,
    sources: SourceSet,
    rest: Resumption,
  ): SourceSet {
    const { guards } = this.context
    if (!guards.hasRules(state, stage)) return sources
    const { hostname } = state.node
    let passing = sources
    for (const all of this.classify(state, sources)) {
      const first = sources.findFirst(all)
      const result =
        first === undefined
          ? undefined
          : guards.run(state, stage, edge, this.kind, this.toAddress(first), this.destination)
      if (!result) continue
      const members = sources.intersect(all)
      if (result.untrackedStop) {
        this.send([{ hostname, stop: result.untrackedStop, needsRequest: true }], members)
        continue
      }
      passing = passing.subtract(members)
      if (result.stop) this.send([{ hostname, stop: result.stop }], members)
      else this.followTranslated(state, rest, result.packet, members)
    }
    return passing
  }

  /**
   * What a node sends has its own classes: the other sources come from another VRF, and were filtered there.
   */
  private classify({ node, at }: State, sources: SourceSet): readonly SourceSet[] {
    const { addressBounds, addressKey } = this.context.nodes.getFacts(node).ruleset!
    if (
      at.ingress !== undefined ||
      (this.origin?.state.node === node && this.origin.state.at.ingress === undefined)
    )
      return this.sources.classify(addressBounds, addressKey)
    return sources.list().flatMap((i) => {
      const { hostname, vrf } = this.sources.items[i]!
      return hostname === at.hostname && vrf === at.vrf ? this.sources.createSet().add(i) : []
    })
  }

  /** Applies what is on an edge itself: the filters of ports, a tunnel's gate, and `rp_filter`. */
  private arrive(edge: Edge, sources: SourceSet): SourceSet {
    const { arrival } = edge
    if (!arrival) return sources
    const { nodes } = this.context
    let passing = sources
    const stop = (
      hostname: string,
      all: SourceSet | undefined,
      findStop: (ip: string) => FlowEnd['stop'],
    ) => {
      const first = all && passing.findFirst(all)
      const found = first === undefined ? undefined : findStop(this.sources.items[first]!.ip)
      if (!found) return
      this.send([{ hostname, stop: found }], passing.intersect(all!))
      passing = passing.subtract(all!)
    }
    for (const port of arrival.ports ?? []) {
      const node = nodes.getNode(port.hostname)
      // During an update, a tunnel may be followed over edges that are about to be replaced.
      const ruleset = nodes.network.getFilter(port.hostname)?.ruleset
      this.dependencies.add(node)
      for (const all of ruleset ? this.sources.classify(ruleset.addressBounds, ruleset.addressKey) : [])
        stop(
          port.hostname,
          all,
          (ip) => crossPorts(nodes.network, [port], toPacket(this.kind, ip, this.destination.ip, '')).stop,
        )
    }
    const { hostname, ingress = '', checkSource } = arrival
    if (checkSource) stop(hostname, this.sources.findRefused(checkSource), checkSource)
    stop(hostname, this.findRejected(edge), (ip) => toDrop('rp-filter', { hostname, interface: ingress, ip }))
    return passing
  }

  /** Returns the sources that `rp_filter` rejects at the end of an edge, if any. */
  findRejected({ arrival }: Edge): SourceSet | undefined {
    if (!arrival?.validatesSources) return undefined
    const node = this.context.nodes.getNode(arrival.hostname)
    if (this.context.nodes.getFacts(node).blocker) return undefined
    const rejected = this.sources.findRejected(node, arrival, this.destination)
    this.dependencies.add(node).add(node.reverseRoutes!)
    return rejected
  }

  /** Continues with the packet that NAT has made, in the graph of its destination. */
  private followTranslated(state: State, rest: Resumption, packet: Packet, members: SourceSet): void {
    const { context, sources } = this
    if (this.hasPassed(state, this.destination.ip)) {
      this.send([toLoopEnd([state])], members)
      return
    }
    const { destination, transport, translations = [] } = packet
    const ip = translations.slice(this.kind.translations?.length).findLast(({ side }) => side === 'source')
      ?.to.ip
    const list =
      ip === undefined
        ? sources
        : new SourceList(context.nodes, [{ hostname: '', vrf: '', ip }], sources.version)
    const moving = ip === undefined ? members : list.createSet().add(0)
    // `rp_filter` reads the routes to the new source.
    if (ip !== undefined) this.dependencies.add(context.getGraph(ip))
    const flow = new Flow(
      context,
      this.findGraph(destination),
      list,
      { ...this.kind, transport, translations },
      { flow: this, state },
    )
    if ('edge' in rest) flow.depart(state, rest.edge, rest.stages, moving)
    else flow.route(state, moving, rest.isSent)
    for (const [end, ended] of flow.run().ends) {
      const reaching = ip === undefined ? ended : members
      this.send([(end.stop && !end.stop.exit) || end.mark ? end : { ...end, isTranslated: true }], reaching)
    }
    const mayArrive = flow.ends.keys().some(({ stop }) => stop?.verdict !== 'dropped')
    if (mayArrive) this.recordPassing(state, 'edge' in rest ? rest.edge : REDIRECTED, members)
  }

  private findGraph(ip: string): ForwardingGraph {
    if (ip === this.destination.ip) return this.graph
    const [graph, { alteration }] = [this.context.getGraph(ip), this.graph]
    return alteration?.apply(graph) ?? graph
  }

  /** A node translates a packet at most twice, so a third time it has come back. */
  private hasPassed(state: State, ip: string, times = 2): boolean {
    const { origin } = this
    const remaining = times - Number(origin?.state === state && origin.flow.destination.ip === ip)
    return remaining === 0 || (origin?.flow.hasPassed(state, ip, remaining) ?? false)
  }

  /** Rules can send different sources around a cycle in which none of them loops. */
  private endLoops(): void {
    let links = [...this.crossings].flatMap(([from, { passed }]) =>
      [...passed].flatMap(([edge, sources]) =>
        this.graph.findFate(edge.to).flatMap((to) => (to instanceof State ? { from, to, sources } : [])),
      ),
    )
    // Peel off the links that nothing enters or leaves: first whole, which is cheap, and then by source.
    for (let count = Infinity; links.length < count; ) {
      count = links.length
      const [left, entered] = [new Set(links.map(({ from }) => from)), new Set(links.map(({ to }) => to))]
      links = links.filter(({ from, to }) => entered.has(from) && left.has(to))
    }
    const collect = (end: 'from' | 'to') => {
      const sets = new Map<State, SourceSet>()
      for (const link of links)
        sets.set(link[end], sets.get(link[end])?.addAll(link.sources) ?? link.sources.clone())
      return sets
    }
    const countSources = () => links.reduce((sum, { sources }) => sum + sources.size, 0)
    const none = this.sources.createSet()
    for (let count = Infinity; countSources() < count; ) {
      count = countSources()
      const [leaving, entering] = [collect('from'), collect('to')]
      links = links
        .map(({ from, to, sources }) => ({
          from,
          to,
          sources: sources.intersect(entering.get(from) ?? none).intersect(leaving.get(to) ?? none),
        }))
        .filter(({ sources }) => !sources.isEmpty)
    }
    const looping = [...collect('from')]
    for (const members of partition(looping.map(([, sources]) => sources))) {
      const states = looping.flatMap(([state, sources]) => (sources.has(members.findFirst()!) ? state : []))
      this.send([toLoopEnd(states)], members)
    }
  }

  private toAddress(index: number): FlowAddress {
    return { ip: this.sources.items[index]!.ip, bits: this.sources.bits[index]! }
  }
}

/** Stands for the way of packets that get another destination. */
const REDIRECTED = toEndDecision({ hostname: '', isTranslated: true }).edges[0]!
const DELIVERY: readonly FilterStage[] = ['deliver']
const DEPARTURE: readonly FilterStage[] = ['send', 'transmit']
