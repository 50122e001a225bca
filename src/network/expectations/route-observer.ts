import type { RoutingTables } from '../forwarding/route-lookup.ts'
import type { RoutePrefix } from '../forwarding/route-registry.ts'
import { findSubnetOwners } from '../graph/endpoints.ts'
import type { NetworkPaths } from '../graph/path-model.ts'
import type { NetworkState } from '../state/network-state.ts'
import type { Baseline } from './baseline.ts'
import { type BaselineSource, toDiscardKey, toPathSource, toRouteKey } from './baseline-keys.ts'
import type { Observations } from './baseline-learner.ts'
import { RouteHoldings, type VrfPrefix } from './route-holdings.ts'
import { listNewDiscards } from './route-losses.ts'
import { RoutePathFollower } from './route-paths.ts'
import { SetAlgebra } from './set-algebra.ts'

/** A VRF with more prefixes from outside has an Internet table, or a part of one. Those come and go. */
export const MAX_OUTSIDE_PREFIXES = 1000

/**
 * Adds the routes that are worth remembering: the default routes, the subnets and loopbacks that routers
 * learn from each other, and a limited number of prefixes from outside. Other host routes are workloads.
 */
export function observeRoutes(
  snapshot: NetworkState,
  paths: NetworkPaths,
  baseline: Baseline,
  observations: Observations,
): void {
  const { network, endpoints } = paths
  const [holdings, sets] = [RouteHoldings.of(snapshot, network), new SetAlgebra()]
  const owners = findSubnetOwners(snapshot)
  const follower = new RoutePathFollower(snapshot, paths)
  const discards = snapshot.hostnames.flatMap((hostname) =>
    holdings
      .listLastingDiscards(hostname)
      .map((discard) => ({ ...discard, hostname, key: toDiscardKey(discard.vrf, discard.prefix.text) })),
  )
  const blocks = new Set(
    discards.filter((one) => isPodBlock(one, network.getRoutes(one.hostname)!)).map(({ key }) => key.name),
  )
  // The routes of a host follow its leases.
  const routers = endpoints.routerNames.union(holdings.learners)
  const pathSources = new Map<ReadonlySet<string>, ReadonlySet<BaselineSource>>()
  const toPathSources = (hostnames: ReadonlySet<string>) =>
    pathSources.get(hostnames) ??
    pathSources.set(hostnames, new Set(hostnames.values().map(toPathSource))).get(hostnames)!
  for (const [vrf, candidates] of holdings.listCandidates()) {
    const isOutside = (prefix: RoutePrefix) => prefix.length > 0 && !prefix.isHost && !owners.has(prefix.text)
    const isLearned = (prefix: RoutePrefix) => holdings.get(vrf, prefix).isLearned
    const isTooMany = [4, 6].map((version) => {
      const outside = candidates.values().filter((prefix) => prefix.version === version && isOutside(prefix))
      return !outside.filter(isLearned).drop(MAX_OUTSIDE_PREFIXES).next().done
    })
    for (const prefix of candidates) {
      const isExcluded = isOutside(prefix)
        ? isTooMany[Number(prefix.version === 6)]
        : prefix.isHost && !owners.has(prefix.text)
      if (isExcluded || blocks.has(`${vrf} ${prefix.text}`) || (prefix.length > 0 && !isLearned(prefix)))
        continue
      const all = sets.apply('intersection', holdings.get(vrf, prefix).holders, routers)
      // A server that gives up an anycast address need not reach it.
      const isAnycast = prefix.isHost && owners.get(prefix.text)!.length > 1
      const holders = isAnycast ? all.difference(new Set(owners.get(prefix.text))) : all
      const followed = holders.size > 0 ? follower.follow({ vrf, prefix })?.working : undefined
      const working = followed
        ? sets.apply('union', holders, sets.apply('intersection', followed, toPathSources(holders)))
        : holders
      const findOrigins = () => {
        const attached = (owners.get(prefix.text) ?? []).filter((hostname) => all.has(hostname))
        return attached.length > 0 ? attached : holdings.findExits(network, { vrf, prefix })
      }
      observations.set(toRouteKey(vrf, prefix.text), { working, findOrigins })
    }
  }
  const losses = new Set(
    listNewDiscards(snapshot, paths, baseline).map(({ key, hostname }) => `${key.text} ${hostname}`),
  )
  const normal = discards.filter(
    ({ hostname, key }) => routers.has(hostname) && !losses.has(`${key.text} ${hostname}`),
  )
  for (const [key, nodes] of Map.groupBy(normal, (discard) => discard.key))
    observations.set(key, { working: new Set(nodes.map(({ hostname }) => hostname)), findOrigins: () => [] })
}

/** Calico claims and releases such blocks as pods come and go. BIRD installs the discard route of each. */
function isPodBlock({ vrf, prefix }: VrfPrefix, tables: RoutingTables): boolean {
  return (
    prefix.length >= (prefix.version === 4 ? 26 : 122) &&
    !prefix.isHost &&
    tables.find(vrf, prefix)?.isLearned === true
  )
}
