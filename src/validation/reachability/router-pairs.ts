import { isRecent } from '../../contracts/protocol/recency.ts'
import { toRouterKey, toVtepSource } from '../../network/expectations/baseline-keys.ts'
import { isHandedOver } from '../../network/forwarding/gaps.ts'
import { getIpVersion, VXLAN_UDP_PORT } from '../../network/forwarding/packet.ts'
import { isFilterDrop } from '../../network/forwarding/stop-traits.ts'
import { listRouterSources, type RouterEndpoint } from '../../network/graph/endpoints.ts'
import { collectDelivered, type FlowOutcome, toUdpKind } from '../../network/graph/flow-solver.ts'
import { SourceNames, SourceSet } from '../../network/graph/source-set.ts'
import type { NetworkState } from '../../network/state/network-state.ts'
import { ipRuleTable } from '../../tables/l3/ip-rule.ts'
import { routeTable } from '../../tables/l3/route.ts'
import type { PairMemory } from './culprits.ts'
import { judgeFlow, type PairContext } from './pair-context.ts'
import { PairGroup } from './pair-groups.ts'
import { checkReplies, type SolvedTarget } from './replies.ts'
import { isGap, isMissingRoute } from './stop-diagnosis.ts'

/** While BGP withdraws an address, two routers can briefly point at each other. */
export const CONVERGENCE_TIME_MS = 3000

/** The outcomes in which no packet stops, with their numbers of pairs. Most outlast a change. */
const cleanOutcomes = new WeakMap<
  FlowOutcome,
  Pick<PairContext, 'baseline' | 'endpoints'> & { readonly pairs: number; readonly memory: PairMemory }
>()

/**
 * Checks the paths between the loopbacks and VTEPs of one IP version. Not every loopback is meant to be
 * reachable from everywhere, so a missing route is a failure only between VTEPs that share a VNI, and for a
 * pair in the baseline. Any other pair fails if the source has a host route for the destination and the
 * packet is dropped regardless.
 */
export function evaluateRouterPairs(context: PairContext, version: 4 | 6): PairGroup {
  const { snapshot, baseline, tally } = context
  const endpoints = context.endpoints.routers.filter(({ ip }) => getIpVersion(ip) === version)
  const sources = listRouterSources(context.endpoints, version)
  const solver = context.graphs.getSolver(sources, version)
  const names = new SourceNames(
    sources.map(({ hostname, isPrimary }) => (isPrimary ? hostname : toVtepSource(hostname))),
  )
  const isConverging = createConvergenceTest(snapshot)
  const findTunnelPeers = createTunnelPeerLookup(sources)
  const hasProtocolRules =
    context.graphs.hasFilters ||
    snapshot.allRows(ipRuleTable).some(({ row }) => /ipproto|port/.test(String(row.packets)))
  const solved = new Map<string, SolvedTarget>()
  for (const [ip, owners] of Map.groupBy(endpoints, (endpoint) => endpoint.ip)) {
    const destination = owners[0]!
    if (!context.hasTime()) break
    const outcome = solver.solve(ip)
    const clean = context.observations || hasProtocolRules ? undefined : cleanOutcomes.get(outcome)
    if (clean?.baseline === baseline && clean.endpoints === context.endpoints) {
      tally.countPairs(destination.hostname, clean.pairs)
      solved.set(ip, { outcome, memory: clean.memory, reported: undefined })
      continue
    }
    const own = solver.createSet()
    for (const { hostname } of owners) own.addAll(solver.listOwn(hostname))
    const tunnelPeers = findTunnelPeers(owners).subtract(own)
    const key = toRouterKey(ip)
    const remembered = names.toSources(baseline.getSources(key)).subtract(own)
    const memory = { key, names, remembered }
    const reported = solver.createSet()
    solved.set(ip, { outcome, memory, reported })
    const listHandedOver = () =>
      outcome.ends
        .entries()
        .reduce((all, [{ stop }, some]) => (isHandedOver(stop) ? all.addAll(some) : all), solver.createSet())
    const report = ({ ends }: FlowOutcome, certain: SourceSet, offered: SourceSet, learned?: PairMemory) => {
      for (const [{ hostname, stop, loop }, ended] of ends) {
        if (!stop) continue
        // A tunnel may cross the gap that the pings between its VTEPs cross.
        const members = isHandedOver(stop) && !learned ? ended.subtract(listHandedOver()) : ended
        const isWithdrawal = loop?.some((name) => isConverging(name, ip))
        // Only the main loopback of a node is followed across a gap.
        const isBeyondGap = isHandedOver(stop) && !destination.isPrimary
        // Servers may all answer for one subnet.
        const isShared = stop.reason.code === 'taken-locally'
        const required =
          isMissingRoute(stop) || isFilterDrop(stop) || isWithdrawal || isBeyondGap || isShared
            ? certain
            : offered.clone().addAll(certain)
        const flow = { end: { hostname, stop }, destination, sources: solver.sources, members }
        reported.addAll(judgeFlow(context, flow, required, learned))
      }
    }
    const hostRouted = outcome.hostRouted.subtract(own)
    // Rules can treat a tunnel's packets differently from a ping.
    if (hasProtocolRules && tunnelPeers.size > 0)
      for (const port of listVtepPorts(context, destination))
        report(solver.solve(ip, tunnelPeers, toUdpKind(port)), tunnelPeers, tunnelPeers)
    report(outcome, hasProtocolRules ? solver.createSet() : tunnelPeers, hostRouted, memory)
    const checked = collectDelivered(outcome, hostRouted).subtract(own).addAll(remembered).addAll(tunnelPeers)
    tally.countPairs(destination.hostname, checked.size)
    if (!outcome.ends.keys().some(({ stop }) => stop))
      cleanOutcomes.set(outcome, { baseline, endpoints: context.endpoints, pairs: checked.size, memory })
    if (!context.observations) continue
    const working = collectDelivered(outcome, own, true)
    context.observations.set(memory.key, {
      // A server that gives up an anycast address need not reach it.
      working: names.toNames(owners.length > 1 ? working.subtract(own) : working),
      findOrigins: () => [...new Set(owners.map(({ hostname }) => hostname))],
    })
  }
  checkReplies(context, {
    requests: solver,
    replies: context.graphs.getSolver(endpoints, version),
    targets: endpoints.map(({ ip }) => solved.get(ip)),
    listRepliers: () => undefined,
    // `Expected Routes` watches the routes to loopbacks.
    isCovered: (stop) => isGap(stop, snapshot),
  })
  const ends = sources.map((one) =>
    one.isPrimary ? { ...one, source: one.hostname, tenant: one.vrf } : undefined,
  )
  const covered = SourceSet.of(sources, () => true)
  const targets = ends.flatMap((end, i) =>
    end ? { key: toRouterKey(end.ip), end, repliers: [i], covered } : [],
  )
  return new PairGroup(solver, ends, targets)
}

function listVtepPorts({ network }: PairContext, { hostname, ip }: RouterEndpoint): Set<number> {
  const ports = network
    .vnis(hostname)
    .filter(({ vtepIp }) => vtepIp === ip)
    .map((vni) => Number(network.settings.get(hostname, vni.interface).udpPort) || VXLAN_UDP_PORT)
  return new Set(ports.length > 0 ? ports : [VXLAN_UDP_PORT])
}

/** Returns a test of whether a node's host route for an address has only just changed. */
function createConvergenceTest(snapshot: NetworkState): (hostname: string, ip: string) => boolean {
  const recent = new Map<string, ReadonlySet<string | undefined>>()
  return (hostname, ip) => {
    if (!recent.has(hostname)) {
      const routes = snapshot.rows(routeTable, hostname) ?? []
      const changed = routes.filter(({ agentTime }) => isRecent(agentTime, snapshot.at, CONVERGENCE_TIME_MS))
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
