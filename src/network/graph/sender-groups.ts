import type { RoutePrefix } from '../forwarding/route-registry.ts'
import { countUpTo } from './address-index.ts'
import type { Decider } from './decider.ts'
import { type Dependency, type Edge, type GraphNode, State } from './elements.ts'
import type { FilterGuards, PacketKind } from './filter-guards.ts'
import type { ForwardingGraph } from './forwarding-graph.ts'
import type { HopCache } from './hop-cache.ts'
import type { NodeIndex } from './node-index.ts'
import type { SourceList } from './source-list.ts'

interface GroupContext {
  readonly nodes: NodeIndex
  readonly hops: HopCache
  readonly decider: Decider
  readonly guards: FilterGuards
}

/** Sources that forward alike, so that the first stands for all. */
export interface SenderGroup {
  readonly indexes: number[]
  /** False if each member has to be followed, whatever the destination. */
  readonly isUniform: boolean
}

/** How one host sends. */
interface Habit {
  /** Equal for hosts whose routes to gateways do the same. Undefined if it is like no other. */
  readonly text: string | undefined
  /** The prefixes that it has or is attached to, which `text` leaves out. */
  readonly ownPrefixes: readonly RoutePrefix[]
  readonly dependencies: readonly Dependency[]
  readonly at: number
}

/** Groups the hosts among a list of sources, which mostly send everything to the gateway of their subnet. */
export class SenderGroups implements Dependency {
  changedAt = 0
  starts: readonly State[] = []
  /** Those of `starts`. */
  slots: readonly number[] = []
  all: readonly SenderGroup[] = []
  private readonly context: GroupContext
  private readonly sources: SourceList
  private readonly kind: PacketKind
  private habits: readonly Habit[] = []
  private byOwnPrefix = new Map<RoutePrefix, Set<SenderGroup>>()
  private byNode = new Map<GraphNode, Set<SenderGroup>>()
  private checkedAt = -1

  constructor(context: GroupContext, sources: SourceList, kind: PacketKind) {
    this.context = context
    this.sources = sources
    this.kind = kind
  }

  refresh(): void {
    const { nodes } = this.context
    if (this.checkedAt === nodes.clock) return
    this.checkedAt = nodes.clock
    if (this.starts.length === 0)
      this.starts = this.sources.items.map(({ hostname, vrf }) =>
        nodes.getState({ hostname, vrf }, this.sources.version),
      )
    const before = this.habits
    const isCurrent = (habit?: Habit) => habit?.dependencies.every(({ changedAt }) => changedAt <= habit.at)
    this.habits = this.starts.map((state, i) => (isCurrent(before[i]) ? before[i]! : this.describe(state, i)))
    if (this.habits.every((habit, i) => habit === before[i])) return
    if (this.habits.some(({ text }, i) => text !== before[i]?.text)) this.changedAt = nodes.clock
    this.slots = this.starts.map(({ slot }) => slot)
    this.regroup()
  }

  /** Returns the groups whose members may differ from each other in this graph. */
  listExceptions({ destination, alteration }: ForwardingGraph): ReadonlySet<SenderGroup> {
    const covering = this.context.nodes.network.routes.registry.listCovering(destination.ip)
    const sets = [
      ...covering.map((prefix) => this.byOwnPrefix.get(prefix)),
      ...(alteration?.nodes.map((node) => this.byNode.get(node)) ?? []),
    ]
    return new Set(sets.flatMap((groups) => [...(groups ?? [])]))
  }

  private regroup(): void {
    const byText = Map.groupBy(this.habits.keys(), (i) => this.habits[i]!.text)
    this.all = [...byText].map(([text, indexes]) => ({ indexes, isUniform: text !== undefined }))
    this.byOwnPrefix = new Map()
    this.byNode = new Map()
    const add = <K>(map: Map<K, Set<SenderGroup>>, key: K, group: SenderGroup) =>
      map.set(key, (map.get(key) ?? new Set<SenderGroup>()).add(group))
    for (const group of this.all.filter(({ isUniform }) => isUniform))
      for (const i of group.indexes) {
        add(this.byNode, this.starts[i]!.node, group)
        for (const prefix of this.habits[i]!.ownPrefixes) add(this.byOwnPrefix, prefix, group)
      }
  }

  private describe(state: State, index: number): Habit {
    const { nodes, hops, decider } = this.context
    const { node, version } = state
    const [facts, ownPrefixes] = [nodes.getFacts(node), [] as RoutePrefix[]]
    const dependencies = new Set<Dependency>([node])
    const lines: (string | undefined)[] = [state.at.vrf, facts.ruleText]
    if (state.slot >= 0 || facts.blocker || decider.dependsOnPacket(state)) lines.push(undefined)
    else {
      const { registry } = nodes.network.routes
      for (const ip of facts.addresses.keys())
        ownPrefixes.push(...[registry.register(`${ip}/${ip.includes(':') ? 128 : 32}`) ?? []].flat())
      nodes.network.getRoutes(node.hostname)!.forEachDifference(undefined, (table, prefix, action) => {
        if (prefix.version !== version) return
        if (action?.type !== 'unicast' || !action.nextHops.every((hop) => hops.isFixed(node, hop)))
          return void ownPrefixes.push(prefix)
        const edges = action.nextHops.flatMap((hop) =>
          hops.listEdges(node, hop, this.sources.items[index]!.ip),
        )
        const ways = edges.map((edge) => this.describeEdge(state, edge, index, dependencies))
        lines.push(ways.includes(undefined) ? undefined : `${table} ${prefix.id} ${action.isLearned} ${ways}`)
      })
    }
    const text = lines.includes(undefined) ? undefined : lines.sort().join('\n')
    return { text, ownPrefixes, dependencies: [...dependencies], at: nodes.clock }
  }

  /** Leaves out the host's own cable. Returns undefined for an edge that stops the source, or may. */
  private describeEdge(state: State, edge: Edge, index: number, dependencies: Set<Dependency>) {
    const { to, arrival, legs, nextHop } = edge
    if (!(to instanceof State) || arrival!.ports || arrival!.checkSource || to.node === state.node)
      return undefined
    if (arrival!.validatesSources) {
      const rejected = this.sources.findRejected(to.node, arrival!)
      dependencies.add(to.node).add(to.node.reverseRoutes!)
      if (rejected?.has(index)) return undefined
    }
    const way = JSON.stringify(legs.map((leg, i) => (i === 0 && !leg.tunnel ? leg.to : leg)))
    const target = `${to.node.hostname} ${to.key} ${way}`
    if (this.context.guards.passesAll(state, edge, this.kind, this.sources.items[index]!.ip)) return target
    const { addressBounds, digest } = this.context.nodes.getFacts(state.node).ruleset!
    return `${target} ${digest} ${nextHop!.interface} ${countUpTo(addressBounds, this.sources.bits[index]!)}`
  }
}
