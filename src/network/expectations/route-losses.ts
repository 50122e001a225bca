import { containsSubnet, formatIp, isInSubnet } from '../../base/text/net/ip.ts'
import type { Row, StoredRow } from '../../tables/core/table.ts'
import { addressTable } from '../../tables/l3/address.ts'
import { linkTable } from '../../tables/link/link.ts'
import { vrrpTable } from '../../tables/routing/vrrp.ts'
import { formatPort } from '../cabling/ports.ts'
import type { RoutePrefix } from '../forwarding/route-registry.ts'
import { findSubnetOwners, listInterfaceSubnets } from '../graph/endpoints.ts'
import type { NetworkPaths } from '../graph/path-model.ts'
import type { NetworkState } from '../state/network-state.ts'
import type { Baseline, Expectation, Loss } from './baseline.ts'
import {
  type DestinationKey,
  getSourceHost,
  toDiscardKey,
  toOutsideKey,
  toPathSource,
  toRouteKey,
} from './baseline-keys.ts'
import { isAbandoned } from './baseline-learner.ts'
import { isIdlePodPrefix } from './kubernetes/workload-prefixes.ts'
import { createPrefixFateLookup, type PrefixFate } from './prefix-fates.ts'
import { getFirstAddress, RouteHoldings, type VrfPrefix } from './route-holdings.ts'
import { toBareAddress } from './routing-ports.ts'
import { SetAlgebra } from './set-algebra.ts'

/** An expected prefix, and the nodes on which it no longer works. */
export interface ExpectedRoute extends VrfPrefix, Expectation {
  readonly key: DestinationKey
  /**
   * Only nodes with current data. An aggregate is `replaced` on those that reach all its parts, and a policy
   * table's route on those whose main table takes over.
   */
  readonly missing: ReadonlyMap<Exclude<PrefixFate, 'routed'> | 'replaced', readonly string[]>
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
  const holdings = RouteHoldings.of(snapshot, network)
  const sets = new SetAlgebra()
  const owners = findSubnetOwners(snapshot)
  return baseline.list('route').flatMap(([key, expected]) => {
    const { vrf } = key
    const prefix = network.routes.registry.register(key.prefix)
    if (!prefix || isAbandoned(key, expected, (hostname) => snapshot.hasAgent(hostname))) return []
    const others = [...sets.apply('difference', expected.sources, holdings.get(vrf, prefix).holders)]
    const known = others.filter(
      (hostname): hostname is string =>
        typeof hostname === 'string' &&
        snapshot.hasAgent(hostname) &&
        !network.findRoutingBlocker('', hostname),
    )
    const route = { key, vrf, prefix, ...expected, missing: new Map() }
    if (known.length === 0 || isOnDeadCable(snapshot, route)) return route
    if (isIdlePodPrefix(snapshot, prefix, route.origins)) return route
    const loopbacks = listLoopbackAddresses(snapshot, paths, route)
    const parts = loopbacks ?? listAggregateParts(route, paths, baseline)
    if (isSwitchedOff(snapshot, route, parts, baseline)) return route
    const lookups = new Map<RoutePrefix, ReturnType<typeof createPrefixFateLookup>>()
    const findFate = (some: RoutePrefix, hostname: string) => {
      if (!lookups.has(some)) lookups.set(some, createPrefixFateLookup(paths, some, owners.has(some.text)))
      return lookups.get(some)!({ hostname, vrf })
    }
    const missing = Map.groupBy(known, (hostname) => {
      const fate = findFate(prefix, hostname)
      const isDelivered = (part: RoutePrefix) => findFate(part, hostname) === 'routed'
      if (fate === 'routed') return fate
      const isReplaced =
        (parts.length > 0 && parts.every(isDelivered)) || fallsThrough(paths, route, hostname)
      return isReplaced ? 'replaced' : fate
    })
    missing.delete('routed')
    return { ...route, missing: missing as ExpectedRoute['missing'] }
  })
}

/**
 * True if a policy table no longer has a route, and the main table delivers what the rules select for it.
 * With `to 10.255.0.2 lookup 100`, the default route of table 100 was only ever used for that address.
 */
function fallsThrough(paths: NetworkPaths, { vrf, prefix }: VrfPrefix, hostname: string): boolean {
  const { network } = paths
  const covering = network.getRoutes(hostname)!.lookUp(vrf, getFirstAddress(prefix), prefix.length)
  if (!vrf.startsWith('table-') || covering) return false
  const all = network.getRouter(hostname).rules[prefix.version]
  const rules = all.filter(({ table }) => table === vrf)
  // A rule that discards may be a kill switch, which is there to keep these packets from the main table.
  if (rules.length === 0 || all.some(({ action }) => action !== 'lookup')) return false
  return rules.every(({ selectors, isInverted }) => {
    // The main table may send the packets of a source to a provider that refuses them.
    if (isInverted || selectors.some(({ field }) => field !== 'to')) return false
    const selected = selectors[0]?.prefix
    const isNarrower = selected && containsSubnet(prefix, selected)
    const used = isNarrower
      ? network.routes.registry.register(`${formatIp(selected)}/${selected.length}`)!
      : prefix
    return createPrefixFateLookup(paths, used, false)({ hostname, vrf: 'default' }) === 'routed'
  })
}

/**
 * Of an IPv6 subnet that is only on loopbacks, nothing answers but their addresses. Those may since have got
 * another prefix length.
 */
function listLoopbackAddresses(
  snapshot: NetworkState,
  { network }: NetworkPaths,
  { prefix, origins }: ExpectedRoute,
): RoutePrefix[] | undefined {
  if (prefix.version === 4 || prefix.isHost) return undefined
  const owners = findSubnetOwners(snapshot).get(prefix.text)
  // A host address on a loopback may have been taken from the subnet of a port, which is now gone.
  const isOwn = ({ row }: StoredRow) => owners !== undefined || !String(row.address).endsWith('/128')
  const addresses = (owners ?? origins).flatMap((hostname) =>
    (snapshot.rows(addressTable, hostname) ?? [])
      .filter(isOwn)
      .map(({ row }) => ({ ip: toBareAddress(row), link: snapshot.findLink(hostname, row.interface) }))
      .filter(({ ip }) => isInSubnet(prefix.text, ip)),
  )
  if (addresses.length === 0 || addresses.some(({ link }) => link?.type !== 'loopback')) return undefined
  return addresses.map(({ ip }) => network.routes.registry.register(`${ip}/128`)!)
}

/** The origins of an aggregate discard all but these prefixes. Returns none for any other route. */
function listAggregateParts(
  { vrf, prefix, origins: ends }: ExpectedRoute,
  { network }: NetworkPaths,
  baseline: Baseline,
): RoutePrefix[] {
  const discarding = baseline.getSources(toDiscardKey(vrf, prefix.text))
  const announcers = [...discarding].map(getSourceHost)
  // A route that has gone together with its discard routes came from those, and not through an exit.
  const isWithdrawn =
    !baseline.expectations.has(toOutsideKey(prefix.text)) &&
    announcers.every((hostname) => !network.getRoutes(hostname)?.find(vrf, prefix))
  const mayBeExit = (hostname: string) =>
    !isWithdrawn && baseline.edges.gateways.some((one) => one.hostname === hostname)
  // Without LLDP, routes over unnumbered links seem to end before the node that announces them.
  const traced = ends.filter((hostname) => discarding.has(hostname) || mayBeExit(hostname))
  const origins = traced.length > 0 ? traced : announcers
  if (!origins.every((hostname) => discarding.has(hostname) && network.getRoutes(hostname))) return []
  const expected = baseline.list('route').flatMap(([key, { sources }]) => {
    const isOfOrigin = key.vrf === vrf && origins.some((hostname) => sources.has(hostname))
    const part = isOfOrigin && network.routes.registry.register(key.prefix)
    return part && part.length > prefix.length && containsSubnet(prefix, part) ? part : []
  })
  const current = origins.flatMap((hostname) => [
    ...network.getRoutes(hostname)!.listRoutesWithin(vrf, prefix),
  ])
  return [...new Set([...expected, ...current])]
}

/**
 * A router withdraws a subnet whose hosts, each on its own port and without an agent, are all off. An
 * aggregate goes with its last such subnet.
 */
function isSwitchedOff(
  snapshot: NetworkState,
  { prefix, origins }: ExpectedRoute,
  parts: readonly RoutePrefix[],
  { edges }: Baseline,
): boolean {
  const isOff = ({ text }: RoutePrefix) => {
    const ports = edges.hosts.flatMap((host) => (host.subnet === text ? host.ports : []))
    const owners = findSubnetOwners(snapshot).get(text) ?? []
    if (ports.length === 0 || owners.length === 0 || owners.some((name) => !origins.includes(name)))
      return false
    const single = new Set(edges.listSingleHostPorts())
    return ports.every((port) => {
      const link = snapshot.findLink(port.hostname, port.interface)
      return single.has(formatPort(port)) && link?.state === 'down' && link.adminState === 'up'
    })
  }
  if (isOff(prefix)) return true
  const subnets = parts.filter((part) => !part.isHost)
  // The router's own address in a subnet has a route too.
  const isInsideSubnet = (part: RoutePrefix) => subnets.some((subnet) => containsSubnet(subnet, part))
  return subnets.length > 0 && subnets.every(isOff) && parts.every(isInsideSubnet)
}

/** Returns the ports that have a subnet, if it is that of a link between two routers. */
export function findLinkPorts(
  snapshot: NetworkState,
  { prefix, origins }: Pick<ExpectedRoute, 'prefix' | 'origins'>,
): Row[] | undefined {
  const owners = findSubnetOwners(snapshot).get(prefix.text) ?? []
  const isEnd = (hostname: string) =>
    origins.includes(hostname) &&
    snapshot.rows(linkTable, hostname) &&
    !snapshot.rows(vrrpTable, hostname)?.length
  if (origins.length !== 2 || prefix.isHost || owners.length === 0 || !owners.every(isEnd)) return undefined
  const ports = owners.flatMap((hostname) =>
    snapshot
      .rows(linkTable, hostname)!
      .map(({ row }) => row)
      .filter((row) => listInterfaceSubnets(snapshot, hostname, String(row.interface)).includes(prefix.text)),
  )
  return ports.every(({ type }) => type === 'swp' || type === 'eth') ? ports : undefined
}

/** Such a subnet has only the routers' own addresses, which go down with it. */
const isOnDeadCable = (snapshot: NetworkState, route: ExpectedRoute): boolean =>
  findLinkPorts(snapshot, route)?.every(({ state }) => state !== 'up') === true

/** Lists the aggregates that nodes no longer need, because they have routes for all that was delivered. */
export const listReplacedRoutes = (...args: Parameters<typeof compareExpectedRoutes>): Loss[] =>
  compareExpectedRoutes(...args).flatMap(({ key, missing }): Loss[] => {
    const nodes = missing.get('replaced')
    return nodes ? [[key, [...nodes, ...nodes.map(toPathSource)]]] : []
  })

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
