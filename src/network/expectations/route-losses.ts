import type { RoutePrefix } from '../forwarding/route-registry.ts'
import { findSubnetOwners } from '../graph/endpoints.ts'
import type { NetworkPaths } from '../graph/path-model.ts'
import type { NetworkState } from '../state/network-state.ts'
import type { Baseline, Expectation } from './baseline.ts'
import { type DestinationKey, toDiscardKey, toRouteKey } from './baseline-keys.ts'
import { isAbandoned } from './baseline-learner.ts'
import { createPrefixFateLookup, type PrefixFate } from './prefix-fates.ts'
import { getFirstAddress, RouteHoldings, type VrfPrefix } from './route-holdings.ts'
import { SetAlgebra } from './set-algebra.ts'

/** An expected prefix, and the nodes on which it no longer works. */
export interface ExpectedRoute extends VrfPrefix, Expectation {
  readonly key: DestinationKey
  /** Only nodes with current data. */
  readonly missing: ReadonlyMap<Exclude<PrefixFate, 'routed'>, readonly string[]>
}

/** A route that discards a part of a prefix that its node is expected to forward. */
export interface NewDiscard extends VrfPrefix {
  readonly key: DestinationKey
  readonly hostname: string
  readonly within: string
}

/** Compares the routes of the nodes with the baseline. */
export function compareExpectedRoutes(
  snapshot: NetworkState,
  paths: NetworkPaths,
  baseline: Baseline,
): ExpectedRoute[] {
  const { network } = paths
  const [holdings, sets] = [RouteHoldings.of(snapshot, network), new SetAlgebra()]
  const owners = findSubnetOwners(snapshot)
  return baseline.list('route').flatMap(([key, expected]) => {
    const [{ vrf }, prefix] = [key, network.routes.registry.register(key.prefix)]
    if (!prefix || isAbandoned(key, expected, (hostname) => snapshot.hasAgent(hostname))) return []
    const others = [...sets.apply('difference', expected.sources, holdings.get(vrf, prefix).holders)]
    const known = others.filter(
      (hostname): hostname is string =>
        typeof hostname === 'string' &&
        snapshot.hasAgent(hostname) &&
        !network.findRoutingBlocker('', hostname),
    )
    const findFate =
      known.length > 0 ? createPrefixFateLookup(paths, prefix, owners.has(prefix.text)) : undefined
    const missing = Map.groupBy(known, (hostname) => findFate!({ hostname, vrf }))
    missing.delete('routed')
    return { key, vrf, prefix, ...expected, missing: missing as ExpectedRoute['missing'] }
  })
}

/** A shorter discard route takes so much that it is no aggregate, whatever is routed inside it. */
const MIN_AGGREGATE_LENGTHS = { 4: 8, 6: 19 }

/** Lists the discard routes that are not in the baseline, and that take a part from an expected prefix. */
export function listNewDiscards(
  snapshot: NetworkState,
  { network }: NetworkPaths,
  baseline: Baseline,
): NewDiscard[] {
  const holdings = RouteHoldings.of(snapshot, network)
  const { registry } = network.routes
  // The prefix around a discard route may currently be lost.
  for (const text of baseline.prefixes) registry.register(text)
  return snapshot.hostnames.flatMap((hostname) =>
    holdings.listLastingDiscards(hostname).flatMap(({ vrf, prefix }) => {
      const isExpected = (toKey: typeof toRouteKey | typeof toDiscardKey, { text }: RoutePrefix) =>
        baseline.getSources(toKey(vrf, text)).has(hostname)
      const outer = registry
        .listCovering(getFirstAddress(prefix))
        .find(
          (other) =>
            other.length <= prefix.length &&
            (isExpected(toDiscardKey, other) || isExpected(toRouteKey, other)),
        )
      // A discard route for an expected prefix itself is the loss of that prefix.
      if (!outer || outer === prefix || isExpected(toDiscardKey, outer)) return []
      // A node that announces an aggregate, or a block of pod addresses, discards the unused rest of it.
      const isAggregate =
        prefix.length >= MIN_AGGREGATE_LENGTHS[prefix.version] &&
        (outer.length === 0 || holdings.get(vrf, prefix).isLearned) &&
        network.getRoutes(hostname)!.hasRouteWithin(vrf, prefix)
      const key = toDiscardKey(vrf, prefix.text)
      return isAggregate ? [] : { key, vrf, prefix, hostname, within: outer.text }
    }),
  )
}
