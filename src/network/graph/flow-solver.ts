import type { Decider } from './decider.ts'
import { type Dependency, describeEnd, type Fate, type FlowEnd, type State } from './elements.ts'
import type { FlowEndpoint } from './endpoints.ts'
import type { PacketKind } from './filter-guards.ts'
import { Flow, type FlowContext } from './flow.ts'
import type { ForwardingGraph } from './forwarding-graph.ts'
import type { HopCache } from './hop-cache.ts'
import { SenderGroups } from './sender-groups.ts'
import { SourceList } from './source-list.ts'
import type { SourceSet } from './source-set.ts'

/** Where the packets of all sources to one destination end. With ECMP, a source can have several ends. */
export interface FlowOutcome {
  readonly ends: ReadonlyMap<FlowEnd, SourceSet>
  /** The sources that have a route for exactly this address. */
  readonly hostRouted: SourceSet
}

export const PING: PacketKind = {}
const PING_REPLY: PacketKind = { isReply: true }
const udpKinds = new Map<number, PacketKind>()

/** Returns the outer packet of a tunnel. Results are kept by the identity of a kind. */
export const toUdpKind = (udpPort: number): PacketKind =>
  udpKinds.get(udpPort) ?? udpKinds.set(udpPort, { udpPort }).get(udpPort)!

/** Returns `base` plus the sources that have a delivered path or, if `isStrict`, only such paths. */
export function collectDelivered({ ends }: FlowOutcome, base: SourceSet, isStrict = false): SourceSet {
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

interface KeptOutcome {
  readonly kind: PacketKind
  readonly only: SourceSet | undefined
  readonly outcome: FlowOutcome
  readonly dependencies: readonly Dependency[]
  at: number
}

/** Follows a fixed list of sources to any destination, and keeps the outcomes that no change has touched. */
export class FlowSolver {
  readonly list: SourceList
  private readonly context: SolverContext
  private readonly groups = new Map<PacketKind, SenderGroups>()
  private readonly outcomes = new WeakMap<ForwardingGraph, KeptOutcome[]>()
  private indexes: ReadonlyMap<string, number> | undefined
  private byHost: ReadonlyMap<string, readonly number[]> | undefined

  /** @param sources all of this IP version */
  constructor(context: SolverContext, sources: readonly FlowEndpoint[], version: 4 | 6) {
    this.context = context
    this.list = new SourceList(context.nodes, sources, version)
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

  /** Returns the sources on a node. */
  listOwn(hostname: string): SourceSet {
    this.byHost ??= Map.groupBy(this.sources.keys(), (i) => this.sources[i]!.hostname)
    const own = this.createSet()
    for (const i of this.byHost.get(hostname) ?? []) own.add(i)
    return own
  }

  /**
   * Returns the same object for as long as nothing that it depends on changes. The caller must not change it.
   * @param only restricts the sources
   */
  solve(destination: string | ForwardingGraph, only?: SourceSet, kind = PING): FlowOutcome {
    const graph = typeof destination === 'string' ? this.context.getGraph(destination) : destination
    const { clock } = this.context.nodes
    this.getGroups(kind)
    const all = this.outcomes.get(graph) ?? []
    const isCurrent = ({ at, dependencies }: KeptOutcome) =>
      at === clock || dependencies.every(({ changedAt }) => changedAt <= at)
    const kept = all.find(
      (one) => one.kind === kind && (only && one.only ? only.equals(one.only) : only === one.only),
    )
    if (kept && isCurrent(kept)) {
      kept.at = clock
      return kept.outcome
    }
    const { flow, hostRouted } = this.explore(graph, only, kind)
    const outcome = { ends: mergeEnds(flow.ends), hostRouted }
    const entry = { kind, only, outcome, dependencies: [...flow.dependencies], at: clock }
    // Another restriction that has not been asked for since the last change is probably outdated.
    this.outcomes.set(graph, [
      ...all.filter((one) => one !== kept && (one.kind !== kind || one.at >= clock - 1 || !one.only)),
      entry,
    ])
    return outcome
  }

  /** Like `solve`, for the replies to pings that the destination has sent. */
  solveReplies(destination: string | ForwardingGraph, only?: SourceSet): FlowOutcome {
    return this.solve(destination, only, this.replyKind)
  }

  get replyKind(): PacketKind {
    return this.context.hasFilters ? PING_REPLY : PING
  }

  /** Like `solve`, with the junctions that the sources cross. It keeps nothing. */
  explore(graph: ForwardingGraph, only?: SourceSet, kind = PING): { flow: Flow; hostRouted: SourceSet } {
    const groups = this.getGroups(kind)
    const flow = new Flow(this.context, graph, this.list, kind)
    const [hostRouted, byFate] = [this.createSet(), new Map<Fate, SourceSet>()]
    let [lastFate, lastSet]: [Fate?, SourceSet?] = []
    const add = (index: number, fate: Fate, isHostRoute: boolean) => {
      if (only && !only.has(index)) return
      if (fate !== lastFate) lastSet = byFate.get(fate) ?? byFate.set(fate, this.createSet()).get(fate)!
      lastFate = fate
      lastSet!.add(index)
      if (isHostRoute) hostRouted.add(index)
    }
    const follow = (index: number) => {
      const slot = groups.slots[index]!
      const known = slot < 0 ? undefined : graph.peekFate(slot)
      if (known) return add(index, known, graph.hasHostRoute(slot))
      const state = groups.starts[index]!
      const decision = graph.decide(state)
      if (state.slot >= 0 && !decision.isJunction)
        return add(index, graph.findFate(state), decision.isHostRoute)
      flow.dependencies.add(state.node)
      const fate = flow.passes(state, decision, index) ? graph.uniteFates(decision) : state.asFate
      add(
        index,
        fate,
        decision.kind === 'rules' ? this.hasHostRoute(graph, state, index) : decision.isHostRoute,
      )
    }
    flow.dependencies.add(groups)
    const exceptions = groups.listExceptions(graph)
    for (const group of groups.all) {
      const { indexes } = group
      if (only && !indexes.some((i) => only.has(i))) continue
      const first = groups.starts[indexes[0]!]!
      const decision = group.isUniform && !exceptions.has(group) ? graph.decide(first) : undefined
      if (
        decision?.kind === 'forward' &&
        (!decision.isJunction || flow.passes(first, decision, indexes[0]!))
      ) {
        const fate = graph.uniteFates(decision)
        for (const i of indexes) add(i, fate, decision.isHostRoute)
      } else for (const i of indexes) if (!only || only.has(i)) follow(i)
    }
    for (const [fate, sources] of byFate) flow.send(fate, sources)
    return { flow: flow.run(), hostRouted }
  }

  private hasHostRoute(graph: ForwardingGraph, state: State, index: number): boolean {
    return graph.decide(state, { source: this.sources[index]!.ip, destination: graph.destination.ip })
      .isHostRoute
  }

  private getGroups(kind: PacketKind): SenderGroups {
    const groups =
      this.groups.get(kind) ??
      this.groups.set(kind, new SenderGroups(this.context, this.list, kind)).get(kind)!
    groups.refresh()
    return groups
  }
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
