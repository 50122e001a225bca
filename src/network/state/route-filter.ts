import { containsSubnet, type IpPrefix, parsePrefix, toNetworkAddress } from '../../base/text/net/ip.ts'
import { copyText, memoizeText } from '../../base/text/text-cache.ts'
import { parseRouteKeyPrefix } from '../../tables/l3/route.ts'

/**
 * Returns a predicate that selects the route keys covering any of the addresses. Results are cached, because
 * nodes share most prefixes. There may be many addresses: agents can report any number of VTEPs.
 */
export function createRouteFilter(ips: Iterable<string>): (key: string) => boolean {
  const wanted = [...ips].flatMap((ip) => parsePrefix(ip) ?? []).sort(compareAddresses)
  const cache = new Map<string, boolean>()
  return memoizeText((key) => {
    const text = parseRouteKeyPrefix(key)
    let matches = cache.get(text)
    if (matches === undefined) {
      matches = coversAny(parsePrefix(text), wanted)
      cache.set(copyText(text), matches)
    }
    return matches
  })
}

/** Binary-searches for the first address that is not below the prefix, and tests that one. */
function coversAny(prefix: IpPrefix | undefined, sorted: readonly IpPrefix[]): boolean {
  if (!prefix) return false
  const lowest = { ...prefix, bits: toNetworkAddress(prefix) }
  let from = 0
  let to = sorted.length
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
