import { naturalCompare } from '../../base/text/format/natural-sort.ts'
import { formatIp, type IpPrefix, isLinkLocal, toNetworkAddress } from '../../base/text/net/ip.ts'
import { isManagementPort } from '../../base/text/net/management-port.ts'
import { addressTable } from '../../tables/l3/address.ts'
import { EvaluationContext } from '../evaluate/context.ts'
import type { PathVerdict, Transmission } from '../evaluate/expectation.ts'
import { evaluatePaths, findAddressClass, sendFromAll } from '../evaluate/one-way.ts'
import { getIpVersion } from '../forwarding/packet.ts'
import type { PathStop } from '../forwarding/path.ts'
import { getTraits, isMissingData } from '../forwarding/stop-traits.ts'
import type { FlowOutcome } from '../graph/flow-outcome.ts'
import { PING } from '../graph/packet-kinds.ts'
import type { NetworkPaths } from '../graph/path-model.ts'
import type { SourceList } from '../graph/source-list.ts'
import { SourceNames, SourceSet } from '../graph/source-set.ts'
import { IdentityCache, memoizeByIdentity } from '../memo/identity-cache.ts'
import { memoizeByHost } from '../state/host-memo.ts'
import type { NetworkState } from '../state/network-state.ts'
import { type BaselineSource, toPathSource } from './baseline-keys.ts'
import { findExactRoute, type VrfPrefix } from './route-holdings.ts'

/** Addresses for documentation, which only a default route covers. */
const OUTSIDE_ADDRESSES = { 4: '198.51.100.1', 6: '2001:db8::1' }

/** Returns an address that a host in the prefix could have. */
export function getExampleAddress(prefix: IpPrefix, forDefaultRoute = OUTSIDE_ADDRESSES): string {
  if (prefix.length === 0) return forDefaultRoute[prefix.version]
  const isHost = prefix.length === (prefix.version === 4 ? 32 : 128)
  return formatIp({ ...prefix, bits: toNetworkAddress(prefix) + BigInt(!isHost) })
}

/** Some routers whose packets for a prefix are misrouted in the same way. */
interface PathFailure {
  readonly reason: string
  readonly culprit: string | undefined
  readonly stop: PathStop | undefined
  readonly nodes: readonly string[]
}

interface FollowedRoute {
  readonly working: ReadonlySet<BaselineSource>
  readonly failures: readonly PathFailure[]
}

/** Most outcomes outlast a change. */
const followedRoutes = new IdentityCache<FlowOutcome, FollowedRoute>()

const getPathNames = memoizeByIdentity(
  ({ items }: SourceList) => new SourceNames(items.map(({ hostname }) => toPathSource(hostname))),
)

/** Follows a packet from each router along its route for a prefix, which may exist and yet lead nowhere. */
export class RoutePathFollower {
  private readonly paths: NetworkPaths
  private readonly context: EvaluationContext
  private readonly getRouters: ReturnType<typeof createRouterLookup>

  constructor(snapshot: NetworkState, paths: NetworkPaths) {
    this.paths = paths
    this.context = EvaluationContext.withinAgents(snapshot, paths)
    this.getRouters = createRouterLookup(snapshot, paths)
  }

  /**
   * @param from the path sources to follow; all routers by default. A subnet that only one pod knows would
   * otherwise have a missing route on each of the others.
   * @returns the failures, and the path sources of the other routers; undefined for a host route
   */
  follow(route: VrfPrefix, from?: ReadonlySet<BaselineSource>): FollowedRoute | undefined {
    const { vrf, prefix } = route
    if (prefix.isHost) return undefined
    const list = this.getRouters(vrf, prefix.version)
    const sources = from ? getPathNames(list).toSources(from) : list.all
    const transmission = { ...sendFromAll(list, PING), sources }
    const target = { ip: getExampleAddress(prefix), owners: [], isPrefix: true }
    const addresses = findAddressClass(this.context, transmission, target)
    const summarize = () =>
      this.summarize(transmission, evaluatePaths(this.context, transmission, addresses), route)
    return prefix.length === 0 ? summarize() : followedRoutes.get(addresses.outcome!, summarize)
  }

  private summarize(
    transmission: Transmission,
    paths: readonly PathVerdict[],
    route: VrfPrefix,
  ): FollowedRoute {
    const { list } = transmission.senders
    const sources = list.items
    const failures: PathFailure[] = []
    let working = transmission.sources
    const fail = (members: SourceSet, reason: string, culprit?: string, stop?: PathStop) => {
      const nodes = members
        .intersect(working)
        .list()
        .map((i) => sources[i]!.hostname)
      if (nodes.length > 0) failures.push({ reason, culprit, stop, nodes })
      working = working.subtract(members)
    }
    if (route.prefix.length === 0)
      fail(
        SourceSet.of(sources, ({ hostname }) => this.leavesByManagementPort(hostname, route)),
        'only the default route of the management port remains',
      )
    const stops = paths.flatMap(({ end: { hostname, stop }, sources: members }) =>
      stop ? { hostname, members, stop } : [],
    )
    const failing = stops.filter(({ stop }) => getTraits(stop).coversPrefix)
    failing.sort((a, b) => naturalCompare(a.stop.reason.sentence, b.stop.reason.sentence))
    for (const { hostname, members, stop } of failing) fail(members, stop.reason.sentence, hostname, stop)
    // A silent node may hide a failure that has always been there.
    for (const { members, stop } of stops) if (isMissingData(stop)) working = working.subtract(members)
    return { working: getPathNames(list).toNames(working), failures }
  }

  private leavesByManagementPort(hostname: string, { vrf, prefix }: VrfPrefix): boolean {
    const tables = this.paths.network.getRoutes(hostname)
    const action = tables && findExactRoute(tables, vrf, prefix)
    const hops = action && !action.isLearned ? action.nextHops : []
    return hops.length > 0 && hops.every((hop) => isManagementPort(hop?.interface ?? ''))
  }
}

/** Returns a lookup of the routers of a VRF, as sources. */
export function createRouterLookup(
  snapshot: NetworkState,
  { endpoints, graphs }: NetworkPaths,
): (vrf: string, version: 4 | 6) => SourceList {
  const lists = new Map<string, SourceList>()
  return (vrf, version) => {
    const key = `${vrf} ${version}`
    if (!lists.has(key)) {
      const sources = [...endpoints.routerNames].flatMap((hostname) => {
        const ip = findOldestAddresses(snapshot, hostname).get(key)
        return ip === undefined ? [] : { hostname, vrf, ip }
      })
      lists.set(key, graphs.getSourceList(sources, version))
    }
    return lists.get(key)!
  }
}

/** Returns a node's source address for each `<vrf> <version>`. */
const findOldestAddresses = memoizeByHost([addressTable], (snapshot, hostname) => {
  const newestFirst = (snapshot.rows(addressTable, hostname) ?? [])
    .filter(({ row }) => !isLinkLocal(String(row.address)))
    .sort((a, b) => b.agentTime - a.agentTime || naturalCompare(`${b.row.address}`, `${a.row.address}`))
    .map(({ row }) => ({ vrf: row.vrf, ip: String(row.address).split('/')[0]! }))
  return new Map(newestFirst.map(({ vrf, ip }) => [`${vrf} ${getIpVersion(ip)}`, ip]))
})
