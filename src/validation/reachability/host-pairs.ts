import type { BaselineSource } from '../../network/expectations/baseline-keys.ts'
import type { PathStop } from '../../network/forwarding/path.ts'
import { isFilterDrop } from '../../network/forwarding/path-outcomes.ts'
import type { FlowEndpoint } from '../../network/graph/endpoints.ts'
import { collectDelivered } from '../../network/graph/flow-solver.ts'
import { SourceNames, SourceSet } from '../../network/graph/source-set.ts'
import { isLinkLocal } from '../../text/net/ip.ts'
import { type AttachedHost, toEndpointKey } from './gateways.ts'
import { judgeFlow, type PairContext } from './pair-context.ts'
import { checkReplies, type SolvedTarget } from './replies.ts'

/** The drops with which networks are kept apart on purpose. Between default routes, that ends in a loop. */
const ISOLATING_CODES: readonly string[] = [
  ...['no-route', 'route-to-nowhere', 'rule-discards', 'routing-loop'],
  ...['rp-filter', 'forwarding-off', 'ports-isolated'],
  ...['wireguard-no-peer', 'wireguard-source', 'wireguard-no-endpoint'],
]

/** True if the routes offer a path that a port, a VLAN, a tunnel or a neighbor entry then breaks. */
const isMalfunction = ({ verdict, reason }: PathStop) =>
  verdict === 'dropped' && !ISOLATING_CODES.includes(reason.code)

const toKey = ({ hostname, vrf, ip }: FlowEndpoint) => `${hostname} ${vrf} ${ip}`

/**
 * Checks the paths among the hosts of one IP version, and from their gateways. A host must be reached from
 * its own subnet. Subnets of one VRF may not be meant to meet, so a pair between them counts only if it is in
 * the baseline, or if a malfunction drops it.
 */
export function evaluateHostPairs(
  context: PairContext,
  hosts: readonly AttachedHost[],
  version: 4 | 6,
): void {
  const gateways = hosts.flatMap((host) => host.gateways).filter(({ ip }) => !isLinkLocal(ip))
  const sources: readonly FlowEndpoint[] = [
    ...hosts,
    ...new Map(gateways.map((one) => [toKey(one), one])).values(),
  ]
  const indexes = new Map(sources.map((source, i) => [toKey(source), i]))
  const solver = context.graphs.getSolver(sources, version)
  const names = new SourceNames<BaselineSource>(sources.map((_, i) => hosts[i] && toEndpointKey(hosts[i])))
  const tenantBySubnet = new Map(
    hosts.flatMap(({ subnetText, tenant }) => (tenant ? [[subnetText, tenant] as const] : [])),
  )
  const toSubnetKey = ({ tenant, subnetText }: AttachedHost) =>
    `${tenant ?? tenantBySubnet.get(subnetText)} ${subnetText}`
  const groupHosts = (toGroup: (host: AttachedHost) => string | undefined) => {
    const groups = new Map<string | undefined, SourceSet>()
    for (const [i, host] of hosts.entries())
      (groups.get(toGroup(host)) ?? groups.set(toGroup(host), solver.createSet()).get(toGroup(host))!).add(i)
    return (host: AttachedHost) => groups.get(toGroup(host))!
  }
  const isHost = SourceSet.of(sources, (_, i) => i < hosts.length)
  const [findSubnet, findTenant] = [groupHosts(toSubnetKey), groupHosts(({ tenant }) => tenant)]
  const strays = findStraySources(context, hosts, sources.length)
  const [targets, attempts] = [[] as SolvedTarget[], [] as SourceSet[]]
  /** The hosts that expect the same sources. */
  const expecting = new Map<SourceSet, SourceSet>()
  for (const [index, host] of hosts.entries()) {
    if (!context.hasTime()) break
    const [key, own, stray] = [
      toEndpointKey(host),
      solver.listOwn(host.hostname).intersect(isHost),
      strays.get(host.subnetText)!,
    ]
    const local = findSubnet(host).subtract(own)
    for (const gateway of host.gateways) if (!isLinkLocal(gateway.ip)) local.add(indexes.get(toKey(gateway))!)
    const expected = names.toSources(context.baseline.getSources(key))
    expecting.set(expected, (expecting.get(expected) ?? solver.createSet()).add(index))
    const remembered = expected.subtract(own)
    const memory = { key, names, remembered }
    const related = host.tenant === undefined ? findSubnet(host) : findTenant(host)
    const attempted = related.subtract(own).addAll(local).addAll(remembered)
    const outcome = solver.solve(host.ip, attempted)
    const reported = solver.createSet()
    targets.push({ outcome, memory, reported })
    attempts.push(attempted)
    const working = collectDelivered(outcome, own.intersect(related), true).subtract(stray)
    const checked = working.subtract(own).addAll(local).addAll(remembered)
    for (const [{ hostname, stop }, members] of outcome.ends) {
      if (!stop) continue
      const routed = isMalfunction(stop) ? attempted.subtract(stray).addAll(local) : local
      // A firewall may also keep the hosts of one subnet apart.
      const required = isFilterDrop(stop) ? solver.createSet() : routed
      reported.addAll(
        judgeFlow(
          context,
          { end: { hostname, stop }, destination: host, sources, members },
          required,
          memory,
        ),
      )
    }
    context.tally.countPairs(host.hostname, checked.addAll(reported).size)
    context.observations?.set(memory.key, {
      working: names.toNames(working),
      findOrigins: () => [host.hostname],
      address: host.ip,
    })
  }
  const listRepliers = (source: number) => {
    const repliers = attempts[source]!.clone()
    for (const [expected, some] of expecting) if (expected.has(source)) repliers.addAll(some)
    return repliers.subtract(solver.listOwn(sources[source]!.hostname))
  }
  checkReplies(context, { requests: solver, replies: solver, targets, listRepliers })
}

/**
 * Returns, for each subnet, the addresses that their host would not send from, because its route to the
 * subnet leaves by another interface. What becomes of such packets says nothing about the design.
 */
function findStraySources(
  { network }: PairContext,
  hosts: readonly AttachedHost[],
  capacity: number,
): ReadonlyMap<string, SourceSet> {
  const multihomed = [...Map.groupBy(hosts.entries(), ([, { hostname }]) => hostname)]
    .filter(([hostname, own]) => own.length > 1 && !network.findRoutingBlocker('', hostname))
    .flatMap(([, own]) => own)
  const findStrays = (members: readonly AttachedHost[]) => {
    const strays = new SourceSet(capacity)
    for (const [i, { hostname, vrf, ip, interface: name }] of multihomed) {
      const destination = members.find((member) => member.hostname !== hostname)?.ip
      if (destination === undefined) continue
      const route = network.getRouter(hostname).selectRoute({ hostname, vrf }, { source: ip, destination })
      if ('action' in route && !route.action.nextHops.some((hop) => hop?.interface === name)) strays.add(i)
    }
    return strays
  }
  const subnets = Map.groupBy(hosts, ({ subnetText }) => subnetText)
  return new Map([...subnets].map(([text, members]) => [text, findStrays(members)]))
}
