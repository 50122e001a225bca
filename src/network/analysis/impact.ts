import { addressTable } from '../../tables/l3/address.ts'
import { forwardingTable } from '../../tables/l3/forwarding.ts'
import { probeTable } from '../../tables/l3/probe.ts'
import { rulesetTable } from '../../tables/l3/ruleset.ts'
import { bgpDetailsTable } from '../../tables/routing/bgp.ts'
import { ospfTable } from '../../tables/routing/ospf.ts'
import { ROUTING_PROTOCOL_TABLES } from '../../tables/routing/protocols.ts'
import { vrrpTable } from '../../tables/routing/vrrp.ts'
import { naturalCompare } from '../../text/format/natural-sort.ts'
import { describeWiring } from '../cabling/wiring.ts'
import { toBareAddress } from '../expectations/routing-ports.ts'
import { PER_NODE_TABLES, ROUTING_TABLES } from '../forwarding/network-tables.ts'
import { getIpVersion, VXLAN_UDP_PORT } from '../forwarding/packet.ts'
import { findEndpoints, hasTooManyRoutes, listRouterSources } from '../graph/endpoints.ts'
import { findPaths, type NetworkPaths } from '../graph/path-model.ts'
import type { NetworkState } from '../state/network-state.ts'
import { assessAttachments } from './attachment-impact.ts'
import { CablingIslands } from './cabling-islands.ts'
import { type Failure, IMPACT_RESULTS, type ImpactFinding, type ImpactResult } from './failure.ts'
import { FailureSolver } from './failure-solver.ts'
import { assessPairs, type PairImpact, type PairListener } from './pair-impact.ts'
import { PortMap } from './port-map.ts'
import { assessRoutes } from './route-impact.ts'
import { assessSessions } from './session-impact.ts'

/** No test behind an alert runs in the meantime. */
const MAX_DURATION_MS = 10_000

/** A node of which one is not current may depend on anything. */
const REQUIRED_TABLES = [
  ...ROUTING_TABLES,
  ...PER_NODE_TABLES.filter((table) => table !== probeTable),
  ...ROUTING_PROTOCOL_TABLES,
  bgpDetailsTable,
  vrrpTable,
]

export interface Impact {
  readonly result: ImpactResult
  readonly counts: PairImpact['counts']
  /** Worst first. */
  readonly findings: readonly ImpactFinding[]
}

const TOO_LARGE: ImpactFinding = {
  result: 'unknown',
  code: 'too-large',
  nodes: [],
  reason: 'the network has too many paths to assess them all',
}

/** @param snapshot has the rows of `selectReachabilityRows` */
export function assessImpact(snapshot: NetworkState, failure: Failure, onPair?: PairListener): Impact {
  if (hasTooManyRoutes(findEndpoints(snapshot))) return summarizeImpact([TOO_LARGE])
  const [paths, ports] = [findPaths(snapshot), PortMap.of(snapshot)]
  const deadlineMs = performance.now() + MAX_DURATION_MS
  const context = {
    ...paths,
    snapshot,
    ports,
    failure,
    solver: new FailureSolver(paths, ports, failure, createDropperLookup(snapshot, paths)),
    findIsland: new CablingIslands(paths, ports, snapshot.hostnames).split(failure),
    ownIps: listOwnIps(snapshot, paths, failure),
    hasTime: () => performance.now() < deadlineMs,
  }
  const pairs = assessPairs(context, onPair)
  const findings = [
    ...pairs.findings,
    ...assessAttachments(context),
    ...assessSessions(context),
    ...assessRoutes(context, pairs.reportedIps),
    ...listStaleNodes(snapshot, snapshot.hostnames),
    ...(context.hasTime() ? [] : [TOO_LARGE]),
  ]
  return summarizeImpact(findings, pairs.counts)
}

export function listStaleNodes(snapshot: NetworkState, hostnames: readonly string[]): ImpactFinding[] {
  return hostnames.flatMap((hostname): ImpactFinding | [] => {
    const reason = snapshot.explainStale(REQUIRED_TABLES, hostname)
    return reason === undefined ? [] : { result: 'unknown', code: 'not-current', nodes: [hostname], reason }
  })
}

/** Merges the findings that have the same reason. */
export function summarizeImpact(
  all: readonly ImpactFinding[],
  counts: Impact['counts'] = { cut: 0, reconvergence: 0, unknown: 0, survives: 0 },
): Impact {
  const findings = [...Map.groupBy(all, ({ reason }) => reason).values()]
    .map((same) => ({
      ...same[0]!,
      nodes: [...new Set(same.flatMap(({ nodes }) => nodes))].sort(naturalCompare),
    }))
    .sort((a, b) => IMPACT_RESULTS.indexOf(a.result) - IMPACT_RESULTS.indexOf(b.result))
  return { result: findings[0]?.result ?? 'survives', counts, findings }
}

/**
 * A loopback address that does not identify its router is a service, such as the last instance of an anycast
 * address, and its loss counts.
 */
function listOwnIps(
  snapshot: NetworkState,
  { network, endpoints }: NetworkPaths,
  { nodes }: Failure,
): Set<string> {
  let transit: readonly string[] | undefined
  const ips = [...nodes].flatMap((hostname) => {
    const loopbacks = endpoints.routers.filter((endpoint) => endpoint.hostname === hostname)
    const ids = [bgpDetailsTable, ospfTable].flatMap((table) =>
      network.rowsIfKnown(table, hostname).flatMap(({ routerId }) => routerId ?? []),
    )
    const hasIdentity = ids.length === 0 || loopbacks.some(({ ip }) => ids.includes(ip))
    const services = loopbacks.filter(
      ({ isPrimary, vnis }) => vnis.length === 0 && !(isPrimary && hasIdentity),
    )
    if (services.length > 0) transit ??= describeWiring(snapshot).transitRouters
    const isService = (ip: string) => services.some((one) => one.ip === ip) && !transit!.includes(hostname)
    return network
      .rowsIfKnown(addressTable, hostname)
      .map(toBareAddress)
      .filter((ip) => !isService(ip))
  })
  return new Set(ips.filter((ip) => network.findPortsByIp(ip).every(({ hostname }) => nodes.has(hostname))))
}

/** The forwarding graph has no packet filters, so the flow solver determines which nodes drop what. */
function createDropperLookup(
  snapshot: NetworkState,
  { endpoints, createSolver }: NetworkPaths,
): (ip: string) => ReadonlySet<string> | undefined {
  const hasFilter = (hostname: string) =>
    snapshot.rows(rulesetTable, hostname)?.length ||
    snapshot.rows(forwardingTable, hostname)?.some(({ row }) => row.rpFilter)
  if (!endpoints.routerNames.values().some(hasFilter)) return () => undefined
  const vteps = new Set(endpoints.routers.flatMap(({ ip, vnis }) => (vnis.length > 0 ? ip : [])))
  const hosts = [...new Map(endpoints.hosts.map((host) => [host.subnetText, host])).values()]
  const createSolvers = (version: 4 | 6) =>
    [listRouterSources(endpoints, version), hosts.filter(({ subnet }) => subnet.version === version)].map(
      (sources) => createSolver(sources, version),
    )
  const solvers = { 4: createSolvers(4), 6: createSolvers(6) }
  return (ip) => {
    const own = solvers[getIpVersion(ip)]
    const outcomes = own.map((solver) => solver.solve(ip))
    if (vteps.has(ip)) outcomes.push(own[0]!.solve(ip, undefined, VXLAN_UDP_PORT))
    const ends = outcomes.flatMap((outcome) => [...outcome.ends.keys()])
    return new Set(ends.flatMap(({ hostname, stop }) => (stop ? hostname : [])))
  }
}
