import { isEveryPacket, type NodeRule, type Packet, VXLAN_UDP_PORT } from '../forwarding/packet.ts'
import type { PathStop } from '../forwarding/path.ts'
import { toDrop, toUnknown, untraceableReasons } from '../forwarding/path-outcomes.ts'
import { crossPort } from '../forwarding/port-filters.ts'
import { getFact } from '../forwarding/stop-traits.ts'
import type { Input } from '../memo/memo.ts'
import type { Decision, Edge, Fate, FlowEnd } from './elements.ts'
import { State, toEndDecision } from './elements.ts'
import {
  type FilterGuards,
  type FilterStage,
  type FlowAddress,
  type GuardResult,
  isLeak,
  type NodeMark,
  toPacket,
} from './filter-guards.ts'
import { type ForwardingGraph, toLoopEnd } from './forwarding-graph.ts'
import type { NodeIndex } from './node-index.ts'
import type { PacketKind } from './packet-kinds.ts'
import { listRuleBounds, SourceList } from './source-list.ts'
import { partition, SourceSet } from './source-set.ts'
import { type FilterPlace, groupByTtl, USUAL_TTL } from './ttl-groups.ts'

export interface FlowContext {
  readonly nodes: NodeIndex
  readonly guards: FilterGuards
  getGraph(ip: string): ForwardingGraph
  /** Returns the input that stands for all routes to an address. */
  watchRoutes(ip: string): Input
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

/** Each undecided rule on a path multiplies the work. */
const MAX_NESTED_GUESSES = 4

/**
 * Moves sets of sources through the junctions of one graph. The states between two junctions treat all
 * packets alike, so a set skips them.
 */
export class Flow {
  readonly ends = new Map<FlowEnd, SourceSet>()
  readonly crossings = new Map<State, Crossing>()
  private readonly context: FlowContext
  private readonly graph: ForwardingGraph
  private readonly sources: SourceList
  private readonly kind: PacketKind
  private readonly destination: FlowAddress
  private readonly pending = new Map<State, SourceSet>()
  /** The flow before NAT or an undecided rule, and the state that has it. */
  private readonly origin:
    | { readonly flow: Flow; readonly state: State; readonly guesses: number }
    | undefined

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
    graph.markRead()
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
          !edge.ports &&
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
      this.enter(state, incoming, undefined)
    }
    if (this.crossings.size > 0) this.endLoops()
    return this
  }

  private enter(state: State, incoming: SourceSet, mark: NodeMark): void {
    const known = this.crossings.get(state)
    const fresh = known ? incoming.subtract(known.arrived) : incoming
    if (fresh.isEmpty) return
    if (known) known.arrived.addAll(fresh)
    else this.crossings.set(state, { arrived: fresh.clone(), passed: new Map() })
    state.node.markRead()
    this.filter(state, 'receive', undefined, fresh, mark, { isSent: false })
  }

  private resume(state: State, rest: Resumption, sources: SourceSet, mark: NodeMark): void {
    if (sources.isEmpty) return
    if (!('edge' in rest)) this.route(state, sources, mark, rest.isSent)
    else if (rest.stages.length === 0) this.leave(state, rest.edge, sources, mark)
    else
      this.filter(state, rest.stages[0]!, rest.edge, sources, mark, { ...rest, stages: rest.stages.slice(1) })
  }

  private route(state: State, sources: SourceSet, mark: NodeMark, isSent: boolean): void {
    const decision = this.graph.decide(state)
    if (decision.kind !== 'rules' && !mark) {
      this.follow(state, decision, sources, mark, isSent)
      return
    }
    const router = this.context.nodes.network.getRouter(state.node.hostname)
    const bounds = listRuleBounds(router, state.version, 'from')
    for (const all of this.sources.classify(bounds, bounds.join())) {
      const first = sources.findFirst(all)
      if (first === undefined) continue
      const packet = {
        ...toPacket(this.kind, this.sources.items[first]!.ip, this.destination.ip, ''),
        nodeMark: mark,
      }
      const own = this.graph.decide(state, packet)
      const members = sources.intersect(all)
      const stop = own.kind === 'stop' ? (own.edges[0]!.to as FlowEnd).stop : undefined
      const branches = stop?.reason.code === 'rule-unknown' ? router.listBranches(state.at, packet) : []
      const toStart = (branch: Packet) => (flow: Flow) =>
        flow.follow(state, this.graph.decide(state, branch), members, mark, isSent)
      if (branches.length === 0) this.follow(state, own, members, mark, isSent)
      else this.followEither(state, branches.map(toStart), members, stop!)
    }
  }

  private follow(
    state: State,
    { kind, edges }: Decision,
    sources: SourceSet,
    mark: NodeMark,
    isSent: boolean,
  ): void {
    const stages = kind === 'deliver' ? DELIVERY : kind === 'stop' ? [] : DEPARTURE.slice(Number(isSent))
    for (const edge of edges) this.resume(state, { edge, stages }, sources, mark)
  }

  private leave(state: State, edge: Edge, sources: SourceSet, mark: NodeMark): void {
    const stop = mark && this.findMarkedTunnel(state, edge, mark)
    if (stop) this.send([{ hostname: state.node.hostname, stop }], sources)
    if (stop && stop.reason.code !== 'rule-unknown') return
    for (const [next, crossed] of this.crossPorts(edge, sources, mark)) {
      const passing = this.arrive(edge, crossed)
      if (passing.isEmpty) continue
      this.recordPassing(state, edge, passing)
      if (next && edge.to instanceof State && edge.to.node.hostname === next.hostname)
        this.enter(edge.to, passing, next)
      else this.send(this.graph.findFate(edge.to), passing)
    }
  }

  /** An edge follows an unmarked outer packet, but that of VXLAN is routed with the mark of its content. */
  private findMarkedTunnel({ at }: State, { legs: [leg] }: Edge, nodeMark: NodeMark): PathStop | undefined {
    if (!leg?.tunnel) return undefined
    const { hostname } = at
    const packet = { ...leg.tunnel, udpPort: VXLAN_UDP_PORT }
    const findAction = (one: typeof packet & { nodeMark?: NodeMark }) => {
      const route = this.context.nodes.network
        .getRouter(hostname)
        .selectRoute({ hostname, vrf: 'default' }, one)
      return 'action' in route ? route.action : route
    }
    const plain = findAction(packet)
    const marked = findAction({ ...packet, nodeMark })
    if ('verdict' in marked) return marked
    if (plain === marked) return undefined
    return toUnknown(
      untraceableReasons.create('not-followed', { hostname, way: 'VXLAN with a firewall mark' }),
    )
  }

  private recordPassing(state: State, edge: Edge, sources: SourceSet): void {
    const passed = this.crossings.get(state)?.passed
    passed?.set(edge, passed.get(edge)?.addAll(sources) ?? sources.clone())
  }

  /** Applies a node's rules, and does the rest with what passes. */
  private filter(
    state: State,
    stage: FilterStage,
    edge: Edge | undefined,
    sources: SourceSet,
    mark: NodeMark,
    rest: Resumption,
  ): void {
    const { guards } = this.context
    let passing = sources
    for (const all of guards.hasRules(state, stage) ? this.classify(state, sources) : []) {
      const first = sources.findFirst(all)
      const results =
        first === undefined
          ? undefined
          : guards.run(state, stage, edge, this.kind, this.toAddress(first), this.destination, mark)
      if (!results) continue
      const members = sources.intersect(all)
      passing = passing.subtract(members)
      if (results[0]!.needsTtl && this.followsSenders)
        this.filterByTtl({ state, stage, edge }, members, mark, rest)
      else this.applyAll(state, results, rest, members)
    }
    this.resume(state, rest, passing, mark)
  }

  /** @param sources alike to the rules, apart from their TTL */
  private filterByTtl(place: FilterPlace, sources: SourceSet, mark: NodeMark, rest: Resumption): void {
    const { nodes, guards } = this.context
    const { state, stage, edge } = place
    const source = this.toAddress(sources.findFirst()!)
    const runRules = (ttl: number | undefined) =>
      guards.run(state, stage, edge, this.kind, source, this.destination, mark, ttl)
    const { known, assumed } = groupByTtl(nodes, this.graph, place, this.sources, sources)
    for (const [ttl, some] of known) {
      const results = runRules(ttl)
      if (results) this.applyAll(state, results, rest, some)
      else this.resume(state, rest, some, mark)
    }
    for (const [ttl, some] of assumed) {
      const stop = runRules(ttl)?.[0]?.stop
      if (stop?.verdict !== 'dropped' || runRules(undefined)?.[0]?.stop) continue
      const { hostname } = state.node
      const facts = { hostname, chain: getFact(stop, 'chain'), rule: getFact(stop, 'rule'), ttl: USUAL_TTL }
      this.send([{ hostname, stop: toUnknown(untraceableReasons.create('ttl-unknown', facts)) }], some)
    }
  }

  /** False after NAT, from where this graph no longer shows how the packets have come. */
  private get followsSenders(): boolean {
    const before = this.origin?.flow
    return (
      !before || (before.graph === this.graph && before.sources === this.sources && before.followsSenders)
    )
  }

  private applyAll(
    state: State,
    results: readonly GuardResult[],
    rest: Resumption,
    members: SourceSet,
  ): void {
    const starts = results.map((result) => (flow: Flow) => flow.apply(state, result, rest, members))
    const guess = results.find((result) => result.guess)?.guess
    if (guess)
      this.followEither(state, starts, members, toUnknown(untraceableReasons.create('nat-unknown', guess)))
    else for (const start of starts) start(this)
  }

  private apply(state: State, result: GuardResult, planned: Resumption, members: SourceSet): void {
    const { hostname } = state.node
    const { stop, limit, untrackedStop, changed, nodeMark } = result
    const rest = result.isRerouted ? { isSent: true } : planned
    if (untrackedStop) this.send([{ hostname, stop: untrackedStop, needsRequest: true }], members)
    if (limit && !stop) this.sendToLimit(limit, members)
    if (stop) this.send([{ hostname, stop }], members)
    else if (changed) this.followChanged(state, rest, changed, members, nodeMark)
    else this.resume(state, rest, members, nodeMark)
  }

  /** The packets also go on, so that a later drop is still found. */
  private sendToLimit(rule: NodeRule, members: SourceSet): void {
    this.send(
      [{ hostname: rule.hostname, stop: toUnknown(untraceableReasons.create('filter-limit', rule)) }],
      members,
    )
  }

  /**
   * What a node sends has its own classes: the other sources come from another VRF, and were filtered there.
   */
  private classify({ node, at }: State, sources: SourceSet): readonly SourceSet[] {
    const { addressBounds, addressKey, readsRoutes } = this.context.nodes.getFacts(node).ruleset!
    if (readsRoutes && at.ingress !== undefined) {
      const byRoute = this.sources.classifyByRoute(node, at, this.destination)
      const byAddress = this.sources
        .classify(addressBounds, addressKey)
        .filter((all) => sources.findFirst(all) !== undefined)
      return byAddress.flatMap((all) => byRoute.map((some) => all.intersect(some)))
    }
    if (
      at.ingress !== undefined ||
      (this.origin?.state.node === node && this.origin.state.at.ingress === undefined)
    )
      return this.sources.classify(addressBounds, addressKey)
    return sources.list().flatMap((i) => {
      const { hostname, vrf } = this.sources.items[i]!
      return hostname === at.hostname && vrf === at.vrf ? new SourceSet().add(i) : []
    })
  }

  /** Applies the filters of an edge's ports, and returns the sources that pass, by their mark. */
  private crossPorts(edge: Edge, sources: SourceSet, mark: NodeMark): (readonly [NodeMark, SourceSet])[] {
    if (!edge.ports) return [[isLeak(edge) ? mark : undefined, sources]]
    const { nodes } = this.context
    let groups = [[mark, sources] as const]
    for (const port of edge.ports) {
      const { hostname } = port
      // During an update, a tunnel may be followed over edges that are about to be replaced.
      const ruleset = nodes.network.getFilter(hostname)?.ruleset
      nodes.getNode(hostname).markRead()
      if (!ruleset) continue
      const classes = this.sources.classify(ruleset.addressBounds, ruleset.addressKey)
      const passed = groups.flatMap(([nodeMark, some]) =>
        classes.flatMap((all) => {
          const first = some.findFirst(all)
          if (first === undefined) return []
          const packet = toPacket(this.kind, this.sources.items[first]!.ip, this.destination.ip, hostname)
          const step = crossPort(nodes.network, port, { ...packet, nodeMark })
          const members = some.intersect(all)
          if (step.stop) this.send([{ hostname, stop: step.stop }], members)
          else if (step.limit) this.sendToLimit(step.limit, members)
          return step.stop ? [] : [[step.packet.nodeMark, members] as const]
        }),
      )
      groups = [...Map.groupBy(passed, ([one]) => JSON.stringify(one)).values()].map(
        (alike) =>
          [alike[0]![0], alike.reduce((set, [, some]) => set.addAll(some), new SourceSet())] as const,
      )
    }
    return groups
  }

  /** Applies what is at the end of an edge: a tunnel's gate, and `rp_filter`. */
  private arrive(edge: Edge, sources: SourceSet): SourceSet {
    if (!edge.arrival) return sources
    const { hostname, ingress = '', checkSource } = edge.arrival
    let passing = sources
    const stop = (all: SourceSet | undefined, findStop: (ip: string) => FlowEnd['stop']) => {
      const first = all && passing.findFirst(all)
      const found = first === undefined ? undefined : findStop(this.sources.items[first]!.ip)
      if (!found) return
      this.send([{ hostname, stop: found }], passing.intersect(all!))
      passing = passing.subtract(all!)
    }
    if (checkSource) stop(this.sources.findRefused(checkSource), checkSource)
    stop(this.findRejected(edge), (ip) => toDrop('rp-filter', { hostname, interface: ingress, ip }))
    return passing
  }

  /** Returns the sources that `rp_filter` rejects at the end of an edge, if any. */
  findRejected({ arrival }: Edge): SourceSet | undefined {
    if (!arrival?.validatesSources) return undefined
    const node = this.context.nodes.getNode(arrival.hostname)
    if (this.context.nodes.getFacts(node).blocker) return undefined
    return this.sources.findRejected(node, arrival, this.destination)
  }

  /** Follows the branches of an undecided rule. A drop stands only for the sources that each branch drops. */
  private followEither(
    state: State,
    starts: readonly ((flow: Flow) => void)[],
    members: SourceSet,
    doubt: PathStop,
  ): void {
    const unknown = [{ hostname: state.node.hostname, stop: doubt }]
    const guesses = (this.origin?.guesses ?? 0) + 1
    if (guesses > MAX_NESTED_GUESSES) {
      this.send(unknown, members)
      return
    }
    const branches = starts.map((start) => {
      const flow = new Flow(this.context, this.graph, this.sources, this.kind, { flow: this, state, guesses })
      start(flow)
      return [...flow.run().ends]
    })
    const isDrop = ({ stop }: FlowEnd) => stop?.verdict === 'dropped'
    const dropped = (isEveryPacket(this.kind) ? [] : branches)
      .map((ends) =>
        ends.reduce((all, [end, some]) => (isDrop(end) ? all.addAll(some) : all), new SourceSet()),
      )
      .reduce((all, some) => all.intersect(some), members)
    for (const [end, ended] of branches.flat()) {
      const doubted = isDrop(end) && !end.needsRequest ? ended.subtract(dropped) : undefined
      const certain = doubted ? ended.intersect(dropped) : ended
      if (doubted?.isEmpty === false) this.send(unknown, doubted)
      if (!certain.isEmpty) this.send([end.stop || end.mark ? end : { ...end, needsTrace: true }], certain)
      if (!isDrop(end)) this.recordPassing(state, REDIRECTED, ended)
    }
  }

  /** Continues with the packet that NAT or connection tracking has made, in the graph of its destination. */
  private followChanged(
    state: State,
    rest: Resumption,
    packet: Packet,
    members: SourceSet,
    mark: NodeMark,
  ): void {
    const { context, sources } = this
    if (this.hasPassed(state, this.destination.ip)) {
      this.send([toLoopEnd([state])], members)
      return
    }
    const { destination, transport, translations = [], connections } = packet
    const isTranslated = translations.length > (this.kind.translations?.length ?? 0)
    const ip = translations.slice(this.kind.translations?.length).findLast(({ side }) => side === 'source')
      ?.to.ip
    const list =
      ip === undefined
        ? sources
        : new SourceList(context.nodes, [{ hostname: '', vrf: '', ip }], sources.version)
    const moving = ip === undefined ? members : new SourceSet().add(0)
    // `rp_filter` reads the routes to the new source.
    if (ip !== undefined) context.watchRoutes(ip).markRead()
    const flow = new Flow(
      context,
      this.findGraph(destination),
      list,
      { ...this.kind, transport, translations, connections },
      { flow: this, state, guesses: this.origin?.guesses ?? 0 },
    )
    flow.resume(state, rest, moving, mark)
    for (const [end, ended] of flow.run().ends) {
      const translatedTo = end.translatedTo ?? (destination === this.destination.ip ? undefined : destination)
      const hasArrived = !end.stop || end.stop.exit !== undefined
      const flags = isTranslated
        ? ({ needsTrace: true, isTranslated } as const)
        : ({ needsTrace: true } as const)
      const noted = { ...end, translatedTo, ...(hasArrived && flags) }
      this.send(
        [end.stop?.verdict === 'dropped' || end.mark ? end : noted],
        ip === undefined ? ended : members,
      )
    }
    const mayArrive = flow.ends.keys().some(({ stop }) => stop?.verdict !== 'dropped')
    if (mayArrive) this.recordPassing(state, 'edge' in rest ? rest.edge : REDIRECTED, members)
  }

  private findGraph(ip: string): ForwardingGraph {
    if (ip === this.destination.ip) return this.graph
    const graph = this.context.getGraph(ip)
    const { alteration } = this.graph
    return alteration?.apply(graph) ?? graph
  }

  /** A node changes or branches a packet at most four times, so a fifth time it has come back. */
  private hasPassed(state: State, ip: string, times = 4): boolean {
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
      const left = new Set(links.map(({ from }) => from))
      const entered = new Set(links.map(({ to }) => to))
      links = links.filter(({ from, to }) => entered.has(from) && left.has(to))
    }
    const collect = (end: 'from' | 'to') => {
      const sets = new Map<State, SourceSet>()
      for (const link of links)
        sets.set(link[end], sets.get(link[end])?.addAll(link.sources) ?? link.sources.clone())
      return sets
    }
    const countSources = () => links.reduce((sum, { sources }) => sum + sources.size, 0)
    const none = new SourceSet()
    for (let count = Infinity; countSources() < count; ) {
      count = countSources()
      const leaving = collect('from')
      const entering = collect('to')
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
