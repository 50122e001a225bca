import { containsSubnet, parsePrefix } from '../../base/text/net/ip.ts'
import { memoizeText } from '../../base/text/text-cache.ts'
import { macTable } from '../../tables/l2/mac.ts'
import { kubeServiceTable } from '../../tables/l3/kube-service.ts'
import { neighborStateTable, neighborTable } from '../../tables/l3/neighbor.ts'
import { parseRouteKey, parseRouteKeyPrefix, routeTable } from '../../tables/l3/route.ts'
import { tunnelTable } from '../../tables/l3/tunnel.ts'
import { wireguardTable } from '../../tables/l3/wireguard.ts'
import { linkTable } from '../../tables/link/link.ts'
import { listGatewayMacs } from '../forwarding/host-access.ts'
import { findEndpoints, findSubnetOwners } from '../graph/endpoints.ts'
import { viewLoadedNetwork } from '../graph/loaded-network.ts'
import { BridgedMacLister, NextHopLister } from '../graph/next-hop-terms.ts'
import { IdentityCache } from '../memo/identity-cache.ts'
import type { RowSelection } from '../state/held-table.ts'
import type { RowSelector } from '../state/network-model.ts'
import type { NetworkState } from '../state/network-state.ts'
import { createRouteFilter } from '../state/route-filter.ts'
import { RouteOverflow } from '../state/route-overflow.ts'
import { INTERNET_ADDRESSES } from './agentless-endpoints.ts'
import { addBaseline, Baseline } from './baseline.ts'
import { HostCensus } from './host-census.ts'
import { findClusters } from './kubernetes/clusters.ts'
import { listFlowAddresses } from './socket-usage.ts'

/** The routes that are held whole: of one node, and on average of all. Larger tables are filtered. */
const WHOLE_ROUTES = { maxPerNode: 20_000, minPerNode: 2500, total: 2_500_000 }

const ALL_ROWS: RowSelection = { terms: [], createFilter: () => () => true }

const isDiscardKey = (key: string) => / (?:blackhole|unreachable|prohibit) /.test(key)

interface FurtherDestinations {
  /** Addresses that will be solved. */
  readonly ips?: readonly string[]
  /** MAC addresses whose frames will be traced. */
  readonly macs?: readonly string[]
  /** Prefixes whose covering routes are needed. */
  readonly prefixes?: readonly string[]
  /** Prefixes within which every route is needed. */
  readonly ranges?: readonly string[]
}

const RANGE_TERM = 'within '

function createRangeFilter(terms: Iterable<string>): (key: string) => boolean {
  const ranges = [...terms].flatMap((term) =>
    term.startsWith(RANGE_TERM) ? parsePrefix(term.slice(RANGE_TERM.length))! : [],
  )
  if (ranges.length === 0) return () => false
  return memoizeText((key) => {
    const prefix = parsePrefix(parseRouteKeyPrefix(key))
    return prefix !== undefined && ranges.some((range) => containsSubnet(range, prefix))
  })
}

/**
 * Loads the baseline, the routes, the neighbors on the path to an endpoint, and the FDB entries of those that
 * may be behind a bridge. Of a very large routing table, it keeps the routes that cover a known address,
 * the discard routes, and those that `RouteOverflow` adds.
 */
export async function selectReachabilityRows(
  snapshot: NetworkState,
  selector: RowSelector,
  further?: FurtherDestinations,
): Promise<NetworkState> {
  if (further) return loadSelection(snapshot, selector, further)
  const selection = selections.find(snapshot) ?? (await loadSelection(snapshot, selector, {}))
  selections.set(snapshot, selection)
  return selection
}

/** Looks for new hosts without an agent. Returns true if later selections then have other rows. */
export async function takeCensus(
  small: NetworkState,
  selector: RowSelector,
  maxRows?: number,
): Promise<boolean> {
  const isChanged = await small.keep(HostCensus).update(small, selector, maxRows)
  if (isChanged) selections.delete(small)
  return isChanged
}

/** Several tests need the same rows. */
const selections = new IdentityCache<NetworkState, NetworkState>()

async function loadSelection(
  withoutBaseline: NetworkState,
  { loadRows, readBaseline }: RowSelector,
  {
    ips: extraIps = [],
    macs: extraMacs = [],
    prefixes: extraPrefixes = [],
    ranges = [],
  }: FurtherDestinations,
): Promise<NetworkState> {
  const { hostnames } = withoutBaseline
  const withServices = await loadRows(withoutBaseline, kubeServiceTable, hostnames, ALL_ROWS)
  const small = addBaseline(withServices, await readBaseline())
  const endpoints = findEndpoints(small)
  const baseline = Baseline.of(small.baseline)
  const remembered = baseline.edges.hosts
  const ips = [
    ...[...endpoints.routers, ...endpoints.hosts, ...endpoints.furtherAddresses, ...remembered].map(
      ({ ip }) => ip,
    ),
    ...small.keep(HostCensus).addresses,
    ...Object.values(INTERNET_ADDRESSES),
    ...listTunnelEndpoints(small),
    ...listFlowAddresses(small, baseline),
    ...listServiceAddresses(small, baseline),
    ...extraIps,
  ]
  const prefixes = [
    ...findSubnetOwners(small).keys(),
    ...baseline.prefixes,
    ...baseline.list('outside').map(([{ prefix }]) => prefix),
  ]
  const { maxPerNode, minPerNode, total } = WHOLE_ROUTES
  const overflow = small.keep(RouteOverflow)
  const held = await loadRows(small, routeTable, hostnames, {
    // The unspecified addresses select the default routes.
    terms: [
      ...ips,
      ...prefixes,
      ...extraPrefixes,
      ...ranges.map((range) => RANGE_TERM + range),
      '0.0.0.0',
      '::',
    ],
    createFilter(terms) {
      const covers = createRouteFilter(terms)
      const isInRange = createRangeFilter(terms)
      return (key) => covers(key) || isDiscardKey(key) || isInRange(key)
    },
    whole: {
      maxRows: Math.max(minPerNode, Math.min(maxPerNode, total / hostnames.length)),
      isRelevant: (key) => !parseRouteKey(key).isHost,
      overflow,
    },
  })
  const routed = held.with({ unheldRoutes: overflow.listUnheld() })
  const network = viewLoadedNetwork(routed)
  const vteps = endpoints.routers.flatMap(({ ip, vnis }) => (vnis.length > 0 ? [ip, `::ffff:${ip}`] : []))
  const nextHops = routed.keep(NextHopLister).list(network, hostnames, ips, new Set(vteps))
  const resolved = await loadRows(routed, neighborTable, hostnames, {
    terms: [...nextHops, ...listPinnedLinkLocals(small), ...ips.map((ip) => `${ip} `)],
    createFilter: createNeighborFilter,
  })
  const gateways = nextHops.values().map((hop) => hop.split(' ')[0]!)
  const bridged = resolved.keep(BridgedMacLister).list(resolved, new Set([...ips, ...gateways]))
  // An MLAG switch passes the frames for its peer's router MAC address on.
  const routerMacs =
    small.polledHostnames.length > 0 ? [...nextHops].flatMap((hop) => hop.split(' rmac ')[1] ?? []) : []
  const gatewayMacs = remembered
    .flatMap(({ gateways, ports }) =>
      gateways.filter((one) => ports.some(({ hostname }) => hostname !== one.hostname)),
    )
    .flatMap((gateway) => listGatewayMacs(network, gateway))
  const further = new Set([...routerMacs, ...gatewayMacs, ...extraMacs, ...remembered.map(({ mac }) => mac!)])
  const macs = further.size > 0 ? bridged.union(further) : bridged
  const bridges = hostnames.filter((name) => small.findRows(linkTable, name, 'type', 'bridge').length > 0)
  if (macs.size === 0) return resolved
  return loadRows(resolved, macTable, bridges, {
    terms: macs,
    createFilter: (terms) => (key) => terms.has(key.slice(0, key.indexOf(' '))),
  })
}

const listPinnedLinkLocals = (snapshot: NetworkState): string[] =>
  snapshot
    .allRows(neighborStateTable)
    .flatMap(({ row }) =>
      String(row.ipAddress).startsWith('fe80:') ? `${row.ipAddress} ${row.interface}` : [],
    )

/** A route to a cluster IP or to a pod is seldom needed, and then it is for a learned address. */
function listServiceAddresses(snapshot: NetworkState, baseline: Baseline): string[] {
  const learned = new Set(baseline.list('kube').map(([{ service }]) => service))
  return findClusters(snapshot.unobserved).services.flatMap(({ name, addresses, endpoints }) =>
    learned.has(name)
      ? [...addresses.map(({ ip }) => ip), ...endpoints]
      : addresses.flatMap(({ ip, isExternal }) => (isExternal ? ip : [])),
  )
}

function listTunnelEndpoints(snapshot: NetworkState): string[] {
  const rows = [...snapshot.allRows(tunnelTable), ...snapshot.allRows(wireguardTable)]
  const addresses = rows.flatMap(({ row }) => [row.local, row.remote, row.endpoint])
  return addresses.flatMap((ip) => (typeof ip === 'string' && parsePrefix(ip) ? ip : []))
}

/** Selects the `neighbor` keys of the gateways, and of the endpoints on directly connected interfaces. */
function createNeighborFilter(terms: ReadonlySet<string>): (key: string) => boolean {
  return memoizeText((key) => {
    const split = key.indexOf(' ')
    return terms.has(key) || (terms.has(key.slice(split)) && terms.has(key.slice(0, split + 1)))
  })
}
