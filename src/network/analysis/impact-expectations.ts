import type { PathExpectation, SenderList, Target } from '../evaluate/expectation.ts'
import { selectRoutedSources } from '../evaluate/one-way.ts'
import type { RulePacket } from '../expectations/intent/rule-packets.ts'
import type { RuleDestination, RuleSource } from '../expectations/intent/rule-parts.ts'
import type { RulePlan } from '../expectations/intent/rule-plan.ts'
import type { RuleSenders, RuleSides } from '../expectations/intent/rule-senders.ts'
import { getIpVersion } from '../forwarding/packet.ts'
import { type FlowEndpoint, getEndpointName } from '../graph/endpoints.ts'
import { PING } from '../graph/packet-kinds.ts'
import { SourceSet } from '../graph/source-set.ts'
import type { HostGroup } from './agentless-impact.ts'
import { OUTSIDE } from './cabling-islands.ts'
import type { ImpactContext } from './impact-context.ts'

export interface ImpactTarget extends Target {
  /** Where it is. If it has repliers, these are in their order. */
  readonly ends: readonly FlowEndpoint[]
  /** True if the failure takes all its ports. */
  readonly isDetached: boolean
}

export interface ImpactExpectation extends PathExpectation {
  readonly targets: readonly ImpactTarget[]
  /** The sources that count. */
  readonly answered: SourceSet
  /** Those of them that lose all their ports. */
  readonly detached?: SourceSet
}

/** Returns the loopbacks, VTEPs and hosts. The management network is left out. */
export function listAssessedSenders(
  { endpoints, graphs, ports, ownIps, hostGroups }: ImpactContext,
  version: 4 | 6,
): SenderList {
  const hosts = endpoints.hosts.filter((host) => !ports.find(host)[0]?.isManagement)
  const agentless = hostGroups.flatMap(({ endpoint }) => endpoint ?? [])
  const all = [...endpoints.routers, ...hosts, ...agentless].filter(
    ({ ip }) => getIpVersion(ip) === version && !ownIps.has(ip),
  )
  return { list: graphs.getSourceList(all, version), endpoints: all }
}

/** Returns the hosts without an agent that an endpoint is one of. */
export const findHostGroup = (
  { groupsByHost }: ImpactContext,
  { name }: FlowEndpoint,
): HostGroup | undefined => (name === undefined ? undefined : groupsByHost.get(name))

/** Expects pings among the endpoints. A failed node, and a further loopback address, send none. */
export function expectEndpointPairs(context: ImpactContext, version: 4 | 6): ImpactExpectation[] {
  const { graphs, failure, evaluation } = context
  const senders = listAssessedSenders(context, version)
  const endpoints = senders.endpoints as readonly FlowEndpoint[]
  const isDetached = (endpoint: FlowEndpoint) => findHostGroup(context, endpoint)?.isDetached === true
  const further = new Set<FlowEndpoint>(
    context.endpoints.routers.filter(({ isPrimary, vnis }) => !isPrimary && vnis.length === 0),
  )
  const sending = SourceSet.of(
    endpoints,
    (one) => !failure.nodes.has(one.hostname) && !isDetached(one) && !further.has(one),
  )
  const routed = [...Map.groupBy(endpoints.keys(), (i) => endpoints[i]!.ip)].map(([ip, repliers]) => {
    const ends = repliers.map((i) => endpoints[i]!)
    const owners = [...new Set(ends.map(getEndpointName))]
    const target = { ip, owners, repliers, ends, isDetached: isDetached(ends[0]!) }
    return { target, sources: selectRoutedSources(evaluation, senders.list, target, ends[0]!.vrf) }
  })
  // After NAT, a reply goes to another address than that of its source.
  const returns = evaluation.mayAlterRequests ? [] : groupByReturnRoutes(routed)
  return routed.map(({ target, sources }) => ({
    senders,
    sources,
    answered: returns
      .filter(({ repliers }) => !target.repliers.some((i) => repliers.has(i)))
      .reduce((rest, { members }) => rest.subtract(members), sending.restrictTo(sources)),
    targets: [target],
    request: PING,
    reply: graphs.pingReply,
    repliers: senders,
    isCompared: true,
  }))
}

/**
 * Groups the endpoints by those that may have a route to them. A request can leave a VRF that no reply
 * enters. Such a pair does not work now, and each of its replies would be a verdict of its own.
 */
function groupByReturnRoutes(
  routed: readonly { readonly target: ImpactTarget; readonly sources: SourceSet }[],
): { readonly repliers: SourceSet; readonly members: SourceSet }[] {
  return [...Map.groupBy(routed, ({ sources }) => sources.key).values()].map((alike) => ({
    repliers: alike[0]!.sources,
    members: alike.flatMap(({ target }) => target.repliers).reduce((set, i) => set.add(i), new SourceSet()),
  }))
}

/** Expects one packet of a flow. What a failed node sends, and a failed router receives, does not count. */
export function expectFlow(
  context: ImpactContext,
  { rule, sources, destinations }: RulePlan,
  { clients, servers }: RuleSides,
  { request, reply }: RulePacket,
): ImpactExpectation {
  const { failure, endpoints, ownIps } = context
  const { version } = clients.list
  const isSending = (source: RuleSource) => {
    if (source.version !== version || !source.interface) return false
    if (source.name === undefined) return !failure.nodes.has(source.hostname)
    const group = findHostGroup(context, source)
    // A host without an agent may move to another gateway, which the pairs of endpoints have assessed.
    return !group || group.isDetached || group.endpoint?.hostname === source.hostname
  }
  const isReceiving = ({ version: own, ip, owner, prefix, attached }: RuleDestination) => {
    if (own !== version || (prefix && attached.length > 0)) return false
    return !ownIps.has(ip) || (rule.ports && owner && !endpoints.routerNames.has(owner.hostname))
  }
  const sending = sources.filter(isSending)
  const answered = clients.toSet(sending)
  return {
    senders: clients,
    sources: answered,
    answered,
    detached: clients.toSet(sending.filter((one) => findHostGroup(context, one)?.isDetached)),
    targets: destinations.filter(isReceiving).map((one) => toFlowTarget(context, one, servers)),
    request,
    reply,
    repliers: servers,
    isCompared: true,
  }
}

function toFlowTarget(
  context: ImpactContext,
  { ip, owner, host, repliers, service }: RuleDestination,
  servers: RuleSenders,
): ImpactTarget {
  const { network, failure } = context
  const server = owner ?? host
  if (!server) {
    const holders = service?.announcers.map((hostname) => ({ hostname })) ?? network.findPortsByIp(ip)
    const ports = holders.map((holder) => ({ ...holder, vrf: '', ip }))
    const ends = ports.length > 0 ? ports : [{ hostname: OUTSIDE, vrf: '', ip }]
    return { ip, owners: ends.map(getEndpointName), repliers: [], ends, isDetached: false }
  }
  const group = findHostGroup(context, server)
  const isFailed = failure.nodes.has(server.hostname)
  return {
    ip,
    owners: [getEndpointName(server)],
    repliers: repliers.length > 0 && !isFailed ? [servers.findIndex(server)] : [],
    ends: [group?.endpoint ?? server],
    isDetached: group?.isDetached === true || (isFailed && server.name === undefined),
  }
}
