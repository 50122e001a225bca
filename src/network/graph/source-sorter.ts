import { type Fate, State } from './elements.ts'
import type { Flow, FlowContext } from './flow.ts'
import type { ForwardingGraph } from './forwarding-graph.ts'
import type { GroupContext, SenderGroup, SenderLayout } from './sender-groups.ts'
import type { SourceList } from './source-list.ts'
import { SourceSet } from './source-set.ts'

export type SortingContext = FlowContext & GroupContext

/** Sorts sources by the fate of their first decision in one graph. */
export class SourceSorter {
  readonly byFate = new Map<Fate, SourceSet>()
  /** The sources that have a route for exactly this address; undefined if none has. */
  hostRouted: SourceSet | undefined
  private readonly graph: ForwardingGraph
  private readonly groups: SenderLayout
  private readonly sources: SourceList
  private readonly only: SourceSet | undefined
  private lastFate: Fate | undefined
  private lastSet: SourceSet | undefined

  constructor(
    graph: ForwardingGraph,
    groups: SenderLayout,
    sources: SourceList,
    only: SourceSet | undefined,
  ) {
    this.graph = graph
    this.groups = groups
    this.sources = sources
    this.only = only
  }

  /**
   * Sorts the sources in the graph of a subnet, as far as they treat all its addresses alike.
   * @returns the others
   */
  sortForSubnet(): SenderGroup[] {
    const { graph, groups } = this
    const exceptions = groups.listExceptions(graph)
    /** Returns undefined if the source depends on the address. */
    const findFate = (first: number) => {
      const decision = graph.decide(groups.starts[first]!)
      const isShared =
        !decision.isJunction || (decision.kind === 'forward' && groups.profiles[first]!.isUnfiltered)
      return isShared ? graph.uniteFates(decision) : undefined
    }
    const others: SenderGroup[] = []
    for (const group of groups.all) {
      if (exceptions.has(group)) others.push(group)
      else if (!group.isUniform) {
        const indexes: number[] = []
        for (const i of group.indexes) {
          if (this.only?.has(i) === false) continue
          if (groups.slots[i]! < 0) groups.starts[i]!.node.markRead()
          const fate = findFate(i)
          if (fate) this.add(i, fate, false)
          else indexes.push(i)
        }
        others.push({ ...group, set: undefined, indexes })
      } else if (this.hasWanted(group)) {
        const fate = findFate(group.indexes[0]!)
        if (fate) this.addAll(group.set!, fate, false)
        else others.push(group)
      }
    }
    return others
  }

  /** Sorts the sources of some groups in the graph of an address. */
  sort(
    all: readonly SenderGroup[],
    exceptions: ReadonlySet<SenderGroup>,
    flow: Flow,
    context: GroupContext,
  ): void {
    for (const group of all) {
      if (!this.hasWanted(group)) continue
      for (const i of this.sortTogether(group, exceptions.has(group), flow, context))
        if (this.only?.has(i) !== false) this.follow(i, flow)
    }
  }

  /** Returns the sources that have to be followed one by one. */
  private sortTogether(
    group: SenderGroup,
    isException: boolean,
    flow: Flow,
    context: GroupContext,
  ): readonly number[] {
    const { indexes, isUniform, set } = group
    if (!isUniform) return set && this.addRouter(indexes[0]!, set) ? [] : indexes
    if (isException) return this.sortNeighbors(group, flow, context)
    return this.share(set!, flow) ? [] : indexes
  }

  /** Gives sources the fate of the first, unless something on an edge stops it. */
  private share(sources: SourceSet, flow: Flow): boolean {
    const first = sources.findFirst()!
    const state = this.groups.starts[first]!
    const decision = this.graph.decide(state)
    if (decision.kind !== 'forward' || (decision.isJunction && !flow.passes(state, decision, first)))
      return false
    this.addAll(sources, this.graph.uniteFates(decision), decision.isHostRoute)
    return true
  }

  /**
   * Hosts on like ports of one bridge reach a neighbor alike, if they have the same MAC address for it.
   * @returns the sources that have to be followed one by one
   */
  private sortNeighbors(
    { indexes, members }: SenderGroup,
    flow: Flow,
    { nodes, decider }: GroupContext,
  ): number[] {
    const { graph, groups } = this
    const { ip } = graph.destination
    const profiles = members!.get()
    const owners = nodes.listOwners(ip)
    const subnet = graph.findSubnetGraph()?.destination
    const byEntry = Map.groupBy(indexes, (i) => {
      const state = groups.starts[i]!
      const profile = profiles.get(i)!
      if (owners.includes(state.node) || graph.alteration?.nodes.includes(state.node)) return undefined
      // All addresses of a subnet take one route.
      if (!subnet || profile.direct?.subnet !== subnet) {
        const name = decider.findDirectInterface(state, ip)
        profile.direct = { subnet, name: profile.bridged.has(name!) ? name : undefined }
      }
      const { name } = profile.direct
      const entries = profile.neighbors.get(ip)
      return name && entries ? `${name} ${entries}` : name
    })
    return [...byEntry].flatMap(([entry, same]) => {
      const state = groups.starts[same[0]!]!
      const edges = entry === undefined || same.length < 2 ? [] : graph.decide(state).edges
      if (edges.length === 0 || edges.some((edge) => !(edge.to instanceof State) || flow.findRejected(edge)))
        return same
      // A bridge does not send a frame back through the port that it came in by.
      const onward = edges.flatMap(({ legs }) => legs.slice(1))
      const isOnWay = (i: number) =>
        profiles
          .get(i)!
          .bridged.get(edges[0]!.nextHop!.interface)!
          .some(({ from }) => onward.some(({ to }) => to === from))
      return !same.some(isOnWay) && this.share(SourceSet.from(same), flow) ? [] : same
    })
  }

  /** Returns false if the router may treat its addresses differently. */
  private addRouter(first: number, all: SourceSet): boolean {
    const state = this.groups.starts[first]!
    const { isJunction, isHostRoute } = this.graph.decide(state)
    if (isJunction) return false
    this.addAll(all, this.graph.findFate(state), isHostRoute)
    return true
  }

  private follow(index: number, flow: Flow): void {
    const { graph, groups } = this
    const slot = groups.slots[index]!
    const known = slot < 0 ? undefined : graph.peekFate(slot)
    if (known) {
      this.add(index, known, graph.hasHostRoute(slot))
      return
    }
    const state = groups.starts[index]!
    const decision = graph.decide(state)
    if (slot >= 0 && !decision.isJunction) {
      this.add(index, graph.findFate(state), decision.isHostRoute)
      return
    }
    state.node.markRead()
    const packet = { source: this.sources.items[index]!.ip, destination: graph.destination.ip }
    const { isHostRoute } = decision.kind === 'rules' ? graph.decide(state, packet) : decision
    this.add(
      index,
      flow.passes(state, decision, index) ? graph.uniteFates(decision) : state.asFate,
      isHostRoute,
    )
  }

  private hasWanted({ indexes, set }: SenderGroup): boolean {
    const { only } = this
    if (!only) return true
    return set ? set.findFirst(only) !== undefined : indexes.some((i) => only.has(i))
  }

  private addAll(all: SourceSet, fate: Fate, isHostRoute: boolean): void {
    const sources = this.only ? all.restrictTo(this.only) : all
    if (sources.isEmpty) return
    this.getSet(fate).addAll(sources)
    if (isHostRoute) this.hostRouted = (this.hostRouted ?? new SourceSet()).addAll(sources)
  }

  private add(index: number, fate: Fate, isHostRoute: boolean): void {
    this.getSet(fate).add(index)
    if (isHostRoute) this.hostRouted = (this.hostRouted ?? new SourceSet()).add(index)
  }

  private getSet(fate: Fate): SourceSet {
    if (fate !== this.lastFate) {
      this.lastFate = fate
      this.lastSet = this.byFate.get(fate) ?? new SourceSet()
      this.byFate.set(fate, this.lastSet)
    }
    return this.lastSet!
  }
}
