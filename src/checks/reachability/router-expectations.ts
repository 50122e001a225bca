/**
 * What the loopbacks and VTEPs of one IP version owe each other. Not every loopback is meant to be reachable
 * from everywhere, so only the VTEPs that share a VNI are peers.
 */
import type { BaselineSource } from '../../network/expectations/baseline-keys.ts'
import { toRouterKey, toVtepSource } from '../../network/expectations/baseline-keys.ts'
import { getIpVersion, VXLAN_UDP_PORT } from '../../network/forwarding/packet.ts'
import type { FlowEndpoint } from '../../network/graph/endpoints.ts'
import { listRouterSources, type RouterEndpoint } from '../../network/graph/endpoints.ts'
import { toUdpKind } from '../../network/graph/packet-kinds.ts'
import { SourceNames, SourceSet } from '../../network/graph/source-set.ts'
import { ipRuleTable } from '../../tables/l3/ip-rule.ts'
import type { PairContext } from './pair-context.ts'
import type { PairEnd, PairExpectation, PairTarget } from './pair-groups.ts'
import { PairGroup } from './pair-groups.ts'

export function groupRouters(context: PairContext, version: 4 | 6): PairGroup {
  const { graphs, baseline } = context
  const endpoints = context.endpoints.routers.filter(({ ip }) => getIpVersion(ip) === version)
  const senders = listRouterSources(context.endpoints, version)
  const list = graphs.getSourceList(senders, version)
  const names = new SourceNames<BaselineSource>(
    senders.map(({ hostname, isPrimary }) => (isPrimary ? hostname : toVtepSource(hostname))),
  )
  const sources = SourceSet.of(senders, () => true)
  const findTunnelPeers = createTunnelPeerLookup(senders)
  const byAddress = Map.groupBy(endpoints.keys(), (i) => endpoints[i]!.ip)
  const targets = [...byAddress].map(([ip, repliers]): PairTarget => {
    const owners = repliers.map((i) => endpoints[i]!)
    const key = toRouterKey(ip)
    const memory = { names, remembered: names.toSources(baseline.getSources(key)) }
    return {
      ip,
      owners: [...new Set(owners.map(({ hostname }) => hostname))],
      repliers,
      key,
      end: toPairEnd(owners[0]!),
      isLearned: owners[0]!.isPrimary,
      requirement: { why: 'routers', sources, peers: findTunnelPeers(owners), memory },
    }
  })
  const repliers = { list: graphs.getSourceList(endpoints, version), endpoints }
  return new PairGroup(list, senders.map(toPairEnd), targets, repliers)
}

const toPairEnd = (router: RouterEndpoint): PairEnd => ({
  ...router,
  source: router.isPrimary ? router.hostname : undefined,
  tenant: router.vrf,
})

/** True if rules can treat a tunnel's packets differently from a ping. */
export const hasProtocolRules = ({ graphs, snapshot }: PairContext): boolean =>
  graphs.hasFilters ||
  snapshot.allRows(ipRuleTable).some(({ row }) => /ipproto|port/.test(String(row.packets)))

/** Expects the outer packets of VXLAN to arrive at each VTEP. */
export function listTunnelExpectations(context: PairContext, routers: PairGroup): PairExpectation[] {
  return routers.targets.flatMap((target) => {
    const peers = routers.list.withoutOwn(target.requirement!.peers, target.owners)
    if (peers.isEmpty) return []
    return [...listVtepPorts(context, target.end)].map((port) => ({
      from: routers,
      senders: routers,
      sources: peers,
      targets: [target],
      request: toUdpKind(port),
      reply: undefined,
      repliers: routers.repliers,
      requirement: { why: 'tunnel', sources: peers, peers } as const,
      learnable: undefined,
    }))
  })
}

function listVtepPorts({ network }: PairContext, { hostname, ip }: FlowEndpoint): Set<number> {
  const ports = network
    .vnis(hostname)
    .filter(({ vtepIp }) => vtepIp === ip)
    .map((vni) => Number(network.settings.get(hostname, vni.interface).udpPort) || VXLAN_UDP_PORT)
  return new Set(ports.length > 0 ? ports : [VXLAN_UDP_PORT])
}

/** Returns a function from the owners of an address to the VTEPs that share a VNI with them. */
function createTunnelPeerLookup(
  sources: readonly RouterEndpoint[],
): (owners: readonly RouterEndpoint[]) => SourceSet {
  const byVni = new Map<number, SourceSet>()
  for (const [i, { vnis }] of sources.entries())
    for (const vni of vnis) (byVni.get(vni) ?? byVni.set(vni, new SourceSet()).get(vni)!).add(i)
  return (owners) =>
    owners
      .flatMap(({ vnis }) => vnis)
      .reduce((peers, vni) => peers.addAll(byVni.get(vni) ?? peers), new SourceSet())
}
