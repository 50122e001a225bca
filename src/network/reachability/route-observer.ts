import type { RoutePrefix } from '../forwarding/route-registry.ts'
import type { CheckSnapshot } from '../state/snapshot.ts'
import { type Baseline, formatDestinationKey } from './baseline.ts'
import type { Observation } from './baseline-learner.ts'
import { findSubnetOwners } from './endpoints.ts'
import type { NetworkPaths } from './path-model.ts'
import { RouteHoldings } from './route-holdings.ts'
import { listNewDiscards } from './route-losses.ts'
import { SetAlgebra } from './set-algebra.ts'

/** A VRF with more prefixes from outside has an Internet table, or a part of one. Those come and go. */
export const MAX_OUTSIDE_PREFIXES = 1000

/**
 * Adds the routes that are worth remembering: the default routes, the subnets and loopbacks that routers
 * learn from each other, and a limited number of prefixes from outside. Other host routes are workloads.
 */
export function observeRoutes(
  snapshot: CheckSnapshot,
  paths: NetworkPaths,
  baseline: Baseline,
  observations: Map<string, Observation>,
): void {
  const { network, endpoints } = paths
  const [holdings, sets] = [RouteHoldings.of(snapshot, network), new SetAlgebra()]
  const owners = findSubnetOwners(snapshot)
  // The routes of a host follow its leases.
  const routers = endpoints.routerNames.union(holdings.learners)
  for (const [vrf, candidates] of holdings.listCandidates()) {
    const isOutside = (prefix: RoutePrefix) => prefix.length > 0 && !prefix.isHost && !owners.has(prefix.text)
    const isLearned = (prefix: RoutePrefix) => holdings.get(vrf, prefix).isLearned
    const isTooMany = [4, 6].map((version) => {
      const outside = candidates.values().filter((prefix) => prefix.version === version && isOutside(prefix))
      return !outside.filter(isLearned).drop(MAX_OUTSIDE_PREFIXES).next().done
    })
    for (const prefix of candidates) {
      const name = `${vrf} ${prefix.text}`
      const isExcluded = isOutside(prefix)
        ? isTooMany[Number(prefix.version === 6)]
        : prefix.isHost && !owners.has(prefix.text)
      if (isExcluded || (prefix.length > 0 && !isLearned(prefix))) continue
      const working = sets.apply('intersection', holdings.get(vrf, prefix).holders, routers)
      const findOrigins = () => {
        const attached = (owners.get(prefix.text) ?? []).filter((hostname) => working.has(hostname))
        return attached.length > 0 ? attached : holdings.findExits(network, { vrf, prefix })
      }
      observations.set(formatDestinationKey('route', name), { working, findOrigins })
    }
  }
  const losses = new Set(
    listNewDiscards(snapshot, paths, baseline).map(({ key, hostname }) => `${key} ${hostname}`),
  )
  const discards = snapshot.hostnames.flatMap((hostname) =>
    [...holdings.listDiscards(hostname)]
      .map(({ vrf, prefix }) => ({ key: formatDestinationKey('discard', `${vrf} ${prefix.text}`), hostname }))
      .filter(({ key }) => routers.has(hostname) && !losses.has(`${key} ${hostname}`)),
  )
  for (const [key, nodes] of Map.groupBy(discards, (discard) => discard.key))
    observations.set(key, { working: new Set(nodes.map(({ hostname }) => hostname)), findOrigins: () => [] })
}
