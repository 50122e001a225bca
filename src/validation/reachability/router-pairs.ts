import { getIpVersion, VXLAN_UDP_PORT } from '../../network/forwarding/packet.ts'
import type { RouterEndpoint } from '../../network/reachability/endpoints.ts'
import { type FlowOutcome, FlowSolver } from '../../network/reachability/flow-solver.ts'
import { SourceSet } from '../../network/reachability/source-set.ts'
import type { CheckSnapshot } from '../../network/state/snapshot.ts'
import { ipRuleTable } from '../../tables/l3/ip-rule.ts'
import { routeTable } from '../../tables/l3/route.ts'
import { bgpTable } from '../../tables/routing/bgp.ts'
import { isMissingRoute } from './culprits.ts'
import { collectDelivered, type PairContext } from './pair-context.ts'

/** While BGP withdraws an address, two routers can briefly point at each other. */
export const CONVERGENCE_TIME_MS = 3000
/** A loopback that this share of the other routers reach is meant to be reached by all. */
const MIN_ADVERTISED_SHARE = 0.75

/**
 * Checks the paths between the loopbacks and VTEPs of one IP version. Not every loopback is meant to be
 * reachable from everywhere, so a missing route is a failure only between VTEPs that share a VNI, and between
 * routers whose loopbacks most others reach. Any other pair fails if the source has a host route for the
 * destination and the packet is dropped regardless.
 */
export function evaluateRouterPairs(
  context: PairContext,
  all: readonly RouterEndpoint[],
  version: 4 | 6,
): void {
  const { snapshot, network, hops, tally } = context
  const endpoints = all.filter(({ ip }) => getIpVersion(ip) === version)
  const sources = endpoints.filter(({ isPrimary, vnis }) => isPrimary || vnis.length > 0)
  const solver = new FlowSolver(network, hops, sources, version)
  const primaries = SourceSet.of(sources, ({ isPrimary }) => isPrimary)
  const solved = [...Map.groupBy(endpoints, ({ ip }) => ip).values()].flatMap((owners) => {
    if (!context.hasTimeFor(owners[0]!)) return []
    const outcome = solver.solve(owners[0]!.ip)
    const own = SourceSet.of(sources, ({ hostname }) => owners.some((owner) => owner.hostname === hostname))
    const routed = collectDelivered(outcome, outcome.hostRouted.clone()).subtract(own)
    return { owners, outcome, own, routed }
  })
  const advertised = new Set(
    solved.flatMap(({ owners: [owner], routed }) =>
      owner!.isPrimary && routed.intersect(primaries).size >= MIN_ADVERTISED_SHARE * (primaries.size - 1)
        ? owner!
        : [],
    ),
  )
  const sharedAsns = listSharedAsns(snapshot)
  const loopPrevented = new Set(sharedAsns.flatMap((hostnames) => [...hostnames]))
  const members = SourceSet.of(
    sources,
    (source) => advertised.has(source) && !loopPrevented.has(source.hostname),
  )
  const isConverging = createConvergenceTest(snapshot)
  const findTunnelPeers = createTunnelPeerLookup(sources)
  const hasProtocolRules = snapshot
    .allRows(ipRuleTable)
    .some(({ row }) => /ipproto|port/.test(String(row.packets)))
  for (const { owners, outcome, own, routed } of solved) {
    const destination = owners[0]!
    const tunnelPeers = findTunnelPeers(owners).subtract(own)
    // A default route also leads to the routers from which loop prevention withholds this destination.
    const twins = sharedAsns.filter((hostnames) => hostnames.has(destination.hostname))
    const report = ({ ends }: FlowOutcome, expected: SourceSet, attempted: SourceSet) => {
      for (const [{ hostname, stop }, ended] of ends) {
        const needingRoute = twins.some((hostnames) => hostnames.has(hostname)) ? tunnelPeers : expected
        const isWithdrawal = stop?.reason.code === 'routing-loop' && isConverging(hostname, destination.ip)
        const checked = stop && (isMissingRoute(stop) || isWithdrawal ? needingRoute : attempted)
        if (checked)
          tally.add({ end: { hostname, stop }, destination, sources, members: ended.intersect(checked) })
      }
    }
    const expected = advertised.has(destination) ? members.subtract(own) : solver.createSet()
    // Rules can treat a tunnel's packets differently from a ping.
    if (!hasProtocolRules) expected.addAll(tunnelPeers)
    else report(solver.solve(destination.ip, tunnelPeers, VXLAN_UDP_PORT), tunnelPeers, tunnelPeers)
    report(outcome, expected, outcome.hostRouted.subtract(own).addAll(expected))
    tally.countPairs(destination.hostname, routed.addAll(expected).addAll(tunnelPeers).size)
  }
}

/** Returns a test of whether a node's host route for an address has only just changed. */
function createConvergenceTest(snapshot: CheckSnapshot): (hostname: string, ip: string) => boolean {
  const recent = new Map<string, ReadonlySet<string | undefined>>()
  return (hostname, ip) => {
    if (!recent.has(hostname)) {
      const routes = snapshot.rows(routeTable, hostname) ?? []
      const changed = routes.filter(({ agentTime }) => snapshot.at - agentTime < CONVERGENCE_TIME_MS)
      recent.set(hostname, new Set(changed.map(({ row }) => String(row.prefix).split('/')[0])))
    }
    return recent.get(hostname)!.has(ip)
  }
}

/** Returns a function from the owners of an address to the VTEPs that share a VNI with them. */
function createTunnelPeerLookup(
  sources: readonly RouterEndpoint[],
): (owners: readonly RouterEndpoint[]) => SourceSet {
  const byVni = new Map<number, SourceSet>()
  for (const [i, { vnis }] of sources.entries())
    for (const vni of vnis) (byVni.get(vni) ?? byVni.set(vni, new SourceSet(sources.length)).get(vni)!).add(i)
  return (owners) =>
    owners
      .flatMap(({ vnis }) => vnis)
      .reduce((peers, vni) => peers.addAll(byVni.get(vni) ?? peers), new SourceSet(sources.length))
}

/**
 * Lists, by ASN, the eBGP routers whose ASN can appear in the paths of other routers' loopbacks, so that loop
 * prevention withholds those by design: spines that share an ASN, and borders that also peer in a VRF.
 */
function listSharedAsns(snapshot: CheckSnapshot): readonly ReadonlySet<string>[] {
  const sessions = snapshot.allRows(bgpTable).filter(({ row }) => row.asn !== row.peerAsn)
  const byAsn = [...Map.groupBy(sessions, ({ row }) => row.asn).values()]
  const reused = byAsn.filter(
    (rows) => new Set(rows.map(({ hostname, row }) => `${hostname} ${row.vrf}`)).size > 1,
  )
  return reused.map((rows) => new Set(rows.map(({ hostname }) => hostname)))
}
