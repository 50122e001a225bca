import type { Row } from '../../tables/core/table.ts'
import { type Nexthop, parseNexthop, parseRouteKeyPrefix } from '../../tables/l3/route.ts'
import { containsPrefix, type IpPrefix, parsePrefix, toNetworkAddress } from '../../text/net/ip.ts'

/** The route that the kernel takes to an address. */
export interface ResolvedRoute {
  readonly prefix: string
  /** `local`: the address is the node's own; `unicast`; or one that leads nowhere, such as `blackhole`. */
  readonly type: string
  /** All ways that are used; undefined stands for one that agents do not tell in full. */
  readonly nextHops: readonly (Nexthop | undefined)[]
}

/**
 * What the kernel finds for an address in a VRF: its own addresses first, then the longest prefix, then the
 * lowest metric. A VRF in which there is nothing, not even a route to nowhere, leaves it to the default one:
 * so the rules are that the kernel makes with the first VRF.
 */
export function lookUpRoute(rows: readonly Row[], vrf: string, ip: IpPrefix): ResolvedRoute | undefined {
  const separator = ip.version === 4 ? '.' : ':'
  const candidates = rows.flatMap((row) => {
    const text = String(row.prefix)
    if (row.vrf !== vrf || !text.includes(separator)) return []
    // One for packets of certain sources alone, `::/0 from fd00::/64`, is no prefix.
    const prefix = parsePrefix(text)
    if (!prefix || !containsPrefix(prefix, ip)) return []
    const nextHops = listUsableNextHops(row)
    return nextHops ? [{ row, length: prefix.length, ways: nextHops }] : []
  })
  const rank = ({ row, length }: (typeof candidates)[number]) => (row.type === 'local' ? 1000 : length)
  const [best] = candidates.sort((a, b) => rank(b) - rank(a) || Number(a.row.metric) - Number(b.row.metric))
  if (best && best.row.type !== 'throw')
    return { prefix: String(best.row.prefix), type: String(best.row.type), nextHops: best.ways }
  // The kernel's last rule looks into the table `default`.
  if (vrf === 'table-default') return undefined
  return lookUpRoute(rows, vrf === 'default' ? 'table-default' : 'default', ip)
}

/**
 * Whether a route, by its key, leads to one of these addresses. Nodes have mostly the same prefixes: each is
 * looked at once. And there may be many addresses: agents may call anything a VTEP.
 */
export function createRouteFilter(ips: Iterable<string>): (key: string) => boolean {
  const wanted = [...ips].flatMap((ip) => parsePrefix(ip) ?? []).sort(compareAddresses)
  const cache = new Map<string, boolean>()
  return (key) => {
    const text = parseRouteKeyPrefix(key)
    const matches = cache.get(text) ?? coversAny(parsePrefix(text), wanted)
    cache.set(text, matches)
    return matches
  }
}

/** Whether a prefix has one of these addresses: the first that does not come before all of its own. */
function coversAny(prefix: IpPrefix | undefined, sorted: readonly IpPrefix[]): boolean {
  if (!prefix) return false
  const lowest = { ...prefix, bits: toNetworkAddress(prefix) }
  let [from, to] = [0, sorted.length]
  while (from < to) {
    const middle = (from + to) >> 1
    if (compareAddresses(sorted[middle]!, lowest) < 0) from = middle + 1
    else to = middle
  }
  return from < sorted.length && containsPrefix(prefix, sorted[from]!)
}

function compareAddresses(a: IpPrefix, b: IpPrefix): number {
  if (a.version !== b.version) return a.version - b.version
  return a.bits < b.bits ? -1 : a.bits > b.bits ? 1 : 0
}

/** Undefined where the kernel passes over the route, as all its ways are dead, or are for marked packets. */
function listUsableNextHops({ nexthops }: Row): ResolvedRoute['nextHops'] | undefined {
  const nextHops = (Array.isArray(nexthops) ? (nexthops as readonly string[]) : []).map(parseNexthop)
  const usable = nextHops.filter((nextHop) => !nextHop?.isDead && !nextHop?.isForTos)
  return nextHops.length > 0 && usable.length === 0 ? undefined : usable
}
