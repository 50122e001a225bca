import type { BaselineSource, DestinationKey } from '../../network/expectations/baseline-keys.ts'
import { getIpVersion } from '../../network/forwarding/packet.ts'
import type { PathStop } from '../../network/forwarding/path.ts'
import { getTraits, isFilterDrop } from '../../network/forwarding/stop-traits.ts'
import type { FlowEnd } from '../../network/graph/elements.ts'
import type { FlowEndpoint } from '../../network/graph/endpoints.ts'
import type { FlowOutcome, FlowSolver } from '../../network/graph/flow-solver.ts'
import { SourceNames, SourceSet } from '../../network/graph/source-set.ts'
import { isLinkLocal } from '../../text/net/ip.ts'
import { type AttachedHost, standsForNode, toEndpointKey } from './gateways.ts'
import { judgeFlow, type PairContext } from './pair-context.ts'
import { PairGroup } from './pair-groups.ts'
import { checkReplies, type SolvedTarget } from './replies.ts'
import { isGap } from './stop-diagnosis.ts'

/** True if the routes offer a path that a port, a VLAN, a tunnel or a neighbor entry then breaks. */
const isMalfunction = (stop: PathStop) => stop.verdict === 'dropped' && !getTraits(stop).mayIsolate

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
): PairGroup {
  const sources: readonly FlowEndpoint[] = [...hosts, ...listGateways(context, hosts, version)]
  const indexes = new Map(sources.map((source, i) => [toKey(source), i]))
  const solver = context.graphs.getSolver(sources, version)
  const keys = hosts.map(toEndpointKey)
  const names = new SourceNames<BaselineSource>(sources.map((_, i) => keys[i]))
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
  const [findSubnet, findTenant] = [groupHosts(toSubnetKey), groupHosts(({ tenant }) => tenant)]
  const strays = findStraySources(context, hosts, sources.length)
  const targets: SolvedTarget[] = []
  /** The hosts that expect the same sources. */
  const expecting = Map.groupBy(hosts.keys(), (i) => names.toSources(context.baseline.getSources(keys[i]!)))
  const scopes: PairScope[] = []
  for (const [expected, all] of expecting)
    for (const same of Map.groupBy(
      all,
      (i) => `${hosts[i]!.tenant} ${hosts[i]!.subnetText} ${hosts[i]!.gateways.map(toKey)}`,
    ).values()) {
      const host = hosts[same[0]!]!
      const local = findSubnet(host).clone()
      for (const gateway of host.gateways)
        if (!isLinkLocal(gateway.ip)) local.add(indexes.get(toKey(gateway))!)
      const related = host.tenant === undefined ? findSubnet(host) : findTenant(host)
      const attempted = related.clone().addAll(local).addAll(expected)
      const scope = {
        solver,
        names,
        local,
        related,
        expected,
        attempted,
        stray: strays.get(host.subnetText)!,
      }
      const solved = same.flatMap((index) =>
        context.hasTime()
          ? {
              index,
              host: hosts[index]!,
              key: keys[index]!,
              outcome: solver.solve(hosts[index]!.ip, attempted),
            }
          : [],
      )
      for (const batch of Map.groupBy(solved, ({ outcome }) => outcome.subnetEnds).values()) {
        const shared = reportSubnet(context, scope, batch)
        for (const one of batch) targets[one.index] = reportHost(context, scope, one, shared)
      }
      for (const index of same) scopes[index] = scope
    }
  const expectations = [...expecting].map(([expected, some]) => ({
    expected,
    hosts: some.reduce((set, i) => set.add(i), solver.createSet()),
  }))
  const listRepliers = (source: number) =>
    expectations.reduce(
      (repliers, { expected, hosts: some }) =>
        expected.has(source) && !some.isSubsetOf(repliers) ? repliers.clone().addAll(some) : repliers,
      scopes[source]!.attempted,
    )
  checkReplies(context, { requests: solver, replies: solver, targets, listRepliers })
  const ends = hosts.map((host, i) =>
    standsForNode(context, host) ? { ...host, source: keys[i], subnet: host.subnetText } : undefined,
  )
  const others = ends.flatMap((end, i) =>
    end ? { key: keys[i]!, end, repliers: [i], covered: scopes[i]!.attempted } : [],
  )
  return new PairGroup(
    solver,
    sources.map((_, i) => ends[i]),
    others,
  )
}

/** The gateways that have been sources stay so, because another list of sources is solved from the start. */
const knownGateways = new WeakMap<object, Map<string, FlowEndpoint>>()

function listGateways(
  { endpoints }: PairContext,
  hosts: readonly AttachedHost[],
  version: 4 | 6,
): FlowEndpoint[] {
  const known = knownGateways.get(endpoints) ?? new Map<string, FlowEndpoint>()
  knownGateways.set(endpoints, known)
  for (const { gateways } of hosts)
    for (const one of gateways) if (!isLinkLocal(one.ip)) known.set(toKey(one), one)
  return [...known.keys()]
    .sort()
    .map((key) => known.get(key)!)
    .filter(({ ip }) => getIpVersion(ip) === version)
}

/** Which sources count for the hosts of one subnet. The sets include those hosts themselves. */
interface PairScope {
  readonly solver: FlowSolver
  readonly names: SourceNames<BaselineSource>
  /** The subnet and its gateways. */
  readonly local: SourceSet
  /** The VRF. */
  readonly related: SourceSet
  readonly expected: SourceSet
  readonly attempted: SourceSet
  readonly stray: SourceSet
}

interface SolvedHost {
  readonly index: number
  readonly host: AttachedHost
  readonly key: DestinationKey
  readonly outcome: FlowOutcome
}

function listRequired({ solver, local, attempted, stray }: PairScope, stop: PathStop): SourceSet {
  // A firewall may also keep the hosts of one subnet apart.
  if (isFilterDrop(stop)) return solver.createSet()
  return isMalfunction(stop) ? attempted.subtract(stray).addAll(local) : local
}

/** A gap is named by its address, and a polled device's verdict depends on that. */
const isReportedOnce = ({ snapshot }: PairContext, stop: PathStop) =>
  snapshot.polledHostnames.length === 0 && !isGap(stop, snapshot)

/** What is left to do for each host of the ends that some share. */
interface SharedEnds {
  readonly reported: SourceSet
  readonly stopped: SourceSet
  readonly unreported: readonly (readonly [FlowEnd, SourceSet])[]
}

/** Reports the ends that some hosts share once for them all. */
function reportSubnet(
  context: PairContext,
  scope: PairScope,
  [first, ...others]: readonly SolvedHost[],
): SharedEnds {
  const { solver, names, expected } = scope
  const [reported, stopped, unreported] = [
    solver.createSet(),
    solver.createSet(),
    [] as [FlowEnd, SourceSet][],
  ]
  const peers = others.map(({ host, key }) => ({ destination: host, key }))
  // A host is no source for its own address.
  let own: SourceSet | undefined
  const hasDestination = (members: SourceSet) => {
    own ??= [first!, ...others].reduce(
      (set, { host }) => set.addAll(solver.listOwn(host.hostname)),
      solver.createSet(),
    )
    return members.findFirst(own) !== undefined
  }
  for (const [end, members] of first!.outcome.subnetEnds ?? []) {
    const { hostname, stop } = end
    if (!stop || !isReportedOnce(context, stop) || hasDestination(members)) {
      unreported.push([end, members])
      continue
    }
    stopped.addAll(members)
    const flow = {
      end: { hostname, stop },
      destination: first!.host,
      peers,
      sources: solver.sources,
      members,
    }
    reported.addAll(
      judgeFlow(context, flow, listRequired(scope, stop), { key: first!.key, names, remembered: expected }),
    )
  }
  return { reported, stopped, unreported }
}

/** The outcomes in which no packet stops, with their numbers of pairs. Most outlast a change. */
const cleanOutcomes = new WeakMap<
  FlowOutcome,
  Pick<PairContext, 'baseline' | 'endpoints'> & { readonly pairs: number }
>()

function reportHost(
  context: PairContext,
  scope: PairScope,
  { host, key, outcome }: SolvedHost,
  shared: SharedEnds,
): SolvedTarget {
  const { baseline, endpoints, tally, observations } = context
  const { solver, names, local, related, expected, stray } = scope
  const clean = observations ? undefined : cleanOutcomes.get(outcome)
  if (clean?.baseline === baseline && clean.endpoints === endpoints) {
    tally.countPairs(host.hostname, clean.pairs)
    return { outcome, memory: { key, names, remembered: expected }, reported: undefined }
  }
  const own = solver.listOwn(host.hostname)
  const memory = { key, names, remembered: expected }
  const [ends, delivered] = [[...shared.unreported, ...outcome.ownEnds], solver.createSet()]
  let { reported } = shared
  for (const [{ hostname, stop }, all] of ends) {
    if (!stop) {
      delivered.addAll(all)
      continue
    }
    const flow = {
      end: { hostname, stop },
      destination: host,
      sources: solver.sources,
      members: all.subtract(own),
    }
    reported = judgeFlow(context, flow, listRequired(scope, stop), memory).clone().addAll(reported)
  }
  const stopped = ends.flatMap(([{ stop }, sources]) => (stop ? [sources] : []))
  for (const sources of [...stopped, shared.stopped, own, stray]) delivered.removeAll(sources)
  const pairs = delivered.clone().addAll(local).addAll(expected).addAll(reported).removeAll(own).size
  tally.countPairs(host.hostname, pairs)
  if (stopped.length === 0 && shared.stopped.isEmpty)
    cleanOutcomes.set(outcome, { baseline, endpoints, pairs })
  observations?.set(key, {
    working: names.toNames(delivered.addAll(own.intersect(related).subtract(stray))),
    findOrigins: () => [host.hostname],
    address: host.ip,
  })
  return { outcome, memory, reported }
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
