import type { VrfPrefix } from '../../network/expectations/route-holdings.ts'
import type { PathStop } from '../../network/forwarding/path.ts'
import { toDrop } from '../../network/forwarding/path-outcomes.ts'
import { DISCARD_TYPES } from '../../network/forwarding/policy-rules.ts'
import type { NetworkState } from '../../network/state/network-state.ts'
import { routeTable } from '../../tables/l3/route.ts'

/**
 * Returns the drop by a discarding default route, unless that is the last resort that VRFs usually end in. It
 * is none if it has the best metric that there is, or wins against a route that forwards.
 */
export function findOverriddenDefault(
  snapshot: NetworkState,
  hostname: string,
  { vrf, prefix }: VrfPrefix,
): PathStop | undefined {
  // A polled device reports only the route that it has selected, often without a metric.
  if (prefix.length > 0 || snapshot.isPolled(hostname)) return undefined
  const [best, ...others] = (snapshot.identifyRows(routeTable, hostname) ?? [])
    .flatMap((page) => page.findRows('prefix', prefix.text))
    .map(({ row }) => row)
    .filter((row) => row.vrf === vrf)
    .sort((a, b) => Number(a.metric) - Number(b.metric))
  const type = String(best?.type)
  const isOverriding = best?.metric === 0 || others.some((row) => row.type === 'unicast')
  if (!isOverriding || !DISCARD_TYPES.includes(type)) return undefined
  return toDrop('route-to-nowhere', { hostname, vrf, prefix: prefix.text, type })
}
