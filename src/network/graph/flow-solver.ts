import type { RoutingPoint } from '../forwarding/packet.ts'
import { IdentityCache } from '../memo/identity-cache.ts'
import { Memo } from '../memo/memo.ts'
import type { State } from './elements.ts'
import type { FlowEndpoint } from './endpoints.ts'
import { Flow } from './flow.ts'
import type { FlowOutcome } from './flow-outcome.ts'
import { mergeEnds, uniteEndMaps } from './flow-outcome.ts'
import type { ForwardingGraph } from './forwarding-graph.ts'
import type { PacketKind } from './packet-kinds.ts'
import { PING } from './packet-kinds.ts'
import { SenderGroups } from './sender-groups.ts'
import { SourceList } from './source-list.ts'
import { SourceSet } from './source-set.ts'
import type { SortingContext } from './source-sorter.ts'
import { SourceSorter } from './source-sorter.ts'
import { SubnetFlow } from './subnet-flow.ts'

/** A result for one graph, one kind of packet and some of the sources. */
interface KeptResult<T> {
  readonly kind: PacketKind
  only: SourceSet | undefined
  readonly value: T
  /** The round of changes in which it was last asked for. */
  usedIn: number
}

type KeptResults<T> = IdentityCache<ForwardingGraph, KeptResult<T>[]>

/** A restriction of the sources that is unused for this number of rounds of changes is probably outdated. */
const RECENT_ROUNDS = 10

/** Follows a fixed list of sources to any destination, and keeps the outcomes that no change has touched. */
export class FlowSolver {
  readonly list: SourceList
  private readonly context: SortingContext
  private readonly groups = new Map<PacketKind, SenderGroups>()
  private readonly outcomes: KeptResults<Memo<FlowOutcome>> = new IdentityCache()
  private readonly subnets: KeptResults<SubnetFlow> = new IdentityCache()
  private readonly crossed: KeptResults<Memo<ReadonlyMap<string, SourceSet>>> = new IdentityCache()
  private readonly resumed = new Map<State, KeptResults<Memo<FlowOutcome['ends']>>>()
  private byVrf: ReadonlyMap<string, readonly number[]> | undefined

  /** @param sources all of this IP version */
  constructor(context: SortingContext, sources: readonly FlowEndpoint[], version: 4 | 6) {
    this.context = context
    this.list = new SourceList(context.nodes, sources, version)
  }

  /**
   * Leaves out the sources in other VRFs whose own router drops the packets at once. Each would be an end of
   * its own, in every graph. Returns undefined if there are none.
   */
  selectRouted(graph: ForwardingGraph, vrf: string): SourceSet | undefined {
    this.byVrf ??= Map.groupBy(this.list.items.keys(), (i) => this.list.items[i]!.vrf)
    const { starts } = this.getGroups(PING).getLayout()
    const dropped = new SourceSet()
    for (const [name, indexes] of this.byVrf)
      for (const i of name === vrf ? [] : indexes)
        if (starts[i]!.slot >= 0 && this.context.decider.dropsAll(starts[i]!, graph.destination))
          dropped.add(i)
    return dropped.isEmpty ? undefined : SourceSet.of(this.list.items, (_, i) => !dropped.has(i))
  }

  /**
   * Returns the same object for as long as nothing that it depends on changes. The caller must not change it.
   * @param only restricts the sources
   */
  solve(destination: string | ForwardingGraph, only?: SourceSet, kind = PING): FlowOutcome {
    const graph = typeof destination === 'string' ? this.context.getGraph(destination) : destination
    const follow = () => {
      const { flow, hostRouted, sharedEnds } = this.explore(graph, only, kind)
      const ends = uniteEndMaps(sharedEnds, mergeEnds(flow.ends))
      return { ends, hostRouted, hasJunctions: flow.crossings.size > 0 }
    }
    return this.keep(this.outcomes, graph, only, kind, () => new Memo(follow)).get()
  }

  /**
   * Like `solve`, but the addresses of a subnet that nothing tells apart get one object, in which the packets
   * that arrive end `AT_DESTINATION`.
   */
  solveClass(graph: ForwardingGraph, only: SourceSet | undefined, kind: PacketKind): FlowOutcome {
    return this.findSubnetFlow(graph, only, kind)?.findUsualOutcome(graph) ?? this.solve(graph, only, kind)
  }

  /** Like `solve`, for so few sources that it would cost more to group them, and to keep the outcome. */
  solveFew(graph: ForwardingGraph, only: SourceSet, kind: PacketKind): FlowOutcome {
    const { nodes } = this.context
    const flow = new Flow(this.context, graph, this.list, kind)
    const subnet = graph.findSubnetGraph()
    subnet?.markRead()
    for (const i of only.list()) {
      const state = nodes.getState(this.list.items[i]!, this.list.version)
      const isOwner = nodes.listOwners(graph.destination.ip).includes(state.node)
      const decision = isOwner ? undefined : subnet?.decide(state)
      const isShared =
        decision?.kind === 'forward' && (!decision.isJunction || flow.passes(state, decision, i))
      state.node.markRead()
      flow.send(isShared ? subnet!.uniteFates(decision) : state.asFate, new SourceSet().add(i))
    }
    return { ends: mergeEnds(flow.run().ends), hostRouted: undefined, hasJunctions: flow.crossings.size > 0 }
  }

  /**
   * Like `solve`, with the junctions that the sources cross. The flow lacks the ends that the subnet shares.
   */
  explore(
    graph: ForwardingGraph,
    only?: SourceSet,
    kind = PING,
  ): { flow: Flow; hostRouted: SourceSet | undefined; sharedEnds: FlowOutcome['ends'] } {
    const layout = this.getGroups(kind).getLayout()
    const flow = new Flow(this.context, graph, this.list, kind)
    const shared = this.findSubnetFlow(graph, only, kind)?.findSharedPart(graph, layout)
    const sorter = new SourceSorter(graph, layout, this.list, only)
    sorter.sort(shared?.others ?? layout.all, layout.listExceptions(graph), flow, this.context)
    for (const [state, sources] of shared?.junctions ?? []) flow.send(state.asFate, sources)
    for (const [fate, sources] of sorter.byFate) flow.send(fate, sources)
    return { flow: flow.run(), hostRouted: sorter.hostRouted, sharedEnds: shared?.ends ?? NO_ENDS }
  }

  /** Returns the sources whose packets the rules of a node see; undefined if there are none. */
  findSeenBy(hostname: string, graph: ForwardingGraph, kind: PacketKind): SourceSet | undefined {
    const collect = (): ReadonlyMap<string, SourceSet> => {
      const byHost = new Map<string, SourceSet>()
      for (const [{ node }, { arrived }] of this.explore(graph, undefined, kind).flow.crossings)
        byHost.set(node.hostname, byHost.get(node.hostname)?.addAll(arrived) ?? arrived)
      return byHost
    }
    return this.keep(this.crossed, graph, undefined, kind, () => new Memo(collect))
      .get()
      .get(hostname)
  }

  /** Returns where all sources would end if they arrived at a point, whatever their own routes. */
  resume(graph: ForwardingGraph, at: RoutingPoint, kind: PacketKind): FlowOutcome['ends'] {
    const state = this.context.nodes.getState(at, this.list.version)
    const follow = () => {
      const flow = new Flow(this.context, graph, this.list, kind)
      state.node.markRead()
      flow.send(graph.findFate(state), this.list.all)
      return mergeEnds(flow.run().ends)
    }
    if (!this.resumed.has(state)) this.resumed.set(state, new IdentityCache())
    return this.keep(this.resumed.get(state)!, graph, undefined, kind, () => new Memo(follow)).get()
  }

  /** Returns undefined if a route tells the address from the rest of its subnet. */
  private findSubnetFlow(
    graph: ForwardingGraph,
    only: SourceSet | undefined,
    kind: PacketKind,
  ): SubnetFlow | undefined {
    const subnet = graph.findSubnetGraph()
    if (!subnet) return undefined
    return this.keep(this.subnets, subnet, only, kind, () => {
      const traffic = { context: this.context, list: this.list, groups: this.getGroups(kind), only, kind }
      return new SubnetFlow(traffic, subnet)
    })
  }

  private keep<T>(
    results: KeptResults<T>,
    graph: ForwardingGraph,
    only: SourceSet | undefined,
    kind: PacketKind,
    create: () => T,
  ): T {
    const { round } = this.context.nodes
    const all = results.find(graph) ?? []
    const kept = all.find(
      (one) => one.kind === kind && (only === one.only || (only && one.only?.equals(only))),
    )
    if (kept) {
      kept.usedIn = round
      kept.only = only
      return kept.value
    }
    const value = create()
    const recent = all.filter((one) => !one.only || one.usedIn > round - RECENT_ROUNDS)
    results.set(graph, [...recent, { kind, only, value, usedIn: round }])
    return value
  }

  private getGroups(kind: PacketKind): SenderGroups {
    if (!this.groups.has(kind)) this.groups.set(kind, new SenderGroups(this.context, this.list, kind))
    return this.groups.get(kind)!
  }
}

const NO_ENDS: FlowOutcome['ends'] = new Map()
