import { compareStrings } from '../../base/text/format/natural-sort.ts'
import { isInSubnet, isLinkLocal } from '../../base/text/net/ip.ts'
import { findSubnetOwners, listInterfaceSubnets } from '../graph/endpoints.ts'
import type { NetworkPaths } from '../graph/path-model.ts'
import type { NetworkState } from '../state/network-state.ts'
import type { Baseline } from './baseline.ts'
import { type BaselineSource, toDiscardKey, toPathSource, toRouteKey } from './baseline-keys.ts'
import type { Observations } from './baseline-learner.ts'
import { RouteHoldings } from './route-holdings.ts'
import { listNewDiscards } from './route-losses.ts'
import { RoutePathFollower } from './route-paths.ts'
import { SetAlgebra } from './set-algebra.ts'
import { observeTables } from './table-sizes.ts'

/**
 * Adds the routes that are worth remembering: the default routes, the subnets and loopbacks that routers
 * learn from each other, and the prefixes from outside or their number. Other host routes are workloads.
 */
export function observeRoutes(
  snapshot: NetworkState,
  paths: NetworkPaths,
  baseline: Baseline,
  observations: Observations,
): void {
  const { network, endpoints } = paths
  const holdings = RouteHoldings.of(snapshot, network)
  const sets = new SetAlgebra()
  const owners = findSubnetOwners(snapshot)
  const follower = new RoutePathFollower(snapshot, paths)
  const discards = snapshot.hostnames.flatMap((hostname) =>
    holdings
      .listLastingDiscards(hostname)
      .map((discard) => ({ ...discard, hostname, key: toDiscardKey(discard.vrf, discard.prefix.text) })),
  )
  const counted = [...observeTables(snapshot, network, baseline, observations)]
  const linkGateways = new Map(
    network
      .recall()
      .gateways.toSorted((a, b) => compareStrings(a.ip, b.ip))
      .flatMap(({ hostname, interface: name, ip }) =>
        listInterfaceSubnets(snapshot, hostname, name)
          .filter((subnet) => isLinkLocal(ip) || isInSubnet(subnet, ip))
          .map((subnet) => [subnet, ip] as const),
      ),
  )
  // The routes of a host follow its leases.
  const routers = endpoints.routerNames.union(holdings.learners)
  const pathSources = new Map<ReadonlySet<string>, ReadonlySet<BaselineSource>>()
  const toPathSources = (hostnames: ReadonlySet<string>) =>
    pathSources.get(hostnames) ??
    pathSources.set(hostnames, new Set(hostnames.values().map(toPathSource))).get(hostnames)!
  for (const [vrf, candidates] of holdings.listCandidates()) {
    const listCounted = (version: 4 | 6) =>
      new Set(counted.flatMap((key) => (key.vrf === vrf && key.version === version ? key.hostname : [])))
    const listing = { 4: routers.difference(listCounted(4)), 6: routers.difference(listCounted(6)) }
    for (const prefix of candidates) {
      const isOutside = prefix.length > 0 && !owners.has(prefix.text)
      if ((isOutside && prefix.isHost) || holdings.isPodBlock(vrf, prefix)) continue
      const holding = holdings.get(vrf, prefix)
      if (prefix.length > 0 && !holding.isLearned) continue
      const all = sets.apply('intersection', holding.holders, isOutside ? listing[prefix.version] : routers)
      if (isOutside && all.size === 0) continue
      // A server that gives up an anycast address need not reach it.
      const isAnycast = prefix.isHost && owners.get(prefix.text)!.length > 1
      const holders = isAnycast ? all.difference(new Set(owners.get(prefix.text))) : all
      const followed =
        holders.size > 0 ? follower.follow({ vrf, prefix }, toPathSources(holders))?.working : undefined
      const working = followed ? sets.apply('union', holders, followed) : holders
      const findOrigins = () => {
        const attached = (owners.get(prefix.text) ?? []).filter((hostname) => all.has(hostname))
        return attached.length > 0 ? attached : holdings.findExits({ vrf, prefix })
      }
      observations.set(toRouteKey(vrf, prefix.text), {
        working,
        findOrigins,
        address: linkGateways.get(prefix.text),
      })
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
