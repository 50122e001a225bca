import type { Row } from '../../tables/core/table.ts'
import { type Nexthop, parseNexthop, parseRouteKeyPrefix } from '../../tables/l3/route.ts'
import { containsPrefix, type IpPrefix, parsePrefix, toNetworkAddress } from '../../text/net/ip.ts'

/** The route that the kernel takes to an address. */
export interface Route {
  readonly prefix: string
  /** `local`: the address is the node's own; `unicast`; or one that leads nowhere, such as `blackhole`. */
  readonly type: string
  /** All ways that are used; undefined stands for one that agents do not tell in full. */
  readonly ways: readonly (Nexthop | undefined)[]
}

/**
 * What the kernel finds for an address in a VRF: its own addresses first, then the longest prefix, then the
 * lowest metric. A VRF in which there is nothing, not even a route to nowhere, leaves it to the default one:
 * so the rules are that the kernel makes with the first VRF.
 */
export function routeTo(rows: readonly Row[], vrf: string, ip: IpPrefix): Route | undefined {
  const separator = ip.version === 4 ? '.' : ':'
  const fitting = rows.flatMap((row) => {
    const text = String(row.prefix)
    if (row.vrf !== vrf || !text.includes(separator)) return []
    // One for packets of certain sources alone, `::/0 from fd00::/64`, is no prefix.
    const prefix = parsePrefix(text)
    if (!prefix || !containsPrefix(prefix, ip)) return []
    const ways = waysOf(row)
    return ways ? [{ row, length: prefix.length, ways }] : []
  })
  const rank = ({ row, length }: (typeof fitting)[number]) => (row.type === 'local' ? 1000 : length)
  const [best] = fitting.sort((a, b) => rank(b) - rank(a) || Number(a.row.metric) - Number(b.row.metric))
  if (best && best.row.type !== 'throw')
    return { prefix: String(best.row.prefix), type: String(best.row.type), ways: best.ways }
  // The kernel's last rule looks into the table `default`.
  if (vrf === 'table-default') return undefined
  return routeTo(rows, vrf === 'default' ? 'table-default' : 'default', ip)
}

/**
 * Whether a route, by its key, leads to one of these addresses. Nodes have mostly the same prefixes: each is
 * looked at once. And there may be many addresses: agents may call anything a VTEP.
 */
export function leadingTo(ips: Iterable<string>): (key: string) => boolean {
  const wanted = [...ips].flatMap((ip) => parsePrefix(ip) ?? []).sort(inOrder)
  const known = new Map<string, boolean>()
  return (key) => {
    const text = parseRouteKeyPrefix(key)
    const leads = known.get(text) ?? isIn(parsePrefix(text), wanted)
    known.set(text, leads)
    return leads
  }
}

/** Whether a prefix has one of these addresses: the first that does not come before all of its own. */
function isIn(prefix: IpPrefix | undefined, sorted: readonly IpPrefix[]): boolean {
  if (!prefix) return false
  const lowest = { ...prefix, bits: toNetworkAddress(prefix) }
  let [from, to] = [0, sorted.length]
  while (from < to) {
    const middle = (from + to) >> 1
    if (inOrder(sorted[middle]!, lowest) < 0) from = middle + 1
    else to = middle
  }
  return from < sorted.length && containsPrefix(prefix, sorted[from]!)
}

function inOrder(a: IpPrefix, b: IpPrefix): number {
  if (a.version !== b.version) return a.version - b.version
  return a.bits < b.bits ? -1 : a.bits > b.bits ? 1 : 0
}

/** Undefined where the kernel passes over the route, as all its ways are dead, or are for marked packets. */
function waysOf({ nexthops }: Row): Route['ways'] | undefined {
  const all = (Array.isArray(nexthops) ? (nexthops as readonly string[]) : []).map(parseNexthop)
  const used = all.filter((way) => !way?.isDead && !way?.isForTos)
  return all.length > 0 && used.length === 0 ? undefined : used
}
