import { appendVrf, findAddress, getVersion } from '../draft.ts'
import { findNextHops, formatKernelRoute, listNeighbors } from '../next-hops.ts'
import { type Feature, hasAny } from './feature.ts'

/** Routers have backup routes to the LANs, with a worse metric or distance, and if possible another hop. */
export const floatingRoutes: Feature = {
  name: 'floating-routes',
  share: 0.3,
  isPossible: (plan) => !hasAny(plan, 'unnumbered'),
  apply(draft) {
    const [router] = draft.shuffle('floating routes', draft.routers)
    for (const { members, prefixes, supernets, isAggregated } of draft.lans) {
      const [best] = findNextHops(draft, router!, [members[0]!.node])
      if (!best) continue
      const backup = listNeighbors(draft, router!).find(({ near }) => near !== best.near) ?? best
      for (const prefix of isAggregated ? supernets : prefixes) {
        const version = getVersion(prefix)
        if (draft.has('static')) router!.routes.push(formatKernelRoute(prefix, [backup], 'metric 2000'))
        else
          router!.frr.push(
            appendVrf(
              `${version === 4 ? 'ip' : 'ipv6'} route ${prefix} ${findAddress(backup.far, version)} 250`,
              router!,
            ),
          )
      }
    }
  },
}
