/** Turns a `reach` rule into expectations, and their round trips into the rule's problems. */

import { isInSubnet, isPrivate } from '../../../base/text/net/ip.ts'
import type { EvaluationContext } from '../../evaluate/context.ts'
import type { PathExpectation, PathVerdict, Target } from '../../evaluate/expectation.ts'
import { isAtHost } from '../../evaluate/expectation.ts'
import type { EndedSources } from '../../evaluate/gap-crossing.ts'
import { listDropsBeforeExit } from '../../evaluate/gap-crossing.ts'
import { evaluateRoundTrips } from '../../evaluate/round-trip.ts'
import { SIZE_MATCH } from '../../filtering/ruleset.ts'
import { isHandedOver } from '../../forwarding/gaps.ts'
import type { LagDetector } from '../../forwarding/lag-detector.ts'
import type { PathStop } from '../../forwarding/path.ts'
import { toDrop } from '../../forwarding/path-outcomes.ts'
import { getFact, getTraits, isFilterDrop } from '../../forwarding/stop-traits.ts'
import type { FlowEnd, FlowStop } from '../../graph/elements.ts'
import type { SourceSet } from '../../graph/source-set.ts'
import { AT_DESTINATION } from '../../graph/subnet-flow.ts'
import type { RulePacket } from './rule-packets.ts'
import { doubtWiderSubnet, getOwnName, type PairResult, type RulePairs, toPairResult } from './rule-pairs.ts'
import type { RuleDestination, RuleSource } from './rule-parts.ts'
import { isOnSubnet } from './violation-search.ts'

interface RuleTarget extends Target {
  readonly destination: RuleDestination
}

interface RuleExpectation extends PathExpectation {
  readonly targets: readonly RuleTarget[]
  readonly packet: RulePacket
  /** True for the large segments of a connection, for which only the rules on sizes count. */
  readonly isSegment: boolean
}

/** How the packets of some sources end, as far as a rule is concerned. */
interface RuleEnd {
  readonly end: FlowEnd
  readonly sources: SourceSet
  /** True if they arrive, as far as the agents on both sides of a device without one see. */
  readonly isAcrossGap: boolean
}

export const isSizeDrop = (stop: PathStop | undefined): stop is PathStop =>
  stop !== undefined && isFilterDrop(stop) && SIZE_MATCH.test(getFact(stop, 'rule'))

/** A host without an agent starts at its gateway, which its packets to its own subnet do not pass. */
const isBypassed = ({ hostSubnet, hostname }: RuleSource, ip: string, end: FlowEnd) =>
  hostSubnet !== undefined && end.hostname === hostname && isInSubnet(hostSubnet, ip)

export class ReachEvaluator {
  private readonly context: EvaluationContext
  private readonly lag: LagDetector
  private readonly pairs: RulePairs

  constructor(context: EvaluationContext, lag: LagDetector, pairs: RulePairs) {
    this.context = context
    this.lag = lag
    this.pairs = pairs
  }

  evaluate(packets: readonly RulePacket[]): void {
    const expectations = packets.flatMap((packet) => this.listExpectations(packet))
    const trips = evaluateRoundTrips(this.context, expectations)
    const { result } = this.pairs
    for (const { expectation, targets, requests, replies } of trips) {
      const destinations = targets.map(({ destination }) => destination)
      const isPlain = ({ verdict, end }: PathVerdict) =>
        verdict === 'delivered' && !end.stop && !end.needsTrace
      result.isPlain &&= replies.length === 0 && requests.every(isPlain)
      if ([...requests, ...replies].some(({ verdict }) => verdict === 'not-evaluated'))
        for (const destination of destinations) result.skipped.push(destination)
      const ends = listRuleEnds(requests)
      for (const destination of destinations)
        for (const ended of ends) this.reportRequest(expectation, ended, destination)
    }
    for (const { expectation, targets, replies } of trips)
      for (const ended of listRuleEnds(replies)) this.reportReply(expectation, ended, targets)
  }

  private listExpectations(packet: RulePacket): RuleExpectation[] {
    const { pairs } = this
    const bySources = Map.groupBy(pairs.destinations, (destination) => pairs.selectSenders(destination))
    return [...bySources].flatMap(([sources, destinations]) => {
      const shared = {
        senders: pairs.clients,
        sources,
        targets: destinations.map((destination) => this.toTarget(destination)),
        repliers: pairs.servers,
        answered: pairs.withAddress,
        packet,
      }
      const { request, reply, segments } = packet
      const first = { ...shared, request, reply, isSegment: false }
      return segments ? [first, { ...shared, ...segments, isSegment: true }] : [first]
    })
  }

  private toTarget(destination: RuleDestination): RuleTarget {
    const name = getOwnName(destination)
    return {
      ip: destination.ip,
      owners: name === undefined ? [] : [name],
      isOutside: destination.attached.length === 0,
      repliers: destination.repliers.map((replier) => this.pairs.servers.findIndex(replier)),
      destination,
    }
  }

  private reportRequest(
    { packet, isSegment }: RuleExpectation,
    { end, sources, isAcrossGap }: RuleEnd,
    destination: RuleDestination,
  ): void {
    const { pairs } = this
    const { hostname, stop } = end
    const members = stop ? sources : pairs.withoutOwn(sources, hostname)
    if (members.isEmpty) return
    if (isSegment) {
      if (isSizeDrop(stop))
        this.addRequests(toPairResult({ hostname, stop }), end, members, destination, packet)
      return
    }
    const found = pairs.doubtSource(end, members) ?? this.evaluateRequest(end, destination)
    if (end.isTranslated) pairs.result.isTranslated = true
    if (found)
      this.addRequests(
        { ...found, isAcrossGap, translatedTo: end.translatedTo },
        end,
        members,
        destination,
        packet,
      )
    else if (isHandedOver(stop)) this.leave([end, members], destination, packet)
  }

  private leave(ended: EndedSources, destination: RuleDestination, packet: RulePacket): void {
    const { context, pairs } = this
    pairs.result.exit ??= ended[0].stop!.exit!
    if (!pairs.plan.rule.protocol || isPrivate(destination.ip)) return
    const graph = context.graphs.getGraph(destination.ip)
    const drops = listDropsBeforeExit(context, pairs.clients.list, graph, ended, packet.request)
    for (const [end, some] of drops)
      pairs.add(
        pairs.toProblem(toPairResult(end as FlowStop, 'if it comes back, '), some, destination, packet),
      )
  }

  private addRequests(
    found: PairResult,
    end: FlowEnd,
    members: SourceSet,
    destination: RuleDestination,
    packet: RulePacket,
  ): void {
    const { pairs } = this
    const isForwarded = end.stop && isFilterDrop(end.stop) && !this.owns(end.hostname, destination.ip)
    const local = pairs.clients.toSet(
      isForwarded
        ? pairs.clients.listMembers(members).filter((one) => isBypassed(one, destination.ip, end))
        : [],
    )
    const reason = `it has no agent, and is in the subnet of ${destination.ip}`
    pairs.add(pairs.toProblem({ verdict: 'unknown', reason }, local, destination, packet))
    pairs.add(pairs.toProblem(found, members.subtract(local), destination, packet))
  }

  private owns(node: string, ip: string): boolean {
    return this.context.network.findPortsByIp(ip).some(({ hostname }) => hostname === node)
  }

  private evaluateRequest(end: FlowEnd, destination: RuleDestination): PairResult | undefined {
    const { hostname, stop, translatedTo } = end
    const { ip, owner, prefix, attached } = destination
    const isOutside = attached.length === 0
    if (destination.service && !translatedTo) return this.evaluateUntranslated(end, destination)
    if (!stop) {
      if (!owner || end === AT_DESTINATION || owner.hostname === hostname || translatedTo) return undefined
      const why = owner.ip === ip ? `also has ${ip}` : `does not translate it to ${owner.ip}`
      return { verdict: 'failed', culprit: hostname, reason: `delivered to ${hostname}, which ${why}` }
    }
    if (isAtHost(stop, ip) || (isOutside && (stop.exit || getTraits(stop).isLeaving))) return undefined
    if (prefix && isOutside && this.isUnusedPart(stop, prefix.length)) return undefined
    if (prefix && isOnSubnet(stop, ip)) return doubtWiderSubnet({ hostname, stop }, destination)
    return toPairResult({ hostname, stop: this.lag.doubt(hostname, stop, ip) })
  }

  private evaluateUntranslated({ hostname, stop }: FlowEnd, { ip, service }: RuleDestination): PairResult {
    const exit = isHandedOver(stop) && stop!.exit
    const toResult = (code: 'service-unserved' | 'service-unrouted') =>
      toPairResult({ hostname, stop: toDrop(code, { hostname, ip }) })
    if (!stop || (exit && service!.nodes.has(hostname))) return toResult('service-unserved')
    // While another router has its route, the one without an agent may lead there.
    if (
      exit &&
      service!.gateways.length === 0 &&
      this.context.network.findRoute(exit, ip)?.prefix.length === 0
    )
      return toResult('service-unrouted')
    return toPairResult({ hostname, stop: this.lag.doubt(hostname, stop, ip) })
  }

  /** A router that announces an aggregate discards the unused rest of it. */
  private isUnusedPart(stop: PathStop, minLength: number): boolean {
    if (stop.reason.code !== 'route-to-nowhere') return false
    const tables = this.context.network.getRoutes(getFact(stop, 'hostname'))
    const discarded = tables?.registry.register(getFact(stop, 'prefix'))
    if (!discarded || discarded.length < Math.max(1, minLength)) return false
    return tables!.hasRouteWithin(getFact(stop, 'vrf'), discarded)
  }

  private reportReply(
    { packet, isSegment }: RuleExpectation,
    { end, sources, isAcrossGap }: RuleEnd,
    targets: readonly RuleTarget[],
  ): void {
    const { hostname, stop } = end
    if (!stop || (isSegment && !isSizeDrop(stop))) return
    for (const source of this.pairs.clients.listMembers(sources)) {
      const isFollowed = ({ repliers }: RuleDestination) =>
        !isBypassed(repliers[0]!, source.ip, end) || this.owns(hostname, source.ip)
      const destinations = targets.map(({ destination }) => destination).filter(isFollowed)
      if (destinations.length === 0) continue
      this.pairs.add({
        ...toPairResult(
          { hostname, stop: this.lag.doubt(hostname, stop, source.ip) },
          'on the return path, ',
        ),
        isReply: true,
        isAcrossGap,
        port: packet.request.transport?.destinationPort,
        pairs: destinations.length,
        example: { source, destination: destinations[0]! },
        listSources: () => [source],
        listDestinations: () => destinations,
      })
    }
  }
}

/** A rule ends at a router without an agent, unless a drop behind that router is certain. */
function listRuleEnds(paths: readonly PathVerdict[]): RuleEnd[] {
  const evaluated = paths.filter(({ verdict }) => verdict !== 'not-evaluated')
  const toRuleEnd = ({ end, sources }: PathVerdict) => ({
    end,
    sources,
    isAcrossGap: end.stop?.isLinkGap === true,
  })
  return [...Map.groupBy(evaluated, ({ gap }) => gap)].flatMap(([gap, some]) => {
    if (!gap) return some.map(toRuleEnd)
    const drops = some.filter(({ verdict }) => verdict === 'dropped')
    const rest = some.reduce((all, { sources }) => all.addAll(sources), some[0]!.sources.clone())
    for (const { sources } of drops) rest.removeAll(sources)
    const isAcrossGap = some.every(({ verdict, end }) => verdict !== 'unknown' || end.stop!.isLinkGap)
    return [...drops.map(toRuleEnd), ...(rest.isEmpty ? [] : [{ end: gap, sources: rest, isAcrossGap }])]
  })
}
