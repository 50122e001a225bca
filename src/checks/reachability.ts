import { naturalCompare } from '../base/text/format/natural-sort.ts'
import { formatShortList } from '../base/text/format/short-list.ts'
import { Baseline } from '../network/expectations/baseline.ts'
import { hasRuleFeed } from '../network/expectations/discarding-rules.ts'
import { HostCensus } from '../network/expectations/host-census.ts'
import { RouteHoldings } from '../network/expectations/route-holdings.ts'
import { listTruncatedHosts } from '../network/expectations/socket-usage.ts'
import { PER_NODE_TABLES } from '../network/forwarding/network-tables.ts'
import { PACKET_LOSS_TABLES } from '../network/loss/packet-losses.ts'
import type { NetworkState } from '../network/state/network-state.ts'
import { type QueryWarning, queryWarnings } from '../protocol/messages/query-warnings.ts'
import { checkSpecs } from '../protocol/query/check-specs.ts'
import { socketTable } from '../tables/host/socket.ts'
import { connectionLimitTable, kernelLimitTable } from '../tables/l3/limit.ts'
import { flowProbeTable } from '../tables/l3/probe.ts'
import { bgpDetailsTable } from '../tables/routing/bgp.ts'
import { evpnTable } from '../tables/routing/evpn.ts'
import { ROUTING_PROTOCOL_TABLES } from '../tables/routing/protocols.ts'
import { vrrpTable } from '../tables/routing/vrrp.ts'
import { type CheckDefinition, NODE_SUMMARY_COUNTERS } from './engine/types.ts'
import { createIntentTest, unreadIntentTest } from './flows/intent-rules.ts'
import { kubernetesServicesTest } from './flows/kubernetes-services.ts'
import { learnedFlowsTest } from './flows/learned-flows.ts'
import { announcedBridgesTest } from './reachability/announced-bridges.ts'
import { expectedRoutesTest } from './reachability/expected-routes.ts'
import { forwardingTest } from './reachability/forwarding-paths.ts'
import { hairpinPortsTest } from './reachability/hairpin-ports.ts'
import { largePacketsTest } from './reachability/large-packets.ts'
import { listLossSuspicions, lossyLinksTest } from './reachability/lossy-links.ts'
import { listLossWarnings } from './reachability/lost-adjacencies.ts'
import { createNeededHostsTest, neededHostsTest } from './reachability/needed-hosts.ts'
import { probeTest } from './reachability/probe-results.ts'
import { queueDropsTest } from './reachability/queue-drops.ts'
import { limitsTest } from './reachability/reached-limits.ts'

export const reachabilityCheck: CheckDefinition = {
  line: checkSpecs.reachability,
  reads: [
    ...PER_NODE_TABLES,
    ...PACKET_LOSS_TABLES,
    ...ROUTING_PROTOCOL_TABLES,
    bgpDetailsTable,
    evpnTable,
    vrrpTable,
    socketTable,
    flowProbeTable,
    kernelLimitTable,
    connectionLimitTable,
  ],
  columns: { pairs: 'Pairs', example: 'Example', prefix: 'Prefix', lossId: 'Loss ID', rule: 'Rule' },
  detailColumns: ['pairs', 'example', 'lossId'],
  summary: [...NODE_SUMMARY_COUNTERS, ['Checked Pairs', 'checkedPairCount', 'checkedItems']],
  hasDisjointTests: true,
  tests: [
    forwardingTest,
    probeTest,
    expectedRoutesTest,
    unreadIntentTest,
    announcedBridgesTest,
    queueDropsTest,
    hairpinPortsTest,
    learnedFlowsTest,
    largePacketsTest,
    lossyLinksTest,
    limitsTest,
    kubernetesServicesTest,
    neededHostsTest,
  ],
  async prepare({ intent }) {
    const rules = await intent().catch(() => undefined)
    if (!rules) return reachabilityCheck
    const prepared = new Map([
      [unreadIntentTest, createIntentTest(rules)],
      [neededHostsTest, createNeededHostsTest(rules)],
    ])
    return { ...reachabilityCheck, tests: reachabilityCheck.tests.map((test) => prepared.get(test) ?? test) }
  },
  listLimits: listBaselineLimits,
  listWarnings(_, snapshot, failed) {
    return [
      ...listBaselineWarnings(Baseline.of(snapshot.baseline), snapshot),
      ...listFlowWarnings(snapshot),
      ...listLossWarnings(failed),
      ...listLossSuspicions(snapshot, failed),
    ]
  },
}

export function listBaselineLimits({ baseline }: NetworkState): string[] {
  return Baseline.of(baseline).isFull
    ? ['the baseline is full, so newer paths and routes are not watched']
    : []
}

/** @param snapshot if its routes have been evaluated */
export function listBaselineWarnings(baseline: Baseline, snapshot?: NetworkState): QueryWarning[] {
  const describe = (
    code: 'prefixes-counted' | 'prefixes-bounded' | 'discard-feed' | 'rule-feed' | 'gaps-crossed',
    hostnames: readonly string[] = [],
  ) => {
    const nodes = formatShortList([...new Set(hostnames)].sort(naturalCompare))
    return hostnames.length > 0 ? [queryWarnings.create(code, { nodes })] : []
  }
  return [
    ...(baseline.isFull ? [queryWarnings.create('baseline-full')] : []),
    ...(baseline.isEmpty ? [queryWarnings.create('baseline-empty')] : []),
    ...describe(
      'prefixes-counted',
      baseline.list('table').map(([key]) => key.hostname),
    ),
    ...describe('prefixes-bounded', baseline.boundedExits),
    ...describe(
      'gaps-crossed',
      baseline.hasGaps ? baseline.edges.gateways.map(({ hostname }) => hostname) : [],
    ),
    ...(snapshot?.keep(HostCensus).isFull(snapshot)
      ? [queryWarnings.create('hosts-bounded', { hosts: baseline.edges.hosts.length })]
      : []),
    ...describe('discard-feed', snapshot?.keep(RouteHoldings).listFeedNodes()),
    ...describe(
      'rule-feed',
      snapshot?.hostnames.filter((name) => hasRuleFeed(snapshot, name)),
    ),
  ]
}

export function listFlowWarnings(snapshot: NetworkState): QueryWarning[] {
  const nodes = formatShortList(listTruncatedHosts(snapshot).sort(naturalCompare))
  return nodes ? [queryWarnings.create('sockets-truncated', { nodes })] : []
}
