import { hash } from 'node:crypto'
import { neighborTable } from '../../tables/l3/neighbor.ts'
import { selectsOn } from '../forwarding/policy-rules.ts'
import type { RoutePrefix } from '../forwarding/route-registry.ts'
import { Memo } from '../memo/memo.ts'
import { countUpTo } from './address-index.ts'
import type { Decider } from './decider.ts'
import { type Edge, type GraphNode, type HopLeg, State } from './elements.ts'
import type { FilterGuards } from './filter-guards.ts'
import type { ForwardingGraph } from './forwarding-graph.ts'
import type { HopCache } from './hop-cache.ts'
import type { NodeIndex } from './node-index.ts'
import type { PacketKind } from './packet-kinds.ts'
import type { SourceList } from './source-list.ts'
import { SourceSet } from './source-set.ts'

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
  /** Its members, if it is uniform, or if they are many addresses of one router and so start at one state. */
  readonly set?: SourceSet | undefined
  /** The current profiles of its members, by position. Only a uniform group has them. */
  readonly members?: Memo<ReadonlyMap<number, SenderProfile>>
}

/** How one host sends. */
export interface SenderProfile {
  readonly start: State
  /** That of `start`, which gets one when its node becomes a router. */
  readonly slot: number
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
}

/** The groups of a list of sources. It is immutable. */
export class SenderLayout {
  readonly all: readonly SenderGroup[]
  /** By position. Their ports and neighbors may be outdated, unlike those in `SenderGroup.members`. */
  readonly profiles: readonly SenderProfile[]
  readonly starts: readonly State[]
  /** Those of `starts`. */
  readonly slots: readonly number[]
  private readonly nodes: NodeIndex
  private readonly byOwnPrefix = new Map<RoutePrefix, SenderGroup[]>()
  private readonly byNode = new Map<GraphNode, SenderGroup[]>()

  constructor(nodes: NodeIndex, profiles: readonly SenderProfile[], all: readonly SenderGroup[]) {
    this.nodes = nodes
    this.all = all
    this.profiles = profiles
    this.starts = profiles.map(({ start }) => start)
    this.slots = profiles.map(({ slot }) => slot)
    for (const group of all.filter(({ isUniform }) => isUniform))
      for (const i of group.indexes) {
        addGroup(this.byNode, profiles[i]!.start.node, group)
        for (const prefix of profiles[i]!.ownPrefixes) addGroup(this.byOwnPrefix, prefix, group)
      }
  }

  /** Returns the groups whose members may differ from each other in this graph. */
  listExceptions({ destination, alteration }: ForwardingGraph): ReadonlySet<SenderGroup> {
    const exceptions = new Set<SenderGroup>()
    for (const prefix of this.nodes.network.routes.registry.listCovering(destination.ip))
      if (prefix.length <= (destination.subnet?.length ?? Infinity))
        for (const group of this.byOwnPrefix.get(prefix) ?? []) exceptions.add(group)
    for (const node of alteration?.nodes ?? [])
      for (const group of this.byNode.get(node) ?? []) exceptions.add(group)
    return exceptions
  }
}

function addGroup<K>(groupsByKey: Map<K, SenderGroup[]>, key: K, group: SenderGroup): void {
  const groups = groupsByKey.get(key)
  if (!groups) groupsByKey.set(key, [group])
  else if (groups.at(-1) !== group) groups.push(group)
}

const isSameList = <T>(a: readonly T[], b: readonly T[]): boolean =>
  a.length === b.length && a.every((item, i) => item === b[i])

/** True if two profiles put a source in the same place of a layout. */
const isAlike = (a: SenderProfile, b: SenderProfile): boolean =>
  a === b ||
  (a.start === b.start &&
    a.slot === b.slot &&
    a.text === b.text &&
    a.isUnfiltered === b.isUnfiltered &&
    isSameList(a.ownPrefixes, b.ownPrefixes))

/**
 * Groups the hosts among a list of sources.
 *
 * Example: 10.1.2.7 and 10.1.2.8 send everything to 10.1.2.1 on like ports of one switch. For any address
 * outside their subnet they are one source, and only the first is followed.
 */
export class SenderGroups {
  private readonly context: GroupContext
  private readonly sources: SourceList
  private readonly kind: PacketKind
  private readonly profiles: readonly Memo<SenderProfile>[]
  private readonly layout = new Memo<SenderLayout>((previous) => this.arrange(previous))

  constructor(context: GroupContext, sources: SourceList, kind: PacketKind) {
    this.context = context
    this.sources = sources
    this.kind = kind
    this.profiles = sources.items.map((_, i) => new Memo(() => this.describe(i)))
  }

  getLayout(): SenderLayout {
    return this.layout.get()
  }

  /** A group whose members are the same stays the same object, and so do the results for it. */
  private arrange(previous: SenderLayout | undefined): SenderLayout {
    const profiles = this.profiles.map((profile) => profile.get())
    if (previous && profiles.every((profile, i) => isAlike(profile, previous.profiles[i]!))) return previous
    const known = new Map(previous?.all.map((group) => [previous.profiles[group.indexes[0]!]?.text, group]))
    const byText = Map.groupBy(profiles.keys(), (i) => profiles[i]!.text)
    const all = [...byText].flatMap(([text, indexes]) => {
      if (text === undefined) return this.splitByRouter(indexes, profiles)
      const group = known.get(text)
      return group && isSameList(group.indexes, indexes) ? group : this.createGroup(indexes)
    })
    return new SenderLayout(this.context.nodes, profiles, all)
  }

  private createGroup(indexes: readonly number[]): SenderGroup {
    const members = new Memo<ReadonlyMap<number, SenderProfile>>(
      () => new Map(indexes.map((i) => [i, this.profiles[i]!.get()])),
    )
    return { indexes, isUniform: true, set: SourceSet.from(indexes), members }
  }

  private splitByRouter(indexes: readonly number[], profiles: readonly SenderProfile[]): SenderGroup[] {
    const bySlot = Map.groupBy(indexes, (i) => profiles[i]!.slot)
    // Adding a set takes as long as adding one source for each of its words.
    const large = [...bySlot].filter(
      ([slot, { length }]) => slot >= 0 && length > Math.max(1, profiles.length / 32),
    )
    const slots = new Set(large.map(([slot]) => slot))
    return [
      { isUniform: false, indexes: indexes.filter((i) => !slots.has(profiles[i]!.slot)) },
      ...large.map(([, members]) => ({
        isUniform: false,
        indexes: members,
        set: SourceSet.from(members),
      })),
    ]
  }

  private describe(index: number): SenderProfile {
    const { nodes, hops, decider } = this.context
    const { network } = nodes
    const source = this.sources.items[index]!
    const { ip } = source
    const state = nodes.getState(source, this.sources.version)
    const { node, version, slot } = state
    const facts = nodes.getFacts(node)
    const isUnique = source.name || slot >= 0 || facts.blocker || decider.dependsOnPacket(state)
    node.markRead()
    // The state of an interface changes with the node's settings.
    if (source.name || !isUnique) node.rows.markRead()
    if (isUnique) return { ...UNIQUE_PROFILE, start: state, slot }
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
        const filters = edges.map((edge) => this.describeFilters(state, edge, index))
        const ways = edges.map(describeWay)
        const ports = edges.map(({ legs }) => this.describeBridgePort(legs))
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
      start: state,
      slot,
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
    }
  }

  /** Returns '' for an edge that stops none of a source's packets, and undefined if nothing can be said. */
  private describeFilters(state: State, edge: Edge, index: number): string | undefined {
    const { arrival, nextHop } = edge
    if (edge.ports || arrival?.checkSource) return undefined
    if (arrival?.validatesSources) {
      const node = this.context.nodes.getNode(arrival.hostname)
      const rejected = this.sources.findRejected(node, arrival, ANY_ADDRESS)
      // In the reverse lookup, a `from` rule selects on the destination.
      const { rules } = this.context.nodes.network.getRouter(node.hostname)
      if (rejected?.has(index) || selectsOn(rules[4], 'from')) return undefined
    }
    if (this.context.guards.passesAll(state, edge, this.kind, this.sources.items[index]!.ip)) return ''
    const { addressBounds, digest } = this.context.nodes.getFacts(state.node).ruleset!
    return `${digest} ${nextHop!.interface} ${countUpTo(addressBounds, this.sources.bits[index]!)}`
  }

  /** Describes all that a bridge knows of the port that a host's frames enter; undefined for another port. */
  private describeBridgePort([leg]: readonly HopLeg[]): string | undefined {
    const { nodes } = this.context
    const { network } = nodes
    if (!leg?.to || !leg.inPort || !leg.outPort || network.isPolled(leg.to)) return undefined
    nodes.getNode(leg.to).rows.markRead()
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
