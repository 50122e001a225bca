/**
 * The prefixes of an Internet table come and go, so the baseline has only their number for each node, VRF
 * and IP version.
 */

import type { ForwardingView } from '../forwarding/forwarding-view.ts'
import type { RouteAction } from '../forwarding/route-registry.ts'
import { findSubnetOwners } from '../graph/endpoints.ts'
import { IdentityCache } from '../memo/identity-cache.ts'
import type { NetworkState } from '../state/network-state.ts'
import { MAX_OUTSIDE_PREFIXES } from '../state/route-overflow.ts'
import { type Baseline, NO_SOURCES, type TableSize } from './baseline.ts'
import { type DestinationKey, toTableKey } from './baseline-keys.ts'
import { isAbandoned, type Observations } from './baseline-learner.ts'
import { RouteHoldings } from './route-holdings.ts'

type TableKey = DestinationKey<'table'>

/** A smaller change, as a share of the outside routes, is churn and is not stored. */
const MIN_RESIZE_SHARE = 0.1

interface HeldRoutes {
  inside: number
  /** The other outside routes are static. */
  learned: number
  outside: number
  /** Those of the learned outside routes. */
  readonly actions: Set<RouteAction>
}

const countNothing = (): HeldRoutes => ({ inside: 0, learned: 0, outside: 0, actions: new Set() })

/** By a node's routing tables. */
const heldCounts = new IdentityCache<object, { readonly owners: object; byKey: Map<TableKey, HeldRoutes> }>()

/** Measures the tables of a node; undefined if they are unknown. */
function measureTables(snapshot: NetworkState, network: ForwardingView, hostname: string) {
  if (!snapshot.hasAgent(hostname) || network.findRoutingBlocker('', hostname)) return undefined
  const tables = network.getRoutes(hostname)!
  const owners = findSubnetOwners(snapshot)
  if (heldCounts.find(tables)?.owners !== owners) {
    const holdings = RouteHoldings.of(snapshot, network)
    const byKey = new Map<TableKey, HeldRoutes>()
    const byVrf = new Map<string, Record<4 | 6, HeldRoutes>>()
    tables.forEachDifference(undefined, (vrf, prefix, action) => {
      if (prefix.isHost || prefix.length === 0 || action?.type !== 'unicast') return
      if (!byVrf.has(vrf)) byVrf.set(vrf, { 4: countNothing(), 6: countNothing() })
      const held = byVrf.get(vrf)![prefix.version]
      if (owners.has(prefix.text)) held.inside++
      else if (!holdings.isPodBlock(vrf, prefix)) {
        held.outside++
        held.learned += Number(action.isLearned)
        if (action.isLearned) held.actions.add(action)
      }
    })
    for (const [vrf, counts] of byVrf)
      for (const version of [4, 6] as const) byKey.set(toTableKey(hostname, vrf, version), counts[version])
    heldCounts.set(tables, { owners, byKey })
  }
  const { byKey } = heldCounts.find(tables)!
  const unheld = new Map(
    snapshot
      .listUnheldRoutes(hostname)
      .map(({ vrf, version, count }) => [toTableKey(hostname, vrf, version), count]),
  )
  const measure = (key: TableKey) => {
    const { inside, learned, outside: held, actions } = byKey.get(key) ?? countNothing()
    // A key does not show the protocol, so the held routes stand for the others.
    const estimated = Math.round((unheld.get(key) ?? 0) * (held > 0 ? learned / held : 1))
    const size = { outside: learned + estimated, total: inside + learned + estimated }
    return { size, actions, isLarge: estimated > 0 || learned > MAX_OUTSIDE_PREFIXES }
  }
  return { keys: [...byKey.keys(), ...unheld.keys()], measure }
}

/** The total tells a loss from prefixes that are no longer outside, because their node now has an agent. */
const isLost = (now: TableSize, expected: TableSize): boolean =>
  now.outside < expected.outside / 2 && expected.total - now.total > expected.outside / 2

/** Lists the tables in the baseline that have lost more than half of their outside routes. */
export function listLostTables(snapshot: NetworkState, network: ForwardingView, baseline: Baseline) {
  return baseline.list('table').flatMap(([key, expected]) => {
    if (isAbandoned(key, expected, (hostname) => snapshot.hasAgent(hostname))) return []
    const now = measureTables(snapshot, network, key.hostname)?.measure(key).size
    return now && isLost(now, expected.size!) ? { key, origins: expected.origins, size: expected.size! } : []
  })
}

/** Most fabrics have few outside prefixes in all, which saves counting the routes of each node. */
function mayHaveLargeTable(snapshot: NetworkState, network: ForwardingView): boolean {
  if (snapshot.hostnames.some((hostname) => snapshot.listUnheldRoutes(hostname).length > 0)) return true
  const owners = findSubnetOwners(snapshot)
  return [...RouteHoldings.of(snapshot, network).listCandidates()].some(
    ([, prefixes]) =>
      [...prefixes].filter(({ isHost, text }) => !isHost && !owners.has(text)).length > MAX_OUTSIDE_PREFIXES,
  )
}

/**
 * Adds the large tables, and those to keep expecting. A stored size never follows a loss, so that a slow one
 * is noticed too.
 * @returns the tables whose outside prefixes are not remembered one by one
 */
export function observeTables(
  snapshot: NetworkState,
  network: ForwardingView,
  baseline: Baseline,
  observations: Observations,
): ReadonlySet<TableKey> {
  const counted = new Set(baseline.list('table').map(([key]) => key))
  if (counted.size === 0 && !mayHaveLargeTable(snapshot, network)) return counted
  for (const key of counted) observations.set(key, { working: NO_SOURCES, findOrigins: () => [] })
  const holdings = RouteHoldings.of(snapshot, network)
  const exits: TableKey[] = []
  for (const hostname of snapshot.hostnames) {
    const tables = measureTables(snapshot, network, hostname)
    for (const key of new Set(tables?.keys)) {
      const { size, actions, isLarge } = tables!.measure(key)
      const expected = baseline.expectations.get(key)?.size
      if (expected ? isLost(size, expected) : !isLarge) continue
      const margin = MIN_RESIZE_SHARE * (expected?.outside ?? 0)
      const isResized =
        !expected ||
        size.total > expected.total + margin ||
        (size.total > expected.total - margin / 2 && Math.abs(size.outside - expected.outside) > margin)
      if (isResized && !isLarge) {
        observations.delete(key)
        continue
      }
      counted.add(key)
      if (actions.values().some((action) => holdings.listNextNodes(hostname, action).length === 0))
        exits.push(key)
      const findOrigins = () =>
        exits.flatMap((exit) => (exit.vrf === key.vrf && exit.version === key.version ? exit.hostname : []))
      observations.set(key, { working: new Set([hostname]), findOrigins, size: isResized ? size : expected })
    }
  }
  return counted
}
