import type { SourceCheck } from '../forwarding/ip-tunnel.ts'
import type { RoutePrefix } from '../forwarding/route-registry.ts'
import type { ReverseRoute, Router } from '../forwarding/router.ts'
import { IdentityCache } from '../memo/identity-cache.ts'
import { Input, Memo } from '../memo/memo.ts'
import { AddressIndex, countUpTo, toBits, toBounds } from './address-index.ts'
import type { GraphNode, HopArrival } from './elements.ts'
import { type FlowEndpoint, getEndpointName } from './endpoints.ts'
import type { FlowAddress } from './filter-guards.ts'
import type { NodeIndex } from './node-index.ts'
import { SourceSet } from './source-set.ts'

type Range = readonly [from: number, to: number]

/** For a node with more, an operation on whole sets costs less than one for each address. */
const FEW_ADDRESSES = 32

/** A node's routes back to the sources, and what each of its interfaces rejects. */
interface ReverseRoutes {
  readonly byVrf: Map<string, ReadonlyMap<ReverseRoute, readonly Range[]>>
  /** The bounds of its `from` rules, which see the destination of a packet in the reverse lookup. */
  readonly bounds: readonly bigint[]
  /** By the position of the destination among those. */
  readonly rejected: IdentityCache<HopArrival, SourceSet | undefined>[]
}

/** The sources of one IP version, and the classes into which rules and routes divide their addresses. */
export class SourceList {
  readonly items: readonly FlowEndpoint[]
  readonly version: 4 | 6
  readonly bits: readonly bigint[]
  /** The caller must not change it. */
  readonly all: SourceSet
  readonly byAddress: AddressIndex<number>
  private readonly nodes: NodeIndex
  private readonly classes = new Map<string, readonly SourceSet[]>()
  private readonly ranges = new Map<RoutePrefix, readonly number[]>()
  private readonly reverseRoutes = new Map<GraphNode, Memo<ReverseRoutes>>()
  private readonly refused = new IdentityCache<SourceCheck, SourceSet>()
  private indexes: ReadonlyMap<string, number> | undefined
  private lastOwn: { readonly hostname: string; readonly own: SourceSet } | undefined
  private byHost: ReadonlyMap<string, readonly number[]> | undefined

  constructor(nodes: NodeIndex, items: readonly FlowEndpoint[], version: 4 | 6) {
    this.nodes = nodes
    this.items = items
    this.version = version
    this.bits = items.map(({ ip }) => toBits(ip))
    this.all = SourceSet.of(items, () => true)
    this.byAddress = new AddressIndex(items.keys(), (i) => this.bits[i]!)
  }

  findSource(hostname: string, ip: string): number | undefined {
    this.indexes ??= new Map(this.items.map((source, i) => [`${source.hostname} ${source.ip}`, i]))
    return this.indexes.get(`${hostname} ${ip}`)
  }

  /** Returns the positions of the sources on a node. */
  listOwnIndexes(hostname: string): readonly number[] {
    this.byHost ??= Map.groupBy(this.items.keys(), (i) => getEndpointName(this.items[i]!))
    return this.byHost.get(hostname) ?? []
  }

  /** Leaves out the sources on some nodes. It may return `sources` itself. */
  withoutOwn(sources: SourceSet, hostnames: readonly string[]): SourceSet {
    return hostnames.reduce((rest, hostname) => {
      const own = this.listOwnIndexes(hostname)
      return own.length > FEW_ADDRESSES ? rest.subtract(this.listOwn(hostname)) : rest.without(own)
    }, sources)
  }

  /** Counts those of some sources that are on a node. */
  countOwn(sources: SourceSet, hostname: string): number {
    const own = this.listOwnIndexes(hostname)
    if (own.length > FEW_ADDRESSES) return sources.intersect(this.listOwn(hostname)).size
    return own.filter((i) => sources.has(i)).length
  }

  /** Returns the sources on a node. The caller must not change them. */
  listOwn(hostname: string): SourceSet {
    if (this.lastOwn?.hostname !== hostname) {
      const own = SourceSet.from(this.listOwnIndexes(hostname))
      this.lastOwn = { hostname, own }
    }
    return this.lastOwn.own
  }

  /**
   * Groups the sources that lie between the same bounds.
   * @param key equal for equal bounds
   */
  classify(bounds: readonly bigint[], key: string): readonly SourceSet[] {
    // Each masqueraded flow has a new list of one address, and 5,000 services have 10,000 bounds.
    if (this.items.length === 1) return [SourceSet.from([0])]
    if (!this.classes.has(key)) {
      const ranges = this.split(bounds.map((bound) => this.byAddress.findPosition(bound)))
      this.classes.set(
        key,
        ranges.map((range) => this.toSet([range])),
      )
    }
    return this.classes.get(key)!
  }

  /** Returns the sources that the far end of a tunnel does not accept. */
  findRefused(check: SourceCheck): SourceSet {
    return this.refused.get(check, () => SourceSet.of(this.items, ({ ip }) => check(ip) !== undefined))
  }

  /** Returns the sources that `rp_filter` rejects on arrival at a node; undefined if there are none. */
  findRejected(node: GraphNode, arrival: HopArrival, destination: FlowAddress): SourceSet | undefined {
    const known = this.recall(node)
    const position = countUpTo(known.bounds, destination.bits)
    known.rejected[position] ??= new IdentityCache()
    return known.rejected[position].get(arrival, () => {
      const router = this.nodes.network.getRouter(node.hostname)
      const ranges = [...this.findReverseRoutes(node, arrival, destination)].flatMap(([route, some]) =>
        router.acceptsReverseRoute(arrival, route) ? [] : some,
      )
      return ranges.length > 0 ? this.toSet(ranges) : undefined
    })
  }

  /** Groups the sources to which a node has the same route. */
  classifyByRoute(node: GraphNode, at: HopArrival, destination: FlowAddress): SourceSet[] {
    return [...this.findReverseRoutes(node, at, destination).values()].map((ranges) => this.toSet(ranges))
  }

  private recall(node: GraphNode): ReverseRoutes {
    if (!this.reverseRoutes.has(node)) this.reverseRoutes.set(node, new Memo(() => this.startOver(node)))
    return this.reverseRoutes.get(node)!.get()
  }

  private startOver(node: GraphNode): ReverseRoutes {
    node.reverseRoutes ??= new Input()
    node.reverseRoutes.markRead()
    node.markRead()
    // A reader that is being checked may have read this before the node fell silent.
    const router = this.nodes.getFacts(node).blocker ? undefined : this.nodes.network.getRouter(node.hostname)
    const bounds = router ? listRuleBounds(router, this.version, 'from') : []
    return { byVrf: new Map(), bounds: bounds.sort((a, b) => Number(a - b)), rejected: [] }
  }

  private findReverseRoutes(node: GraphNode, at: HopArrival, { ip, bits }: FlowAddress) {
    const { byVrf, bounds } = this.recall(node)
    const key = `${at.vrf} ${countUpTo(bounds, bits)}`
    if (!byVrf.has(key))
      byVrf.set(key, this.groupByReverseRoute(this.nodes.network.getRouter(node.hostname), at, ip))
    return byVrf.get(key)!
  }

  /** One lookup serves all the sources between two bounds of the node's prefixes. */
  private groupByReverseRoute(router: Router, at: HopArrival, ip: string): Map<ReverseRoute, Range[]> {
    const locate = (bound: bigint) => this.byAddress.findPosition(bound)
    const positions = listRuleBounds(router, this.version, 'to').map(locate)
    this.nodes.network.getRoutes(at.hostname)!.forEachDifference(undefined, (_, prefix) => {
      if (prefix.version !== this.version) return
      if (!this.ranges.has(prefix)) this.ranges.set(prefix, toBounds(prefix).map(locate))
      positions.push(...this.ranges.get(prefix)!)
    })
    return Map.groupBy(this.split(positions), ([from]) =>
      router.findReverseRoute(at, this.items[this.byAddress.items[from]!]!.ip, ip),
    )
  }

  private split(positions: readonly number[]): Range[] {
    const cuts = [...new Set([0, ...positions, this.items.length])].sort((a, b) => a - b)
    return cuts.slice(1).map((to, i) => [cuts[i]!, to])
  }

  private toSet(ranges: readonly Range[]): SourceSet {
    const set = new SourceSet()
    for (const [from, to] of ranges) for (let i = from; i < to; i++) set.add(this.byAddress.items[i]!)
    return set
  }
}

/** Lists the bounds of the prefixes in the `from` or `to` selectors of a node's policy rules. */
export const listRuleBounds = (router: Router, version: 4 | 6, side: 'from' | 'to'): bigint[] =>
  router.rules[version].flatMap(({ selectors }) =>
    selectors.flatMap(({ field, prefix }) => (field === side && prefix ? toBounds(prefix) : [])),
  )
