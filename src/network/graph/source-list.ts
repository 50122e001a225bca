import type { SourceCheck } from '../forwarding/ip-tunnel.ts'
import type { RoutePrefix } from '../forwarding/route-registry.ts'
import type { ReverseRoute, Router } from '../forwarding/router.ts'
import { AddressIndex, countUpTo, toBits, toBounds } from './address-index.ts'
import type { GraphNode, HopArrival } from './elements.ts'
import type { FlowEndpoint } from './endpoints.ts'
import type { FlowAddress } from './filter-guards.ts'
import type { NodeIndex } from './node-index.ts'
import { SourceSet } from './source-set.ts'

type Range = readonly [from: number, to: number]

/** A node's routes back to the sources, and what each of its interfaces rejects. */
interface ReverseRoutes {
  readonly at: number
  readonly byVrf: Map<string, ReadonlyMap<ReverseRoute, readonly Range[]>>
  /** The bounds of its `from` rules, which see the destination of a packet in the reverse lookup. */
  readonly bounds: readonly bigint[]
  /** By the position of the destination among those. */
  readonly rejected: WeakMap<HopArrival, SourceSet | undefined>[]
}

/** The sources of one IP version, and the classes into which rules and routes divide their addresses. */
export class SourceList {
  readonly items: readonly FlowEndpoint[]
  readonly version: 4 | 6
  readonly bits: readonly bigint[]
  readonly byAddress: AddressIndex<number>
  private readonly nodes: NodeIndex
  private readonly classes = new Map<string, readonly SourceSet[]>()
  private readonly ranges = new Map<RoutePrefix, readonly number[]>()
  private readonly reverseRoutes = new Map<GraphNode, ReverseRoutes>()
  private readonly refused = new WeakMap<SourceCheck, SourceSet>()

  constructor(nodes: NodeIndex, items: readonly FlowEndpoint[], version: 4 | 6) {
    this.nodes = nodes
    this.items = items
    this.version = version
    this.bits = items.map(({ ip }) => toBits(ip))
    this.byAddress = new AddressIndex(items.keys(), (i) => this.bits[i]!)
  }

  createSet(): SourceSet {
    return new SourceSet(this.items.length)
  }

  /**
   * Groups the sources that lie between the same bounds.
   * @param key equal for equal bounds
   */
  classify(bounds: readonly bigint[], key: string): readonly SourceSet[] {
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
    if (!this.refused.has(check))
      this.refused.set(
        check,
        SourceSet.of(this.items, ({ ip }) => check(ip) !== undefined),
      )
    return this.refused.get(check)!
  }

  /** Returns the sources that `rp_filter` rejects on arrival at a node; undefined if there are none. */
  findRejected(node: GraphNode, arrival: HopArrival, destination: FlowAddress): SourceSet | undefined {
    const known = this.recall(node)
    const position = countUpTo(known.bounds, destination.bits)
    known.rejected[position] ??= new WeakMap()
    if (known.rejected[position].has(arrival)) return known.rejected[position].get(arrival)
    const router = this.nodes.network.getRouter(node.hostname)
    const ranges = [...this.findReverseRoutes(node, arrival, destination)].flatMap(([route, some]) =>
      router.acceptsReverseRoute(arrival, route) ? [] : some,
    )
    const rejected = ranges.length > 0 ? this.toSet(ranges) : undefined
    known.rejected[position].set(arrival, rejected)
    return rejected
  }

  /** Groups the sources to which a node has the same route. */
  classifyByRoute(node: GraphNode, at: HopArrival, destination: FlowAddress): SourceSet[] {
    return [...this.findReverseRoutes(node, at, destination).values()].map((ranges) => this.toSet(ranges))
  }

  private recall(node: GraphNode): ReverseRoutes {
    node.reverseRoutes ??= { changedAt: 0 }
    const known = this.reverseRoutes.get(node)
    if (known && known.at >= Math.max(node.changedAt, node.reverseRoutes.changedAt)) return known
    const router = this.nodes.network.getRouter(node.hostname)
    const bounds = listRuleBounds(router, this.version, 'from').sort((a, b) => Number(a - b))
    return this.reverseRoutes
      .set(node, { at: this.nodes.clock, byVrf: new Map(), bounds, rejected: [] })
      .get(node)!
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
    const set = this.createSet()
    for (const [from, to] of ranges) for (let i = from; i < to; i++) set.add(this.byAddress.items[i]!)
    return set
  }
}

/** Lists the bounds of the prefixes in the `from` or `to` selectors of a node's policy rules. */
export const listRuleBounds = (router: Router, version: 4 | 6, side: 'from' | 'to'): bigint[] =>
  router.rules[version].flatMap(({ selectors }) =>
    selectors.flatMap(({ field, prefix }) => (field === side && prefix ? toBounds(prefix) : [])),
  )
