import type { FlowEndpoint } from '../../network/reachability/endpoints.ts'
import { FlowSolver } from '../../network/reachability/flow-solver.ts'
import { SourceSet } from '../../network/reachability/source-set.ts'
import { isLinkLocal } from '../../text/net/ip.ts'
import { isMissingRoute } from './culprits.ts'
import type { AttachedHost } from './gateways.ts'
import { collectDelivered, type PairContext } from './pair-context.ts'

/** Checks the paths from gateways to their hosts, and among the hosts of each VRF or unrouted subnet. */
export function evaluateHostPairs(context: PairContext, hosts: readonly AttachedHost[]): void {
  const tenantBySubnet = new Map(
    hosts.flatMap(({ subnetText, tenant }) => (tenant ? [[subnetText, tenant] as const] : [])),
  )
  const findTenant = ({ tenant, subnetText }: AttachedHost) =>
    tenant ?? tenantBySubnet.get(subnetText) ?? subnetText
  for (const group of Map.groupBy(hosts, (host) => `${host.subnet.version} ${findTenant(host)}`).values())
    evaluateTenant(context, group, findTenant(group[0]!))
}

const toKey = ({ hostname, vrf, ip }: FlowEndpoint) => `${hostname} ${vrf} ${ip}`

/**
 * Hosts in one subnet must reach each other. The default VRF also holds networks that are not meant to meet,
 * and a host may route only some subnets through the fabric. So between two subnets, a missing route or an
 * unknown path counts only if some pair works, or if the route is missing inside a named VRF.
 */
function evaluateTenant(context: PairContext, hosts: readonly AttachedHost[], tenant: string): void {
  const { network, hops, tally } = context
  const gateways = hosts.flatMap((host) => host.gateways).filter(({ ip }) => !isLinkLocal(ip))
  const sources: readonly FlowEndpoint[] = [
    ...hosts,
    ...new Map(gateways.map((one) => [toKey(one), one])).values(),
  ]
  const indexes = new Map(sources.map((source, i) => [toKey(source), i]))
  const solver = new FlowSolver(network, hops, sources, hosts[0]!.subnet.version)
  const selectHosts = (isMember: (host: AttachedHost) => boolean) =>
    SourceSet.of(sources, (_, i) => i < hosts.length && isMember(hosts[i]!))
  const subnetTexts = [...new Set(hosts.map(({ subnetText }) => subnetText))]
  const subnets = new Map(
    subnetTexts.map((text) => [text, selectHosts(({ subnetText }) => subnetText === text)]),
  )
  const routedHosts = selectHosts((host) => host.tenant !== undefined)
  const connected = new Map(subnetTexts.map((text) => [text, solver.createSet()]))
  const strays = findStraySources(context, hosts, sources.length)
  const solved = hosts.flatMap((host) => {
    if (!context.hasTimeFor(host)) return []
    const own = selectHosts(({ hostname }) => hostname === host.hostname)
    const local = subnets.get(host.subnetText)!.subtract(own)
    for (const gateway of host.gateways) if (!isLinkLocal(gateway.ip)) local.add(indexes.get(toKey(gateway))!)
    const attempted = (host.tenant === undefined ? solver.createSet() : routedHosts.subtract(own)).addAll(
      local,
    )
    const outcome = solver.solve(host.ip, attempted)
    const delivered = collectDelivered(outcome, solver.createSet()).subtract(strays.get(host.subnetText)!)
    for (const [text, members] of subnets) {
      if (members.intersect(delivered).findFirst() === undefined) continue
      connected.get(host.subnetText)!.addAll(members)
      connected.get(text)!.addAll(subnets.get(host.subnetText)!)
    }
    return { host, local, attempted, ends: outcome.ends }
  })
  const hostnames = new Set(hosts.map(({ hostname }) => hostname))
  for (const { host, local, attempted, ends } of solved) {
    const expected = connected.get(host.subnetText)!.intersect(attempted).addAll(local)
    const checked = expected.clone()
    for (const [{ hostname, stop }, ended] of ends) {
      if (!stop) continue
      const isInNamedVrf = tenant !== 'default' && !hostnames.has(hostname)
      const isCertain = stop.verdict === 'dropped' && (!isMissingRoute(stop) || isInNamedVrf)
      const members = ended.intersect(expected)
      if (isCertain) members.addAll(ended.subtract(strays.get(host.subnetText)!))
      tally.add({ end: { hostname, stop }, destination: host, sources, members })
      checked.addAll(members)
    }
    tally.countPairs(host.hostname, checked.size)
  }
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
