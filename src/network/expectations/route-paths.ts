import { addressTable } from '../../tables/l3/address.ts'
import { naturalCompare } from '../../text/format/natural-sort.ts'
import { formatIp, isLinkLocal, toNetworkAddress } from '../../text/net/ip.ts'
import { isManagementPort } from '../cabling/ports.ts'
import { getIpVersion } from '../forwarding/packet.ts'
import type { PathStop } from '../forwarding/path.ts'
import type { RoutePrefix } from '../forwarding/route-registry.ts'
import type { NetworkPaths } from '../graph/path-model.ts'
import type { PathSolver } from '../graph/path-solver.ts'
import { SourceNames, SourceSet } from '../graph/source-set.ts'
import { memoizeByHost } from '../state/host-memo.ts'
import type { NetworkState } from '../state/network-state.ts'
import { type BaselineSource, toPathSource } from './baseline-keys.ts'
import { findExactRoute, getFirstAddress, type VrfPrefix } from './route-holdings.ts'

/** In a larger network, only the default routes are followed: each pair of VTEPs would be a path. */
const MAX_NODES_FOR_ALL_PREFIXES = 100
/** Addresses for documentation, which only a default route covers. */
const OUTSIDE_ADDRESSES = { 4: '198.51.100.1', 6: '2001:db8::1' }
/** One address stands for a prefix, so the drops that may concern only that address do not count. */
const FAILING_CODES: readonly string[] = ['routing-loop', 'rule-discards']

export const followsAllPrefixes = ({ hostCount }: NetworkState): boolean =>
  hostCount <= MAX_NODES_FOR_ALL_PREFIXES

/** Returns an address that a host in the prefix could have. */
export function getExampleAddress(prefix: RoutePrefix): string {
  if (prefix.length === 0) return OUTSIDE_ADDRESSES[prefix.version]
  return prefix.isHost
    ? getFirstAddress(prefix)
    : formatIp({ ...prefix, bits: toNetworkAddress(prefix) + 1n })
}

/** Some routers whose packets for a prefix are misrouted in the same way. */
interface PathFailure {
  readonly reason: string
  readonly culprit: string | undefined
  readonly stop: PathStop | undefined
  readonly nodes: readonly string[]
}

/** Follows a packet from each router along its route for a prefix, which may exist and yet lead nowhere. */
export class RoutePathFollower {
  private readonly snapshot: NetworkState
  private readonly paths: NetworkPaths
  private readonly solvers = new Map<
    string,
    { readonly solver: PathSolver; readonly names: SourceNames<BaselineSource> }
  >()

  constructor(snapshot: NetworkState, paths: NetworkPaths) {
    this.snapshot = snapshot
    this.paths = paths
  }

  /** @returns the failures, and the path sources of the other routers; undefined if it is not followed */
  follow(
    route: VrfPrefix,
  ): { working: ReadonlySet<BaselineSource>; failures: readonly PathFailure[] } | undefined {
    const { vrf, prefix } = route
    if (prefix.isHost || (prefix.length > 0 && !followsAllPrefixes(this.snapshot))) return undefined
    const { solver, names } = this.getSolver(vrf, prefix.version)
    const { sources } = solver
    const failures: PathFailure[] = []
    let working = SourceSet.of(sources, () => true)
    const fail = (members: SourceSet, reason: string, culprit?: string, stop?: PathStop) => {
      const nodes = sources.flatMap(({ hostname }, i) => (members.has(i) && working.has(i) ? hostname : []))
      if (nodes.length > 0) failures.push({ reason, culprit, stop, nodes })
      working = working.subtract(members)
    }
    if (prefix.length === 0)
      fail(
        SourceSet.of(sources, ({ hostname }) => this.leavesByManagementPort(hostname, route)),
        'only the default route of the management port remains',
      )
    const stops = [...solver.solve(getExampleAddress(prefix)).ends].flatMap(
      ([{ hostname, stop }, members]) => (stop ? { hostname, members, stop, ...stop.reason } : []),
    )
    for (const { hostname, members, stop, code, sentence } of stops.sort((a, b) =>
      naturalCompare(a.sentence, b.sentence),
    ))
      if (FAILING_CODES.includes(code)) fail(members, sentence, hostname, stop)
    // A silent node may hide a failure that has always been there.
    for (const { members, code } of stops) if (code === 'not-current') working = working.subtract(members)
    return { working: names.toNames(working), failures }
  }

  private leavesByManagementPort(hostname: string, { vrf, prefix }: VrfPrefix): boolean {
    const tables = this.paths.network.getRoutes(hostname)
    const action = tables && findExactRoute(tables, vrf, prefix)
    const hops = action && !action.isLearned ? action.nextHops : []
    return hops.length > 0 && hops.every((hop) => isManagementPort(hop?.interface ?? ''))
  }

  private getSolver(vrf: string, version: 4 | 6) {
    const key = `${vrf} ${version}`
    if (!this.solvers.has(key)) {
      const sources = [...this.paths.endpoints.routerNames].flatMap((hostname) => {
        const ip = findOldestAddresses(this.snapshot, hostname).get(key)
        return ip === undefined ? [] : { hostname, vrf, ip }
      })
      const names = new SourceNames(sources.map(({ hostname }) => toPathSource(hostname)))
      this.solvers.set(key, { solver: this.paths.createSolver(sources, version), names })
    }
    return this.solvers.get(key)!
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
