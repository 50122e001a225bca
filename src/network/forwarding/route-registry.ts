import { formatIp, type IpPrefix, parsePrefix, toNetworkAddress } from '../../base/text/net/ip.ts'
import type { Row } from '../../tables/core/table.ts'
import { toListItems } from '../../tables/core/table.ts'
import { type Nexthop, parseNexthop } from '../../tables/l3/route.ts'
import { IdentityCache } from '../memo/identity-cache.ts'

/** What a route does with a packet. Routes that do the same share one object. */
export interface RouteAction {
  /** `local`, `unicast`, or a discard type such as `blackhole`. */
  readonly type: string
  /** The usable next hops. An entry is undefined if the agent did not report it in full. */
  readonly nextHops: readonly (Nexthop | undefined)[]
  /** True if the route came from another router. */
  readonly isLearned: boolean
  /** True if a next hop has a `hopLimit`. */
  readonly hasHopLimit?: boolean
}

export interface RoutePrefix extends IpPrefix {
  readonly id: number
  readonly text: string
  /** True for a /32 or /128. */
  readonly isHost: boolean
}

/** The names and, without FRR's or BIRD's entries in `rt_protos`, the numbers of the routing protocols. */
const ROUTING_PROTOCOLS =
  /\b(bgp|ospf6?|isis|rip|ripng|eigrp|babel|bird|zebra|openfabric|1[12]|42|18[6-9]|19[0278])\b/

/** Numbers the prefixes and the actions of all nodes, which mostly have the same ones. */
export class RouteRegistry {
  /** By number. 0 means no route. */
  readonly actions: (RouteAction | undefined)[] = [undefined]
  readonly prefixes: RoutePrefix[] = []
  private readonly actionsByText = new Map<string, number>()
  /** Packed rows share their lists, which saves building the text for most. */
  private readonly actionsByList = new IdentityCache<object, { readonly row: Row; readonly action: number }>()
  private readonly byText = new Map<string, RoutePrefix | undefined>()
  /** One prefix of each IP version and length, with all such prefixes by network address. */
  private readonly byLength = new Map<string, { sample: IpPrefix; networks: Map<bigint, RoutePrefix> }>()
  /** By canonical address. */
  private readonly covering = new Map<string, readonly RoutePrefix[]>()
  /** All nodes are queried for the same address in a row. */
  private last: { readonly ip: string; readonly prefixes: readonly RoutePrefix[] } | undefined

  get size(): number {
    return this.byText.size + this.actions.length
  }

  /** Returns the number of a route's action, or 0 if the kernel skips the route. */
  registerAction(row: Row): number {
    const { type, nexthops, protocol, origin } = row
    const known = Array.isArray(nexthops) ? this.actionsByList.find(nexthops) : undefined
    if (known && known.row.type === type && known.row.protocol === protocol && known.row.origin === origin)
      return known.action
    const texts = toListItems(nexthops)
    const isLearned = origin !== true && ROUTING_PROTOCOLS.test(String(protocol))
    const key = `${type} ${isLearned} ${texts}`
    let action = this.actionsByText.get(key)
    if (action === undefined) {
      const nextHops = texts.map(parseNexthop).filter((hop) => !hop?.isDead && !hop?.isForTos)
      const isSkipped = texts.length > 0 && nextHops.length === 0
      const hasHopLimit = nextHops.some((hop) => hop?.hopLimit !== undefined)
      action = isSkipped ? 0 : this.actions.push({ type: String(type), nextHops, isLearned, hasHopLimit }) - 1
      this.actionsByText.set(key, action)
    }
    if (Array.isArray(nexthops)) this.actionsByList.set(nexthops, { row, action })
    return action
  }

  /** Returns undefined for text that is not a prefix, such as that of a source-specific route. */
  register(text: string): RoutePrefix | undefined {
    const known = this.byText.get(text)
    if (known || this.byText.has(text)) return known
    const parsed = parsePrefix(text)
    const isHost = parsed?.length === (parsed?.version === 4 ? 32 : 128)
    const prefix = parsed && this.add({ ...parsed, id: this.prefixes.length, text, isHost })
    this.byText.set(text, prefix)
    return prefix
  }

  private add(prefix: RoutePrefix): RoutePrefix {
    const key = `${prefix.version}/${prefix.length}`
    const group = this.byLength.get(key) ?? { sample: prefix, networks: new Map<bigint, RoutePrefix>() }
    const network = toNetworkAddress(prefix)
    if (!group.networks.has(network)) {
      group.networks.set(network, prefix)
      this.prefixes.push(prefix)
    }
    this.byLength.set(key, group)
    // The host routes of workloads come and go all the time, and each covers one address.
    if (prefix.isHost) this.covering.delete(formatIp(prefix))
    else this.covering.clear()
    this.last = undefined
    return group.networks.get(network)!
  }

  /** Lists the prefixes that contain an address, longest first; none if it is not an address. */
  listCovering(ip: string): readonly RoutePrefix[] {
    if (this.last?.ip !== ip) this.last = { ip, prefixes: this.covering.get(ip) ?? this.findCovering(ip) }
    return this.last.prefixes
  }

  private findCovering(ip: string): readonly RoutePrefix[] {
    const address = parsePrefix(ip)
    const found = [...this.byLength.values()].flatMap(({ sample: { version, length }, networks }) =>
      address?.version === version ? (networks.get(toNetworkAddress({ ...address, length })) ?? []) : [],
    )
    found.sort((a, b) => b.length - a.length)
    if (!address || formatIp(address) === ip) this.covering.set(ip, found)
    return found
  }
}
