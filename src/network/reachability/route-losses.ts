import type { CheckSnapshot } from '../state/snapshot.ts'
import {
  type Baseline,
  type Expectation,
  formatDestinationKey,
  parseDestinationKey,
  parseRouteName,
} from './baseline.ts'
import { isAbandoned } from './baseline-learner.ts'
import type { NetworkPaths } from './path-model.ts'
import { type PrefixFate, PrefixWalker } from './prefix-walker.ts'
import { getFirstAddress, isUsable, RouteHoldings, type VrfPrefix } from './route-holdings.ts'
import { SetAlgebra } from './set-algebra.ts'

/** An expected prefix, and the nodes on which it no longer works. */
export interface ExpectedRoute extends VrfPrefix, Expectation {
  readonly key: string
  /** Only nodes with current data. */
  readonly missing: ReadonlyMap<Exclude<PrefixFate, 'routed'>, readonly string[]>
}

/** A route that discards a part of a prefix that its node is expected to forward. */
export interface NewDiscard extends VrfPrefix {
  readonly key: string
  readonly hostname: string
  readonly within: string
}

/** Compares the routes of the nodes with the baseline. */
export function compareExpectedRoutes(
  snapshot: CheckSnapshot,
  paths: NetworkPaths,
  baseline: Baseline,
): ExpectedRoute[] {
  const { network } = paths
  const [holdings, sets] = [RouteHoldings.of(snapshot, network), new SetAlgebra()]
  return [...baseline.expectations].flatMap(([key, expected]) => {
    const { kind, name } = parseDestinationKey(key)
    const { vrf, prefix: text } = parseRouteName(name)
    const prefix = kind === 'route' ? network.routes.registry.register(text) : undefined
    if (!prefix || isAbandoned(expected, (hostname) => snapshot.hasAgent(hostname))) return []
    const others = [...sets.apply('difference', expected.sources, holdings.get(vrf, prefix).holders)]
    const known = others.filter(
      (hostname) => snapshot.hasAgent(hostname) && !network.findRoutingBlocker('', hostname),
    )
    const walker = known.length > 0 ? new PrefixWalker(paths, prefix) : undefined
    const missing = Map.groupBy(known, (hostname) => walker!.follow({ hostname, vrf }))
    missing.delete('routed')
    return { key, vrf, prefix, ...expected, missing: missing as ExpectedRoute['missing'] }
  })
}

/** Lists the discard routes that are not in the baseline, and that take a part from an expected prefix. */
export function listNewDiscards(
  snapshot: CheckSnapshot,
  { network }: NetworkPaths,
  baseline: Baseline,
): NewDiscard[] {
  const holdings = RouteHoldings.of(snapshot, network)
  return snapshot.hostnames.flatMap((hostname) =>
    [...holdings.listDiscards(hostname)].flatMap(({ vrf, prefix }) => {
      const name = `${vrf} ${prefix.text}`
      // A discard route for an expected prefix itself is the loss of that prefix.
      if ((['discard', 'route'] as const).some((kind) => baseline.getSources(kind, name).has(hostname)))
        return []
      const tables = network.getRoutes(hostname)!
      const outer = tables.lookUp(vrf, getFirstAddress(prefix), prefix.length - 1)
      if (!outer || !isUsable(outer.action)) return []
      if (!baseline.getSources('route', `${vrf} ${outer.prefix.text}`).has(hostname)) return []
      // A node that announces an aggregate, or a block of pod addresses, discards the unused rest of it.
      if (outer.prefix.length === 0 && tables.hasRouteWithin(vrf, prefix)) return []
      return { key: formatDestinationKey('discard', name), vrf, prefix, hostname, within: outer.prefix.text }
    }),
  )
}
