import { appendVrf, type DraftNode, toDefaultPrefix, toHostPrefix } from '../draft.ts'
import { findNextHops, formatKernelRoute } from '../next-hops.ts'
import type { Feature } from './feature.ts'

/** Routes in the kernel along the shortest paths, without a routing daemon. Half of the networks use ECMP. */
export const staticRouting: Feature = {
  name: 'static',
  share: 0.3,
  apply(draft) {
    const maxPaths = draft.random('ECMP').pick([1, 8])
    const addRoutes = (prefixes: readonly string[], owners: readonly DraftNode[]) => {
      for (const router of draft.routers) {
        const hops = findNextHops(draft, router, owners).slice(0, maxPaths)
        if (hops.length > 0) router.routes.push(...prefixes.map((prefix) => formatKernelRoute(prefix, hops)))
      }
    }
    for (const router of draft.routers) addRoutes(router.loopbacks.map(toHostPrefix), [router])
    for (const { prefixes, members } of draft.links)
      addRoutes(
        prefixes,
        members.map(({ node }) => node),
      )
    for (const { prefixes, supernets, isAggregated, members } of draft.lans) {
      const { node } = members[0]!
      addRoutes(isAggregated ? supernets : prefixes, [node])
      if (isAggregated)
        node.routes.push(
          ...supernets.map((prefix) => appendVrf(`ip route replace blackhole ${prefix}`, node)),
        )
    }
    if (draft.exit) addRoutes(draft.plan.versions.map(toDefaultPrefix), [draft.exit.node])
  },
}
