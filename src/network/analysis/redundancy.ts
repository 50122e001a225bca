import { stpTable } from '../../tables/l2/stp.ts'
import { linkTable } from '../../tables/link/link.ts'
import { ROUTING_PROTOCOL_TABLES } from '../../tables/routing/protocols.ts'
import { describeWiring } from '../cabling/wiring.ts'
import { EvaluationContext } from '../evaluate/context.ts'
import { findAddressClass, findCrossings, sendFromAll } from '../evaluate/one-way.ts'
import { type DestinationKey, toRedundancyKey } from '../expectations/baseline-keys.ts'
import type { Observations } from '../expectations/baseline-learner.ts'
import { RouteHoldings } from '../expectations/route-holdings.ts'
import { createRouterLookup, getExampleAddress } from '../expectations/route-paths.ts'
import { getIpVersion } from '../forwarding/packet.ts'
import { findSubnetOwners, listInterfaceSubnets, listRouterSources } from '../graph/endpoints.ts'
import { PING } from '../graph/packet-kinds.ts'
import { findPaths, type NetworkPaths } from '../graph/path-model.ts'
import type { SourceList } from '../graph/source-list.ts'
import { SourceNames, SourceSet } from '../graph/source-set.ts'
import { IdentityCache } from '../memo/identity-cache.ts'
import type { NetworkState } from '../state/network-state.ts'
import { mayHideNextHops } from '../state/polled-nodes.ts'
import { EVPN_FAMILY, findSessionPeer, listSessions } from './bgp-sessions.ts'
import { carriesData, formatPort, type Port, PortMap } from './port-map.ts'
import { type Dependence, type PointSource, type SinglePoint, SinglePointFinder } from './single-points.ts'

interface Destination {
  /** Its key in the baseline. */
  readonly key: DestinationKey
  /** For example `10.0.0.1` or `its gateway`. */
  readonly title: string
  /** The nodes that have it, if it is an address or a subnet of the monitored network. */
  readonly owners: readonly string[]
}

/** How the sources reach one destination. Those that do not reach it are left out. */
export interface Redundancy extends Destination {
  readonly redundant: ReadonlySet<string>
  readonly dependent: ReadonlyMap<string, readonly SinglePoint[]>
  readonly unknown: readonly string[]
}

/**
 * Lists the redundancy of the paths from each edge router to the others, to their subnets and to the default
 * routes, from each host to its gateway, and from each VTEP to its EVPN peers.
 * @param snapshot has the rows of `selectReachabilityRows`
 */
export const findRedundancy = (snapshot: NetworkState): readonly Redundancy[] =>
  snapshot.keep(RedundancyModel).find(snapshot)

/** Uses the latest result, because the learner runs while the alerts of a change are on their way. */
export function observeRedundancy(snapshot: NetworkState, observations: Observations): void {
  for (const { key, redundant, owners } of snapshot.keep(RedundancyModel).last?.found ??
    findRedundancy(snapshot))
    observations.set(key, { working: redundant, findOrigins: () => owners })
}

/** Nodes as the sources of destinations. Equal sets of them share one object. */
class Sources {
  readonly hostnames: readonly string[]
  private readonly names: SourceNames

  constructor(hostnames: readonly string[]) {
    this.hostnames = hostnames
    this.names = new SourceNames(hostnames)
  }

  /** @param results in the order of `hostnames` */
  summarize(destination: Destination, results: readonly Dependence[]): Redundancy {
    const dependent = new Map<string, readonly SinglePoint[]>()
    const unknown: string[] = []
    const redundant = new SourceSet()
    results.forEach((result, i) => {
      if (result === 'unknown') unknown.push(this.hostnames[i]!)
      else if (result.length === 0) redundant.add(i)
      else if (result !== 'dropped') dependent.set(this.hostnames[i]!, result)
    })
    return { ...destination, redundant: this.names.toNames(redundant), dependent, unknown }
  }
}

/** Keeps the result for a destination for as long as its paths have the same outcome, and the cables stay. */
class RedundancyModel {
  private inputs: readonly unknown[] = []
  private edges = new Sources([])
  private cabled: CabledSubnets = new Map()
  private ports: PortMap | undefined
  /** By the path model's outcome. All but the redundant ones hold for the ports of one map. */
  private readonly redundant = new IdentityCache<object, Redundancy>()
  private readonly partial = new IdentityCache<object, Redundancy>()
  last: { readonly paths: WeakRef<NetworkPaths>; readonly found: readonly Redundancy[] } | undefined

  find(snapshot: NetworkState): readonly Redundancy[] {
    const paths = findPaths(snapshot)
    const ports = PortMap.of(snapshot)
    const evpn = assessEvpnPeers(snapshot, paths, ports)
    if (this.last?.paths.deref() === paths) return this.last.found
    const inputs = [
      this.ports === ports ? this.inputs[0] : describeCables(ports),
      paths.endpoints,
      ...snapshot.hostnames.map((name) => snapshot.identifyRows(stpTable, name)),
    ]
    if (inputs.some((input, i) => input !== this.inputs[i])) {
      this.inputs = inputs
      this.edges = new Sources(listEdgeRouters(snapshot, paths))
      this.cabled = groupCablesBySubnet(snapshot, ports)
      this.redundant.clear()
      this.partial.clear()
    }
    if (this.ports !== ports) this.partial.clear()
    this.ports = ports
    const hiding = new Set(snapshot.polledHostnames.filter((name) => mayHideNextHops(snapshot, name)))
    const finder = new SinglePointFinder(paths, ports, hiding)
    const assess = this.createAssessor(snapshot, finder, paths, ports)
    const getRouters = createRouterLookup(snapshot, paths)
    const found = [
      ...([4, 6] as const).flatMap((version) => this.assessLoopbacks(paths, version, assess)),
      ...listPrefixes(snapshot, paths, this.cabled).map(({ vrf, ip, ...destination }) =>
        assess(destination, vrf, getRouters(vrf, getIpVersion(ip)), { ip, isPrefix: true }),
      ),
      ...assessGateways(finder, paths),
      evpn,
    ]
    this.last = { paths: new WeakRef(paths), found }
    return found
  }

  private createAssessor(
    snapshot: NetworkState,
    finder: SinglePointFinder,
    paths: NetworkPaths,
    ports: PortMap,
  ): Assessor {
    const { edges } = this
    const lists = new Map<SourceList, Map<string, readonly PointSource[]>>()
    const listSources = ({ items: sources, version }: SourceList, vrf: string) => {
      const indexes = new Map(
        sources.flatMap((source, i) => (source.vrf === vrf ? [[source.hostname, i] as const] : [])),
      )
      return edges.hostnames.map((hostname) => ({
        state: paths.graphs.nodes.getState({ hostname, vrf }, version),
        index: indexes.get(hostname),
      }))
    }
    const context = EvaluationContext.withinAgents(snapshot, paths)
    return (destination, vrf, list, address) => {
      const transmission = sendFromAll(list, PING)
      const addresses = findAddressClass(context, transmission, { ...address, owners: [] })
      const outcome = addresses.outcome!
      const known = this.redundant.find(outcome) ?? this.partial.find(outcome)
      // Prefixes that start alike have one example address.
      if (known?.key === destination.key) return known
      const byVrf = lists.get(list) ?? lists.set(list, new Map()).get(list)!
      if (!byVrf.has(vrf)) byVrf.set(vrf, listSources(list, vrf))
      const { owners } = destination
      const crossings = findCrossings(context, transmission, addresses)
      const results = finder.find(
        addresses.graph,
        crossings,
        byVrf.get(vrf)!,
        owners.length === 1 ? owners[0] : undefined,
      )
      const found = edges.summarize(
        destination,
        results.map((result) => discountShortcut(result, snapshot, paths, ports)),
      )
      this[found.dependent.size + found.unknown.length > 0 ? 'partial' : 'redundant'].set(outcome, found)
      return found
    }
  }

  private assessLoopbacks(
    { endpoints, graphs }: NetworkPaths,
    version: 4 | 6,
    assess: Assessor,
  ): Redundancy[] {
    const sources = listRouterSources(endpoints, version)
    const list = graphs.getSourceList(sources, version)
    const edges = new Set(this.edges.hostnames)
    const byIp = Map.groupBy(
      sources.filter(({ hostname }) => edges.has(hostname)),
      ({ ip }) => ip,
    )
    return [...byIp].map(([ip, group]) => {
      const { vrf } = group[0]!
      const destination = {
        key: toRedundancyKey(`${vrf} ${ip}`),
        title: ip,
        owners: group.map(({ hostname }) => hostname),
      }
      return assess(destination, vrf, list, { ip, isPrefix: false })
    })
  }
}

/** Leaves out the access ports to hosts without an agent, which come and go. */
function describeCables({ all }: PortMap): string {
  return all
    .filter(({ peer, isBridged }) => peer || !isBridged)
    .map(
      (port) => `${formatPort(port)} ${port.bundle} ${port.isActive} ${port.isUsed} ${port.peer?.hostname}`,
    )
    .join()
}

type Assessor = (
  destination: Destination,
  vrf: string,
  list: SourceList,
  address: { readonly ip: string; readonly isPrefix: boolean },
) => Redundancy

/** A spine has one link to each leaf by design, and no user depends on its own paths. */
function listEdgeRouters(snapshot: NetworkState, { endpoints }: NetworkPaths): string[] {
  const edges = endpoints.routerNames.difference(new Set(describeWiring(snapshot).transitRouters))
  return [...(edges.size > 0 ? edges : endpoints.routerNames)]
}

/**
 * A cable between two leaves is preferred to the spines, but adding it takes no redundancy away. That is not
 * known if the far end, or the neighbor that both ends share, has no current data.
 */
function discountShortcut(
  result: Dependence,
  snapshot: NetworkState,
  { endpoints }: NetworkPaths,
  ports: PortMap,
): Dependence {
  const point = result.length === 1 ? result[0]! : ''
  if (typeof point === 'string') return result
  const isUnread = (name = '') =>
    snapshot.hasAgent(name) &&
    snapshot.explainStale([linkTable, ...ROUTING_PROTOCOL_TABLES], name) !== undefined
  if (!point.peer) return isUnread(point.neighbor) ? 'unknown' : result
  const listShared = (toName: (port: Port) => string | undefined) => {
    const listNames = ({ hostname }: { hostname: string }) =>
      new Set(ports.list(hostname).filter(carriesData).map(toName))
    const near = listNames(point)
    const far = listNames(point.peer!)
    return [...near.intersection(far)].filter((name) => name !== undefined)
  }
  if (listShared(({ peer }) => peer?.hostname).some((name) => endpoints.routerNames.has(name))) return []
  return listShared(({ neighbor }) => neighbor).some(isUnread) ? 'unknown' : result
}

/** The two nodes of each cable that has a subnet on it. */
type CabledSubnets = ReadonlyMap<string, readonly { readonly hostname: string; readonly peer: string }[]>

function groupCablesBySubnet(snapshot: NetworkState, { all }: PortMap): CabledSubnets {
  const cables = all.flatMap(({ hostname, bundle, peer }) =>
    peer
      ? listInterfaceSubnets(snapshot, hostname, bundle).map((subnet) => ({
          subnet,
          hostname,
          peer: peer.hostname,
        }))
      : [],
  )
  return Map.groupBy(cables, ({ subnet }) => subnet)
}

/** Prefixes from outside are left out: their paths change with the routing of other networks. */
function listPrefixes(snapshot: NetworkState, { network }: NetworkPaths, cabled: CabledSubnets) {
  const holdings = RouteHoldings.of(snapshot, network)
  const subnets = findSubnetOwners(snapshot)
  // `holdings.learners` also has the hosts that once had a learned route, whose subnet is a LAN again.
  const isLearner = (hostname: string) => network.getRoutes(hostname)?.hasLearnedRoute()
  const isLink = (subnet: string) =>
    cabled.get(subnet)?.some(({ hostname, peer }) => isLearner(hostname) && isLearner(peer))
  return [...holdings.listCandidates()].flatMap(([vrf, prefixes]) =>
    [...prefixes].flatMap((prefix) => {
      const { text, length, version } = prefix
      const isLan = subnets.has(text) && length < (version === 4 ? 30 : 126) && !isLink(text)
      if ((length > 0 && !isLan) || !holdings.get(vrf, prefix).isLearned) return []
      const title = vrf === 'default' ? text : `${text} vrf ${vrf}`
      return {
        key: toRedundancyKey(`${vrf} ${text}`),
        title,
        owners: subnets.get(text) ?? [],
        vrf,
        ip: getExampleAddress(prefix),
      }
    }),
  )
}

function assessGateways(finder: SinglePointFinder, { endpoints, graphs }: NetworkPaths): Redundancy[] {
  const hosts = new Sources([...new Set(endpoints.hosts.map(({ hostname }) => hostname))])
  return ['0.0.0.0', '::'].map((ip) =>
    hosts.summarize(
      { key: toRedundancyKey(`gateway ${ip}`), title: 'its gateway', owners: [] },
      hosts.hostnames.map((name) =>
        finder.findFirstHop(
          graphs.getGraph(ip, true),
          graphs.nodes.getState({ hostname: name, vrf: 'default' }, getIpVersion(ip)),
        ),
      ),
    ),
  )
}

function assessEvpnPeers(
  snapshot: NetworkState,
  { network, endpoints }: NetworkPaths,
  ports: PortMap,
): Redundancy {
  const vteps = new Set(endpoints.routers.flatMap(({ hostname, vnis }) => (vnis.length > 0 ? hostname : [])))
  const results = [...vteps].map((hostname): Dependence => {
    const sessions = listSessions(snapshot, hostname).filter(({ families }) => families.includes(EVPN_FAMILY))
    const all = new Set(sessions.map((session) => findSessionPeer(network, ports, session)))
    // A leaf's MLAG peer may not pass on what a spine does.
    const peers = all.size === 2 && !all.isSubsetOf(vteps) ? all.difference(vteps) : all
    return peers.size === 0 ? 'dropped' : peers.size === 1 ? [...peers] : []
  })
  return new Sources([...vteps]).summarize(
    { key: toRedundancyKey('evpn'), title: 'its EVPN routes', owners: [] },
    results,
  )
}
