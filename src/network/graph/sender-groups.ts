import { hash } from 'node:crypto'
import { neighborTable } from '../../tables/l3/neighbor.ts'
import { selectsOn } from '../forwarding/policy-rules.ts'
import type { RoutePrefix } from '../forwarding/route-registry.ts'
import { countUpTo } from './address-index.ts'
import type { Decider } from './decider.ts'
import { type Dependency, type Edge, type GraphNode, type HopLeg, State } from './elements.ts'
import type { FilterGuards, PacketKind } from './filter-guards.ts'
import type { ForwardingGraph } from './forwarding-graph.ts'
import type { HopCache } from './hop-cache.ts'
import type { NodeIndex } from './node-index.ts'
import type { SourceList } from './source-list.ts'
import type { SourceSet } from './source-set.ts'

export interface GroupContext {
  readonly nodes: NodeIndex
  readonly hops: HopCache
  readonly decider: Decider
  readonly guards: FilterGuards
}

/** Sources that forward alike, so that the first stands for all. */
export interface SenderGroup {
  readonly indexes: readonly number[]
  /** False if each member has to be followed, whatever the destination. */
  readonly isUniform: boolean
  /** Set if they are many addresses of one router, and so start at one state. */
  readonly set?: SourceSet | undefined
  /** Stands for the rows of its members. */
  readonly members: Dependency
}

/** How one host sends. */
export interface SenderProfile {
  /** Equal for hosts whose routes to gateways do the same. Undefined if it is like no other. */
  readonly text: string | undefined
  /** True if no filter on the way to a gateway stops it, whatever the destination. */
  readonly isUnfiltered: boolean
  /** The prefixes that it has or is attached to, which `text` leaves out. */
  readonly ownPrefixes: readonly RoutePrefix[]
  /** The interfaces whose frames a bridge treats like those of the others in its group, and their cables. */
  readonly bridged: ReadonlyMap<string, readonly HopLeg[]>
  /** Its neighbor entries, by address. */
  readonly neighbors: ReadonlyMap<unknown, string>
  /** The bridged interface on which it reaches the last subnet that was asked for. */
  direct?: { readonly subnet: object | undefined; readonly name: string | undefined }
  readonly dependencies: readonly Dependency[]
  readonly at: number
}

/** Groups the hosts among a list of sources, which mostly send everything to the gateway of their subnet. */
export class SenderGroups implements Dependency {
  /** When a source last came to send in another way. */
  changedAt = 0
  /** When `all` was last built. */
  readonly layout: Dependency = { changedAt: 0 }
  all: readonly SenderGroup[] = []
  starts: readonly State[] = []
  /** Those of `starts`. */
  slots: readonly number[] = []
  profiles: readonly SenderProfile[] = []
  private readonly context: GroupContext
  private readonly sources: SourceList
  private readonly kind: PacketKind
  private byOwnPrefix = new Map<RoutePrefix, readonly SenderGroup[]>()
  private byNode = new Map<GraphNode, readonly SenderGroup[]>()
  private readonly members = new Map<string | undefined, Dependency>()
  private checkedAt = -1

  constructor(context: GroupContext, sources: SourceList, kind: PacketKind) {
    this.context = context
    this.sources = sources
    this.kind = kind
  }

  refresh(): void {
    const { nodes } = this.context
    if (this.checkedAt === nodes.clock) return
    const { items, version } = this.sources
    const before = this.profiles
    const isCurrent = (one?: SenderProfile) => one?.dependencies.every(({ changedAt }) => changedAt <= one.at)
    // The state of an interface changes with the node's rules and settings.
    const isOutdated = (i: number) =>
      !this.starts[i] || (items[i]!.ingress !== undefined && !isCurrent(before[i]))
    const starts = this.starts
    this.starts = items.map((item, i) => (isOutdated(i) ? nodes.getState(item, version) : starts[i]!))
    this.profiles = this.starts.map((state, i) =>
      isCurrent(before[i]) ? before[i]! : this.describe(state, i),
    )
    this.checkedAt = nodes.clock
    const changed = [...this.profiles.keys()].filter((i) => this.profiles[i] !== before[i])
    const differs = (toValue: (profile: SenderProfile) => unknown) =>
      changed.some((i) => !before[i] || toValue(before[i]) !== toValue(this.profiles[i]!))
    for (const i of changed) this.getMembers(this.profiles[i]!.text).changedAt = nodes.clock
    if (changed.length > 0) this.slots = this.starts.map(({ slot }) => slot)
    const hasMoved = changed.some((i) => this.starts[i] !== starts[i])
    if (hasMoved || differs(({ text, isUnfiltered }) => `${isUnfiltered} ${text}`))
      this.changedAt = nodes.clock
    else if (!differs(({ ownPrefixes }) => ownPrefixes.map(({ id }) => id).join())) return
    this.regroup()
  }

  /** Returns the groups whose members may differ from each other in this graph. */
  listExceptions({ destination, alteration }: ForwardingGraph): ReadonlySet<SenderGroup> {
    const exceptions = new Set<SenderGroup>()
    for (const prefix of this.context.nodes.network.routes.registry.listCovering(destination.ip))
      if (prefix.length <= (destination.subnet?.length ?? Infinity))
        for (const group of this.byOwnPrefix.get(prefix) ?? []) exceptions.add(group)
    for (const node of alteration?.nodes ?? [])
      for (const group of this.byNode.get(node) ?? []) exceptions.add(group)
    return exceptions
  }

  private getMembers(text: string | undefined): Dependency {
    return this.members.get(text) ?? this.members.set(text, { changedAt: 0 }).get(text)!
  }

  private regroup(): void {
    const byText = Map.groupBy(this.profiles.keys(), (i) => this.profiles[i]!.text)
    for (const text of this.members.keys()) if (!byText.has(text)) this.members.delete(text)
    this.all = [...byText].map(([text, indexes]) => ({
      indexes,
      isUniform: text !== undefined,
      members: this.getMembers(text),
    }))
    this.all = this.all.flatMap((group) => (group.isUniform ? group : this.splitByRouter(group)))
    this.layout.changedAt = this.context.nodes.clock
    this.byOwnPrefix = new Map()
    this.byNode = new Map()
    const add = <K>(map: Map<K, readonly SenderGroup[]>, key: K, group: SenderGroup) => {
      const groups = map.get(key) ?? []
      if (groups.at(-1) !== group) map.set(key, [...groups, group])
    }
    for (const group of this.all.filter(({ isUniform }) => isUniform))
      for (const i of group.indexes) {
        add(this.byNode, this.starts[i]!.node, group)
        for (const prefix of this.profiles[i]!.ownPrefixes) add(this.byOwnPrefix, prefix, group)
      }
  }

  private splitByRouter(group: SenderGroup): SenderGroup[] {
    const bySlot = Map.groupBy(group.indexes, (i) => this.slots[i]!)
    // Adding a set takes as long as adding one source for each of its words.
    const large = [...bySlot].filter(
      ([slot, { length }]) => slot >= 0 && length > Math.max(1, this.starts.length / 32),
    )
    const slots = new Set(large.map(([slot]) => slot))
    return [
      { ...group, indexes: group.indexes.filter((i) => !slots.has(this.slots[i]!)) },
      ...large.map(([, indexes]) => ({
        ...group,
        indexes,
        set: indexes.reduce((set, i) => set.add(i), this.sources.createSet()),
      })),
    ]
  }

  private describe(state: State, index: number): SenderProfile {
    const { nodes, hops, decider } = this.context
    const [{ node, version }, { network, clock: at }] = [state, nodes]
    const facts = nodes.getFacts(node)
    if (this.sources.items[index]!.name) return { ...UNIQUE_PROFILE, dependencies: [node, node.rows], at }
    if (state.slot >= 0 || facts.blocker || decider.dependsOnPacket(state))
      return { ...UNIQUE_PROFILE, dependencies: [node], at }
    const { ip } = this.sources.items[index]!
    const dependencies = new Set<Dependency>([node, node.rows])
    const ownPrefixes = [...facts.addresses.keys()].flatMap(
      (own) => network.routes.registry.register(`${own}/${own.includes(':') ? 128 : 32}`) ?? [],
    )
    const lines: (string | undefined)[] = [state.at.vrf, facts.ruleText]
    const bridged = new Map<string, readonly HopLeg[]>()
    let isUnfiltered = true
    network.getRoutes(node.hostname)!.forEachDifference(undefined, (table, prefix, action) => {
      if (prefix.version !== version) return
      if (action?.type !== 'unicast' || !action.nextHops.every((hop) => hops.isFixed(node, hop)))
        return void ownPrefixes.push(prefix)
      for (const hop of action.nextHops) {
        const edges = hops.listEdges(node, hop, ip)
        const filters = edges.map((edge) => this.describeFilters(state, edge, index, dependencies))
        const ways = edges.map(describeWay)
        const ports = edges.map(({ legs }) => this.describeBridgePort(legs, dependencies))
        isUnfiltered &&= filters.every((text) => text === '')
        if (!ports.includes(undefined))
          bridged.set(
            hop!.interface,
            edges.map(({ legs }) => legs[0]!),
          )
        const settings = JSON.stringify({
          ...network.settings.get(node.hostname, hop!.interface),
          interface: '',
        })
        const isShared = !filters.includes(undefined) && !ways.includes(undefined)
        lines.push(
          isShared
            ? `${table} ${prefix.id} ${action.isLearned} ${ways} ${filters} ${ports} ${settings}`
            : undefined,
        )
      }
    })
    const entries = Map.groupBy(network.rowsIfKnown(neighborTable, node.hostname), (row) => row.ipAddress)
    return {
      text: lines.includes(undefined) ? undefined : hash('sha256', lines.sort().join('\n'), 'base64'),
      isUnfiltered,
      ownPrefixes,
      bridged,
      neighbors: new Map(
        [...entries].map(([address, rows]) => [
          address,
          `${rows.map((row) => [row.interface, row.macAddress])}`,
        ]),
      ),
      dependencies: [...dependencies],
      at,
    }
  }

  /** Returns '' for an edge that stops none of a source's packets, and undefined if nothing can be said. */
  private describeFilters(state: State, edge: Edge, index: number, dependencies: Set<Dependency>) {
    const { arrival, nextHop } = edge
    if (edge.ports || arrival?.checkSource) return undefined
    if (arrival?.validatesSources) {
      const node = this.context.nodes.getNode(arrival.hostname)
      const rejected = this.sources.findRejected(node, arrival, ANY_ADDRESS)
      dependencies.add(node).add(node.reverseRoutes!)
      // In the reverse lookup, a `from` rule selects on the destination.
      const { rules } = this.context.nodes.network.getRouter(node.hostname)
      if (rejected?.has(index) || selectsOn(rules[4], 'from')) return undefined
    }
    if (this.context.guards.passesAll(state, edge, this.kind, this.sources.items[index]!.ip)) return ''
    const { addressBounds, digest } = this.context.nodes.getFacts(state.node).ruleset!
    return `${digest} ${nextHop!.interface} ${countUpTo(addressBounds, this.sources.bits[index]!)}`
  }

  /** Describes all that a bridge knows of the port that a host's frames enter; undefined for another port. */
  private describeBridgePort([leg]: readonly HopLeg[], dependencies: Set<Dependency>): string | undefined {
    const { nodes } = this.context
    const { network } = nodes
    if (!leg?.to || !leg.inPort || !leg.outPort || network.isPolled(leg.to)) return undefined
    dependencies.add(nodes.getNode(leg.to).rows)
    // Without LLDP, the far end is inferred for each frame.
    if (network.cabling.listLldpPeers({ hostname: leg.from, interface: leg.outPort }).length !== 1)
      return undefined
    const links = network.links(leg.to)
    const member = links.get(leg.inPort)!
    const port = links.get(member.master ?? '')?.type === 'bond' ? links.get(member.master!)! : member
    const settings = network.settings.get(leg.to, port.name)
    const hasSubinterface =
      leg.inVlan !== null && network.findVlanInterfaces(leg.to, port.name, leg.inVlan).length > 0
    if (links.get(port.master ?? '')?.type !== 'bridge' || settings.locked || hasSubinterface)
      return undefined
    return JSON.stringify([port.master, leg.inVlan ?? port.pvid, { ...settings, interface: '' }])
  }
}

const ANY_ADDRESS = { ip: '0.0.0.0', bits: 0n }
const UNIQUE_PROFILE = {
  text: undefined,
  isUnfiltered: false,
  ownPrefixes: [],
  bridged: new Map(),
  neighbors: new Map(),
}

/** Leaves out the host's own cable. Returns undefined for an edge that leads to no other node. */
function describeWay({ to, legs }: Edge): string | undefined {
  if (!(to instanceof State) || legs.length === 0) return undefined
  return `${to.id} ${JSON.stringify(legs.map((leg, i) => (i === 0 && !leg.tunnel ? leg.to : leg)))}`
}
