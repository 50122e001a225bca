import { naturalCompare } from '../../base/text/format/natural-sort.ts'
import { addressTable } from '../../tables/l3/address.ts'
import { probeTable } from '../../tables/l3/probe.ts'
import { bgpDetailsTable } from '../../tables/routing/bgp.ts'
import { ospfTable } from '../../tables/routing/ospf.ts'
import { ROUTING_PROTOCOL_TABLES } from '../../tables/routing/protocols.ts'
import { vrrpTable } from '../../tables/routing/vrrp.ts'
import { describeNode } from '../cabling/data-ports.ts'
import { describeWiring } from '../cabling/wiring.ts'
import { EvaluationContext } from '../evaluate/context.ts'
import type { RulePlan } from '../expectations/intent/rule-plan.ts'
import { toBareAddress } from '../expectations/routing-ports.ts'
import { PER_NODE_TABLES, ROUTING_TABLES } from '../forwarding/network-tables.ts'
import { findPaths, type NetworkPaths } from '../graph/path-model.ts'
import type { NetworkState } from '../state/network-state.ts'
import { listHostGroups } from './agentless-impact.ts'
import { assessAttachments } from './attachment-impact.ts'
import { CablingIslands } from './cabling-islands.ts'
import { FailedGraphs, type TrafficShift } from './failed-graph.ts'
import { type Failure, IMPACT_RESULTS, type ImpactFinding, type ImpactResult } from './failure.ts'
import { assessEndpoints, assessFlows, type PairImpact } from './pair-findings.ts'
import type { PairListener } from './pair-impact.ts'
import { type Port, PortMap } from './port-map.ts'
import { assessRoutes } from './route-impact.ts'
import { assessSessions } from './session-impact.ts'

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
  readonly shifts: readonly TrafficShift[]
  /** The ports on the paths that the shifted traffic takes. */
  readonly detour: ReadonlySet<Port>
}

/**
 * Yields between units of work. It must not be resumed once the revision of the paths has changed.
 * @param snapshot has the rows of `selectReachabilityRows`
 * @param followsDetour false if only the first cables of the detour are needed
 */
export function* assessImpact(
  snapshot: NetworkState,
  failure: Failure,
  onPair?: PairListener,
  followsDetour = true,
  flows: readonly RulePlan[] = [],
): Generator<void, Impact> {
  const paths = findPaths(snapshot)
  const ports = PortMap.of(snapshot)
  const hostGroups = listHostGroups(snapshot, paths, ports, failure)
  const failed = new FailedGraphs(snapshot, paths, ports, failure)
  const islands = new CablingIslands({ ...paths, snapshot, ports })
  const context = {
    ...paths,
    snapshot,
    ports,
    failure,
    evaluation: EvaluationContext.withinAgents(snapshot, paths),
    failed,
    findIsland: islands.split(failure),
    mayReroute: islands.createRerouteTest(failure),
    hostGroups,
    groupsByHost: new Map(hostGroups.flatMap((group) => group.names.map((name) => [name, group]))),
    ownIps: listOwnIps(snapshot, paths, failure),
  }
  const local = [...assessAttachments(context), ...assessSessions(context)]
  const pairs = yield* assessEndpoints(context, onPair)
  const routes = yield* assessRoutes(context, pairs.reportedIps)
  const findings = [
    ...pairs.findings,
    ...(yield* assessFlows(context, flows)),
    ...local,
    ...routes,
    ...listStaleNodes(snapshot, snapshot.hostnames),
  ]
  return {
    ...summarizeImpact(findings, pairs.counts),
    shifts: failed.listShifts(),
    detour: yield* failed.findDetour(followsDetour),
  }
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
  return { result: findings[0]?.result ?? 'survives', counts, findings, shifts: [], detour: new Set() }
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
    // A router ID has the form of an IPv4 address, which a switch in an IPv6 network does not have.
    const isIpv6Switch =
      describeNode(snapshot, hostname).isSwitch && loopbacks.every(({ ip }) => ip.includes(':'))
    const hasIdentity = ids.length === 0 || isIpv6Switch || loopbacks.some(({ ip }) => ids.includes(ip))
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
