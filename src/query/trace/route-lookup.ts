import type { Row } from '../../tables/core/table.ts'
import { type Nexthop, parseNexthop, parseRouteKeyPrefix } from '../../tables/l3/route.ts'
import { containsSubnet, type IpPrefix, parsePrefix, toNetworkAddress } from '../../text/net/ip.ts'

/** The route that the kernel selects for an address. */
export interface ResolvedRoute {
  readonly prefix: string
  /** `local`, `unicast`, or a discard type such as `blackhole`. */
  readonly type: string
  /** The usable next hops. An entry is undefined if the agent did not report it in full. */
  readonly nextHops: readonly (Nexthop | undefined)[]
}

/**
 * Mirrors the kernel's lookup: local addresses, then the longest prefix, then the lowest metric. A VRF
 * without any match, not even an unreachable route, falls through to the default VRF, as with the kernel's
 * default rules.
 */
export function lookUpRoute(rows: readonly Row[], vrf: string, ip: IpPrefix): ResolvedRoute | undefined {
  const separator = ip.version === 4 ? '.' : ':'
  const candidates = rows.flatMap((row) => {
    const text = String(row.prefix)
    if (row.vrf !== vrf || !text.includes(separator)) return []
    // Source-specific routes (`::/0 from fd00::/64`) do not parse and are skipped.
    const prefix = parsePrefix(text)
    if (!prefix || !containsSubnet(prefix, ip)) return []
    const nextHops = listUsableNextHops(row)
    return nextHops ? [{ row, length: prefix.length, nextHops }] : []
  })
  const rank = ({ row, length }: (typeof candidates)[number]) => (row.type === 'local' ? 1000 : length)
  const [best] = candidates.sort((a, b) => rank(b) - rank(a) || Number(a.row.metric) - Number(b.row.metric))
  if (best && best.row.type !== 'throw')
    return { prefix: String(best.row.prefix), type: String(best.row.type), nextHops: best.nextHops }
  // The kernel's last rule looks up the table `default`.
  if (vrf === 'table-default') return undefined
  return lookUpRoute(rows, vrf === 'default' ? 'table-default' : 'default', ip)
}

/**
 * Returns a predicate that selects the route keys covering any of the addresses. Results are cached, because
 * nodes share most prefixes. There may be many addresses: agents can report any number of VTEPs.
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

/** Binary-searches for the first address that is not below the prefix, and tests that one. */
function coversAny(prefix: IpPrefix | undefined, sorted: readonly IpPrefix[]): boolean {
  if (!prefix) return false
  const lowest = { ...prefix, bits: toNetworkAddress(prefix) }
  let [from, to] = [0, sorted.length]
  while (from < to) {
    const middle = (from + to) >> 1
    if (compareAddresses(sorted[middle]!, lowest) < 0) from = middle + 1
    else to = middle
  }
  return from < sorted.length && containsSubnet(prefix, sorted[from]!)
}

function compareAddresses(a: IpPrefix, b: IpPrefix): number {
  if (a.version !== b.version) return a.version - b.version
  return a.bits < b.bits ? -1 : a.bits > b.bits ? 1 : 0
}

/** Returns undefined if the kernel skips the route: all its next hops are dead or TOS-specific. */
function listUsableNextHops({ nexthops }: Row): ResolvedRoute['nextHops'] | undefined {
  const nextHops = (Array.isArray(nexthops) ? (nexthops as readonly string[]) : []).map(parseNexthop)
  const usable = nextHops.filter((nextHop) => !nextHop?.isDead && !nextHop?.isForTos)
  return nextHops.length > 0 && usable.length === 0 ? undefined : usable
}
