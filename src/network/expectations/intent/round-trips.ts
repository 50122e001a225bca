import { isInSubnet, isPrivate } from '../../../text/net/ip.ts'
import { SIZE_MATCH } from '../../filtering/ruleset.ts'
import { isHandedOver } from '../../forwarding/gaps.ts'
import type { LagJudge } from '../../forwarding/lag-judge.ts'
import type { PathStop, TracePath } from '../../forwarding/path.ts'
import { getFact, getTraits, isFilterDrop } from '../../forwarding/stop-traits.ts'
import type { FlowEnd, FlowStop } from '../../graph/elements.ts'
import { getEndpointName } from '../../graph/endpoints.ts'
import type { PacketKind } from '../../graph/filter-guards.ts'
import type { FlowOutcome } from '../../graph/flow-solver.ts'
import { crossGap, type EndedSources, listDropsBeforeExit } from '../../graph/gap-crossing.ts'
import type { NetworkPaths } from '../../graph/path-model.ts'
import { findReplyStop, mayTrackRequest } from '../../graph/round-trip.ts'
import type { SourceSet } from '../../graph/source-set.ts'
import type { AgentlessGateway } from '../../state/edge-memory.ts'
import type { RulePacket } from './rule-packets.ts'
import {
  doubtWiderSubnet,
  getOwnName,
  isAtHost,
  type PairResult,
  type RulePairs,
  toPairResult,
} from './rule-pairs.ts'
import type { RuleDestination, RuleSource } from './rule-parts.ts'
import type { RuleSenders } from './rule-senders.ts'
import { isOnSubnet } from './violation-search.ts'

export interface RoundTripContext extends NetworkPaths {
  readonly agentless: { readonly gateways: readonly AgentlessGateway[] }
  readonly lag: LagJudge
  /** True if a reply may depend on what a node has done to the request. */
  readonly hasTranslations: boolean
}

export const isSizeDrop = (stop: PathStop | undefined): stop is PathStop =>
  stop !== undefined && isFilterDrop(stop) && SIZE_MATCH.test(getFact(stop, 'rule'))

/** A host without an agent starts at its gateway, which its packets to its own subnet do not pass. */
const isBypassed = ({ hostSubnet, hostname }: RuleSource, ip: string, end: FlowEnd) =>
  hostSubnet !== undefined && end.hostname === hostname && isInSubnet(hostSubnet, ip)

/** Follows one packet of a `reach` rule to its destinations, and the replies back. */
export class RoundTripChecker {
  private readonly context: RoundTripContext
  private readonly pairs: RulePairs
  private readonly packet: RulePacket
  private readonly requests = new Map<RuleDestination, FlowOutcome>()
  /** The ends at a router without an agent, behind which the packets arrive. */
  private readonly crossed = new Set<FlowEnd>()

  constructor(context: RoundTripContext, pairs: RulePairs, packet: RulePacket) {
    this.context = context
    this.pairs = pairs
    this.packet = packet
  }

  check(): void {
    const { pairs } = this
    for (const destination of pairs.destinations) if (pairs.hasTime([destination])) this.send(destination)
    const answering = [...this.requests.keys()].filter(({ repliers }) => repliers.length > 0)
    if (answering.length === 0) return
    const { servers } = pairs
    const targets = new Map(
      answering.flatMap((target) => target.repliers.map((one) => [servers.findIndex(one), target] as const)),
    )
    const repliers = servers.toSet(answering.flatMap((target) => target.repliers))
    for (const source of pairs.addressed) {
      if (!pairs.hasTime(answering)) return
      this.answer(source, repliers, targets)
    }
  }

  private send(destination: RuleDestination): void {
    const { pairs, packet } = this
    const { ip, attached } = destination
    const outcome = pairs.solve(destination, ip, packet.request)
    this.requests.set(destination, outcome)
    const ends = pairs.selectEnds(destination, outcome)
    for (const [end, members] of attached.length > 0
      ? this.crossGaps(ends, pairs.clients, ip, packet.request)
      : ends) {
      const found = pairs.doubtSource(end, members) ?? this.evaluateRequest(end, destination)
      if (end.isTranslated) pairs.result.isTranslated = true
      if (!found && isHandedOver(end.stop)) this.leave([end, members], destination)
      if (found) this.addRequests({ ...found, isAcrossGap: this.isAcrossGap(end) }, end, members, destination)
    }
    if (!packet.segments) return
    for (const [end, members] of pairs.listEnds(destination, ip, packet.segments.request))
      if (isSizeDrop(end.stop))
        this.addRequests(toPairResult({ hostname: end.hostname, stop: end.stop }), end, members, destination)
  }

  private leave(ended: EndedSources, destination: RuleDestination): void {
    const { context, pairs, packet } = this
    pairs.result.exit ??= ended[0].stop!.exit!
    if (!pairs.plan.rule.protocol || isPrivate(destination.ip)) return
    const graph = context.graphs.getGraph(destination.ip)
    for (const [end, some] of listDropsBeforeExit(
      context,
      pairs.clients.solver,
      graph,
      ended,
      packet.request,
    ))
      pairs.add(
        pairs.toProblem(toPairResult(end as FlowStop, 'if it comes back, '), some, destination, packet),
      )
  }

  private addRequests(
    found: PairResult,
    end: FlowEnd,
    members: SourceSet,
    destination: RuleDestination,
  ): void {
    const { pairs } = this
    const isForwarded = end.stop && isFilterDrop(end.stop) && !this.owns(end.hostname, destination.ip)
    const local = pairs.clients.toSet(
      isForwarded ? pairs.clients.list(members).filter((one) => isBypassed(one, destination.ip, end)) : [],
    )
    const reason = `it has no agent, and is in the subnet of ${destination.ip}`
    pairs.add(pairs.toProblem({ verdict: 'unknown', reason }, local, destination, this.packet))
    pairs.add(pairs.toProblem(found, members.subtract(local), destination, this.packet))
  }

  private owns(node: string, ip: string): boolean {
    return this.context.network.findPortsByIp(ip).some(({ hostname }) => hostname === node)
  }

  /** Replaces the end at a router without an agent with a drop behind it, where that is certain. */
  private crossGaps(
    ends: Iterable<EndedSources>,
    { solver }: RuleSenders,
    ip: string,
    kind: PacketKind,
  ): EndedSources[] {
    const { context } = this
    return [...ends].flatMap(([end, members]): EndedSources[] => {
      if (!isHandedOver(end.stop) || isAtHost(end.stop!, ip)) return [[end, members]]
      const farEnds = crossGap(context, solver, context.graphs.getGraph(ip), [end, members], kind)
      const drops = farEnds.filter(([{ stop }]) => stop?.verdict === 'dropped')
      const rest = drops.reduce((set, [far, some]) => (far.needsRequest ? set : set.subtract(some)), members)
      const own = { ...end }
      if (farEnds.every(([{ stop }]) => stop?.verdict !== 'unknown' || stop.isLinkGap || isAtHost(stop, ip)))
        this.crossed.add(own)
      return rest.isEmpty ? drops : [...drops, [own, rest]]
    })
  }

  private isAcrossGap(end: FlowEnd): boolean {
    return this.crossed.has(end) || end.stop?.isLinkGap === true
  }

  private evaluateRequest(
    { hostname, stop, translatedTo }: FlowEnd,
    destination: RuleDestination,
  ): PairResult | undefined {
    const { ip, owner, prefix, attached } = destination
    const isOutside = attached.length === 0
    if (!stop) {
      if (!owner || owner.hostname === hostname || translatedTo) return undefined
      const why = owner.ip === ip ? `also has ${ip}` : `does not translate it to ${owner.ip}`
      return { verdict: 'failed', culprit: hostname, reason: `delivered to ${hostname}, which ${why}` }
    }
    if (isAtHost(stop, ip) || (isOutside && (stop.exit || getTraits(stop).isLeaving))) return undefined
    if (prefix && isOutside && this.isUnusedPart(stop, prefix.length)) return undefined
    if (prefix && isOnSubnet(stop, ip)) return doubtWiderSubnet({ hostname, stop }, destination)
    return toPairResult({ hostname, stop: this.context.lag.doubt(hostname, stop, ip) })
  }

  /** A router that announces an aggregate discards the unused rest of it. */
  private isUnusedPart(stop: PathStop, minLength: number): boolean {
    if (stop.reason.code !== 'route-to-nowhere') return false
    const tables = this.context.network.getRoutes(getFact(stop, 'hostname'))
    const discarded = tables?.registry.register(getFact(stop, 'prefix'))
    if (!discarded || discarded.length < Math.max(1, minLength)) return false
    return tables!.hasRouteWithin(getFact(stop, 'vrf'), discarded)
  }

  /** @param targets by the position of each of their repliers */
  private answer(
    source: RuleSource,
    repliers: SourceSet,
    targets: ReadonlyMap<number, RuleDestination>,
  ): void {
    const { context, pairs, packet } = this
    const { clients, servers } = pairs
    const index = clients.findIndex(source)
    const listTargets = (end: FlowEnd, some: SourceSet) =>
      some.list().flatMap((i) => {
        const target = targets.get(i)!
        const isSkipped =
          isBypassed(target.repliers[0]!, source.ip, end) && !this.owns(end.hostname, source.ip)
        return isSkipped || getOwnName(target) === getEndpointName(source) ? [] : target
      })
    const traced = new Set(
      context.hasTranslations ? targets.values().filter((one) => this.needsTrace(one, index)) : [],
    )
    const { ends } = pairs.follow(servers, repliers, source.ip, packet.reply)
    for (const [end, some] of source.isOutside
      ? ends
      : this.crossGaps(ends, servers, source.ip, packet.reply)) {
      const { hostname, stop, needsRequest } = end
      if (!stop || isAtHost(stop, source.ip) || (source.isOutside && stop.exit)) continue
      const certain = listTargets(end, some).filter((target) => {
        const graph = needsRequest && context.graphs.getGraph(target.ip)
        const outcome = this.requests.get(target)!
        if (graph && mayTrackRequest(clients.solver, graph, outcome, hostname, index, packet.request))
          return false
        const mayDiffer = stop.verdict === 'dropped' || !isHandedOver(stop)
        if (isFilterDrop(stop) || !getOwnName(target) || (context.hasTranslations && mayDiffer))
          traced.add(target)
        return !traced.has(target)
      })
      this.addReplies(
        { hostname, stop: context.lag.doubt(hostname, stop, source.ip) },
        source,
        certain,
        this.isAcrossGap(end),
      )
    }
    for (const target of traced)
      if (getOwnName(target) !== getEndpointName(source) && pairs.hasTime([target]))
        this.traceReplies(source, target)
    if (!packet.segments) return
    for (const [end, some] of pairs.follow(servers, repliers, source.ip, packet.segments.reply).ends)
      if (isSizeDrop(end.stop))
        this.addReplies({ hostname: end.hostname, stop: end.stop }, source, listTargets(end, some))
  }

  /** Nearly all that leaves is translated, so its replies are traced only if something stops them. */
  private needsTrace(target: RuleDestination, source: number): boolean {
    const { ends } = this.requests.get(target)!
    return !!getOwnName(target) && ends.entries().some(([end, some]) => end.needsTrace && some.has(source))
  }

  /** Only a trace knows which firewalls have seen the request, and the addresses that NAT gives a reply. */
  private traceReplies(source: RuleSource, target: RuleDestination): void {
    for (const replier of target.repliers) {
      // Of several exits or owners, the one that a request comes to has its reply.
      const isJudged = ({ hops }: TracePath) =>
        getOwnName(target) !== undefined ||
        (replier.isOutside
          ? hops.some((hop) => hop.hostname === replier.hostname && hop.outRouterIf === replier.ingress)
          : hops.at(-1)!.hostname === replier.hostname)
      const { transport } = this.packet.request
      const end = findReplyStop(
        this.context.network,
        source,
        { ...replier, ip: target.ip },
        isJudged,
        transport,
      )
      if (end) this.addReplies(end, source, [target])
    }
  }

  private addReplies(
    end: FlowStop,
    source: RuleSource,
    targets: readonly RuleDestination[],
    isAcrossGap = false,
  ): void {
    if (targets.length === 0) return
    this.pairs.add({
      ...toPairResult(end, 'on the return path, '),
      isReply: true,
      isAcrossGap,
      port: this.packet.request.transport?.destinationPort,
      pairs: targets.length,
      example: { source, destination: targets[0]! },
      listSources: () => [source],
      listDestinations: () => targets,
    })
  }
}
