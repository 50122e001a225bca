import type { RoutingPoint, Transport } from '../forwarding/packet.ts'
import type { Decider } from './decider.ts'
import { type Dependency, describeEnd, type FlowEnd, State } from './elements.ts'
import { type FlowEndpoint, getEndpointName } from './endpoints.ts'
import type { PacketKind } from './filter-guards.ts'
import { Flow, type FlowContext } from './flow.ts'
import type { ForwardingGraph } from './forwarding-graph.ts'
import type { HopCache } from './hop-cache.ts'
import { SenderGroups } from './sender-groups.ts'
import { SourceList } from './source-list.ts'
import { SourceSet } from './source-set.ts'
import { SourceSorter } from './source-sorter.ts'
import { findAbsentSources, type SubnetOutcome } from './subnet-outcome.ts'

/** Where the packets of all sources to one destination end. With ECMP, a source can have several ends. */
export interface FlowOutcome {
  readonly ends: ReadonlyMap<FlowEnd, SourceSet>
  /** The sources that have a route for exactly this address. */
  readonly hostRouted: SourceSet
  /** False if no rule looks at any of the packets. */
  readonly hasJunctions: boolean
  /** Those of `ends` that come before the last hop, if the destination shares them with its subnet. */
  readonly subnetEnds: ReadonlyMap<FlowEnd, SourceSet> | undefined
  /** The others. */
  readonly ownEnds: ReadonlyMap<FlowEnd, SourceSet>
}

export const PING: PacketKind = {}
export const PING_REPLY: PacketKind = { isReply: true }
const udpKinds = new Map<number, PacketKind>()

/** Returns the outer packet of a tunnel. Results are kept by the identity of a kind. */
export const toUdpKind = (udpPort: number): PacketKind =>
  udpKinds.get(udpPort) ?? udpKinds.set(udpPort, { udpPort }).get(udpPort)!

const transportKinds = new Map<string, PacketKind>()

export function toPacketKind(transport: Transport, isReply?: true): PacketKind {
  const { protocol, sourcePort, destinationPort, size } = transport
  const key = `${protocol} ${sourcePort} ${destinationPort} ${size} ${isReply}`
  if (!transportKinds.has(key)) transportKinds.set(key, { transport, ...(isReply && { isReply }) })
  return transportKinds.get(key)!
}

/** Returns `base` plus the sources that have a delivered path or, if `isStrict`, only such paths. */
export function collectDelivered(
  { ends }: Pick<FlowOutcome, 'ends'>,
  base: SourceSet,
  isStrict = false,
): SourceSet {
  const [delivered, stopped] = [base.clone(), base.subtract(base)]
  for (const [{ stop }, sources] of ends) (stop ? stopped : delivered).addAll(sources)
  return isStrict ? delivered.subtract(stopped).addAll(base) : delivered
}

export interface SolverContext extends FlowContext {
  readonly hops: HopCache
  readonly decider: Decider
  /** False if no node has a packet filter, so that a reply fares like a request. */
  readonly hasFilters: boolean
}

/** The flow to one address, past what it shares with its subnet. */
interface OwnOutcome extends Pick<FlowOutcome, 'ownEnds' | 'hostRouted' | 'hasJunctions'> {
  readonly subnet: SubnetOutcome | undefined
  readonly dependencies: readonly Dependency[]
  readonly at: number
}

class KeptOutcome implements FlowOutcome {
  readonly own: OwnOutcome
  readonly ownEnds: ReadonlyMap<FlowEnd, SourceSet>
  readonly subnetEnds: ReadonlyMap<FlowEnd, SourceSet> | undefined
  readonly hostRouted: SourceSet
  readonly hasJunctions: boolean

  constructor(own: OwnOutcome, ownEnds: FlowOutcome['ends'], subnetEnds: FlowOutcome['subnetEnds']) {
    this.own = own
    this.ownEnds = ownEnds
    this.subnetEnds = subnetEnds
    this.hostRouted = own.hostRouted
    this.hasJunctions = own.hasJunctions
  }

  get ends(): ReadonlyMap<FlowEnd, SourceSet> {
    if (!this.subnetEnds?.size) return this.ownEnds
    const ends = new Map(this.subnetEnds)
    // Other sources can come to the same end past a junction. They must not replace those of the subnet.
    for (const [end, sources] of this.ownEnds) ends.set(ends.has(end) ? { ...end } : end, sources)
    return ends
  }
}

interface Kept<T> {
  readonly kind: PacketKind
  only: SourceSet | undefined
  readonly value: T
  readonly dependencies: readonly Dependency[]
  at: number
}

const RECENT_TICKS = 10

/** Follows a fixed list of sources to any destination, and keeps the outcomes that no change has touched. */
export class FlowSolver {
  readonly list: SourceList
  private readonly context: SolverContext
  private readonly groups = new Map<PacketKind, SenderGroups>()
  private readonly outcomes = new WeakMap<ForwardingGraph, Kept<KeptOutcome>[]>()
  private readonly subnets = new WeakMap<ForwardingGraph, Kept<SubnetOutcome>[]>()
  private readonly resumed = new Map<State, WeakMap<ForwardingGraph, Kept<FlowOutcome['ends']>[]>>()
  private readonly none: SourceSet
  private indexes: ReadonlyMap<string, number> | undefined
  private lastOwn: { readonly hostname: string; readonly own: SourceSet } | undefined
  private byVrf: ReadonlyMap<string, readonly number[]> | undefined
  private byHost: ReadonlyMap<string, readonly number[]> | undefined

  /** @param sources all of this IP version */
  constructor(context: SolverContext, sources: readonly FlowEndpoint[], version: 4 | 6) {
    this.context = context
    this.list = new SourceList(context.nodes, sources, version)
    this.none = this.list.createSet()
  }

  get sources(): readonly FlowEndpoint[] {
    return this.list.items
  }

  createSet(): SourceSet {
    return this.list.createSet()
  }

  findSource(hostname: string, ip: string): number | undefined {
    this.indexes ??= new Map(this.sources.map((source, i) => [`${source.hostname} ${source.ip}`, i]))
    return this.indexes.get(`${hostname} ${ip}`)
  }

  /** Returns the sources on a node. The caller must not change them. */
  listOwn(hostname: string): SourceSet {
    this.byHost ??= Map.groupBy(this.sources.keys(), (i) => getEndpointName(this.sources[i]!))
    if (this.lastOwn?.hostname !== hostname) {
      const own = (this.byHost.get(hostname) ?? []).reduce((set, i) => set.add(i), this.createSet())
      this.lastOwn = { hostname, own }
    }
    return this.lastOwn.own
  }

  /**
   * Leaves out the sources in other VRFs whose own router drops the packets at once. Each would be an end of
   * its own, in every graph. Returns undefined if there are none.
   */
  selectRouted(graph: ForwardingGraph, vrf: string): SourceSet | undefined {
    this.byVrf ??= Map.groupBy(this.sources.keys(), (i) => this.sources[i]!.vrf)
    const [{ starts }, dropped] = [this.getGroups(PING), this.createSet()]
    for (const [name, indexes] of this.byVrf)
      for (const i of name === vrf ? [] : indexes)
        if (starts[i]!.slot >= 0 && this.context.decider.dropsAll(starts[i]!, graph.destination))
          dropped.add(i)
    return dropped.isEmpty ? undefined : SourceSet.of(this.sources, (_, i) => !dropped.has(i))
  }

  /**
   * Returns the same object for as long as nothing that it depends on changes. The caller must not change it.
   * @param only restricts the sources
   */
  solve(destination: string | ForwardingGraph, only?: SourceSet, kind = PING): FlowOutcome {
    const graph = typeof destination === 'string' ? this.context.getGraph(destination) : destination
    return this.keep(this.outcomes, graph, only, kind, (outdated) => {
      const subnet = this.solveSubnet(graph, only, kind)
      const absent = outdated && subnet && this.findAbsent(outdated.own, subnet)
      const own = absent ? outdated.own : this.solveOwn(graph, only, kind)
      const ends = absent?.isEmpty === false ? subtractSources(own.ownEnds, absent) : own.ownEnds
      const dependencies = [...own.dependencies, this.getGroups(kind), ...(subnet?.dependencies ?? [])]
      return [new KeptOutcome(own, ends, subnet?.ends), dependencies]
    })
  }

  private solveOwn(graph: ForwardingGraph, only: SourceSet | undefined, kind: PacketKind): OwnOutcome {
    const { flow, hostRouted, subnet } = this.explore(graph, only, kind)
    const [ownEnds, dependencies] = [mergeEnds(flow.ends), [...flow.dependencies]]
    return {
      ownEnds,
      hostRouted,
      hasJunctions: flow.crossings.size > 0,
      subnet,
      dependencies,
      at: this.context.nodes.clock,
    }
  }

  /** The reason of a stop can name one of its sources, so only a flow without stops is used again. */
  private findAbsent(
    { subnet, ownEnds, dependencies, at }: OwnOutcome,
    now: SubnetOutcome,
  ): SourceSet | undefined {
    const isCurrent = dependencies.every(({ changedAt }) => changedAt <= at)
    if (!subnet || !isCurrent || ownEnds.keys().some(({ stop }) => stop)) return undefined
    return findAbsentSources(subnet, now, this.none)
  }

  /** Like `solve`, for so few sources that it would cost more to group them, and to keep the outcome. */
  solveFew(ip: string, only: SourceSet, kind: PacketKind): FlowOutcome & Pick<Flow, 'dependencies'> {
    const graph = this.context.getGraph(ip)
    const [flow, subnet] = [new Flow(this.context, graph, this.list, kind), graph.findSubnetGraph()]
    for (const i of only.list()) {
      const state = this.context.nodes.getState(this.sources[i]!, this.list.version)
      const decision = this.context.nodes.listOwners(ip).includes(state.node)
        ? undefined
        : subnet?.decide(state)
      const isShared =
        decision?.kind === 'forward' && (!decision.isJunction || flow.passes(state, decision, i))
      flow.dependencies.add(state.node).add(subnet ?? graph)
      flow.send(isShared ? subnet!.uniteFates(decision) : state.asFate, this.createSet().add(i))
    }
    const [ends, { dependencies, crossings }] = [mergeEnds(flow.run().ends), flow]
    return {
      ends,
      ownEnds: ends,
      subnetEnds: undefined,
      hostRouted: this.none,
      hasJunctions: crossings.size > 0,
      dependencies,
    }
  }

  /** Like `solve`, for the replies to pings that the destination has sent. */
  solveReplies(destination: string | ForwardingGraph, only?: SourceSet): FlowOutcome {
    return this.solve(destination, only, this.replyKind)
  }

  get replyKind(): PacketKind {
    return this.context.hasFilters ? PING_REPLY : PING
  }

  /** Like `solve`, with the junctions that the sources cross. The flow lacks the `subnetEnds`. */
  explore(
    graph: ForwardingGraph,
    only?: SourceSet,
    kind = PING,
  ): { flow: Flow; hostRouted: SourceSet; subnet: SubnetOutcome | undefined } {
    const groups = this.getGroups(kind)
    const flow = new Flow(this.context, graph, this.list, kind)
    const [subnet, sorter] = [
      this.solveSubnet(graph, only, kind),
      new SourceSorter(graph, groups, this.list, only),
    ]
    sorter.sort(subnet?.others ?? groups.all, groups.listExceptions(graph), flow, this.context)
    for (const [state, sources] of subnet?.junctions ?? []) flow.send(state.asFate, sources)
    for (const [fate, sources] of sorter.byFate) flow.send(fate, sources)
    return { flow: flow.run(), hostRouted: sorter.hostRouted ?? this.none, subnet }
  }

  /** Returns where all sources would end if they arrived at a point, whatever their own routes. */
  resume(graph: ForwardingGraph, at: RoutingPoint, kind: PacketKind): FlowOutcome['ends'] {
    const state = this.context.nodes.getState(at, this.list.version)
    if (!this.resumed.has(state)) this.resumed.set(state, new WeakMap())
    return this.keep(this.resumed.get(state)!, graph, undefined, kind, () => {
      const flow = new Flow(this.context, graph, this.list, kind)
      flow.send(
        graph.findFate(state),
        SourceSet.of(this.sources, () => true),
      )
      return [mergeEnds(flow.run().ends), [...flow.dependencies, state.node]]
    })
  }

  /** Returns undefined unless an address fares like the rest of its subnet. */
  private solveSubnet(
    graph: ForwardingGraph,
    only: SourceSet | undefined,
    kind: PacketKind,
  ): SubnetOutcome | undefined {
    const subnetGraph = graph.findSubnetGraph()
    const subnet = subnetGraph && this.sortForSubnet(subnetGraph, only, kind)
    const exceptions = subnet && this.getGroups(kind).listExceptions(graph)
    return exceptions?.values().every((group) => subnet!.others.includes(group)) ? subnet : undefined
  }

  private sortForSubnet(
    graph: ForwardingGraph,
    only: SourceSet | undefined,
    kind: PacketKind,
  ): SubnetOutcome {
    const groups = this.getGroups(kind)
    return this.keep(this.subnets, graph, only, kind, () => {
      const [sorter, dependencies] = [
        new SourceSorter(graph, groups, this.list, only),
        [graph] as Dependency[],
      ]
      const others = sorter.sortForSubnet(({ node }) => dependencies.push(node))
      const exits = new Map<State | FlowEnd, SourceSet>()
      for (const [fate, sources] of sorter.byFate)
        for (const exit of fate) exits.set(exit, exits.get(exit)?.addAll(sources) ?? sources.clone())
      const ends = new Map(
        [...exits].flatMap(([exit, sources]) => (exit instanceof State ? [] : [[exit, sources] as const])),
      )
      const junctions = new Map(
        [...exits].flatMap(([exit, sources]) => (exit instanceof State ? [[exit, sources] as const] : [])),
      )
      return [
        { ends: mergeEnds(ends), junctions, others, dependencies },
        [...dependencies, groups, groups.layout],
      ]
    })
  }

  private keep<T>(
    memory: WeakMap<ForwardingGraph, Kept<T>[]>,
    graph: ForwardingGraph,
    only: SourceSet | undefined,
    kind: PacketKind,
    compute: (outdated: T | undefined) => [value: T, dependencies: readonly Dependency[]],
  ): T {
    const { clock } = this.context.nodes
    this.getGroups(kind)
    const all = memory.get(graph) ?? []
    const kept = all.find(
      (one) => one.kind === kind && (only === one.only || (only && one.only?.equals(only))),
    )
    if (kept && (kept.at === clock || kept.dependencies.every(({ changedAt }) => changedAt <= kept.at))) {
      kept.at = clock
      kept.only = only
      return kept.value
    }
    const [value, dependencies] = compute(kept?.value)
    // A restriction that was not asked for after the last few changes is probably outdated.
    const others = all.filter((one) => one !== kept && (!one.only || one.at > clock - RECENT_TICKS))
    memory.set(graph, [...others, { kind, only, value, dependencies, at: clock }])
    return value
  }

  private getGroups(kind: PacketKind): SenderGroups {
    const groups =
      this.groups.get(kind) ??
      this.groups.set(kind, new SenderGroups(this.context, this.list, kind)).get(kind)!
    groups.refresh()
    return groups
  }
}

function subtractSources(ends: FlowOutcome['ends'], absent: SourceSet): FlowOutcome['ends'] {
  const rest = [...ends].map(([end, sources]) => [end, sources.subtract(absent)] as const)
  return new Map(rest.filter(([, sources]) => !sources.isEmpty))
}

/** Merges the ends that mean the same, and orders them in a way that no earlier evaluation affects. */
function mergeEnds(ends: ReadonlyMap<FlowEnd, SourceSet>): ReadonlyMap<FlowEnd, SourceSet> {
  if (ends.size < 2) return ends
  const merged = [...Map.groupBy(ends, ([end]) => describeEnd(end))].map(([text, [first, ...others]]) => {
    const sources = others.reduce((all, [, some]) => all.addAll(some), first![1])
    return { text, end: first![0], sources, lowest: sources.findFirst()! }
  })
  merged.sort((a, b) => a.lowest - b.lowest || (a.text < b.text ? -1 : 1))
  return new Map(merged.map(({ end, sources }) => [end, sources]))
}
