/**
 * Traces the replies that the graph cannot evaluate, because it has no memory of a request.
 *
 * Example: leaf01 translates 10.1.1.101 to 10.0.0.11. The graph follows the reply to 10.1.1.101, but the real
 * one goes to 10.0.0.11, and only then to the host. One source of each class is traced there and back.
 */

import type { ForwardingView } from '../forwarding/forwarding-view.ts'
import type { Packet, RoutingPoint, Transport } from '../forwarding/packet.ts'
import { getLastHop, type TracePath } from '../forwarding/path.ts'
import { toUnknown, untraceableReasons } from '../forwarding/path-outcomes.ts'
import { checkReplyEnd, listReplies } from '../forwarding/replies.ts'
import { getTraits } from '../forwarding/stop-traits.ts'
import type { FlowStop } from '../graph/elements.ts'
import type { FlowEndpoint } from '../graph/endpoints.ts'
import type { SourceSet } from '../graph/source-set.ts'
import type { EvaluationContext } from './context.ts'
import type { PathExpectation, ReplyVerdict, RoundTrip } from './expectation.ts'
import { uniteSources } from './one-way.ts'
import { MAX_TRACE_STEPS, traceSteps } from './trace-steps.ts'

type Trip = RoundTrip<PathExpectation>

export class ReplyTracer {
  private readonly context: EvaluationContext
  private readonly sourceClasses: readonly SourceSet[]

  /** @param sourceClasses the sources to which the graph's replies fare alike */
  constructor(context: EvaluationContext, sourceClasses: readonly SourceSet[]) {
    this.context = context
    this.sourceClasses = sourceClasses
  }

  /** Corrects the graph's verdicts on the replies of a round trip, and adds what it does not show. */
  complete(trip: Trip): readonly ReplyVerdict[] {
    const { replies } = trip
    if (replies.some(({ verdict }) => verdict === 'not-evaluated')) return replies
    const translated = findTranslated(trip)
    const plain = translated
      ? replies.flatMap((reply) => narrow(reply, reply.sources.subtract(translated)))
      : replies
    return [
      ...plain.flatMap((reply) => this.confirm(trip, reply)),
      ...(translated ? this.traceTranslated(trip, translated) : []),
      ...this.checkAccess(trip),
    ]
  }

  /** A rule that cannot be evaluated, or is not reported, may give the request a source that has a route. */
  private confirm(trip: Trip, reply: ReplyVerdict): ReplyVerdict[] {
    const { context } = this
    if (reply.verdict !== 'dropped' || !context.mayAlterRequests) return [reply]
    const arrived = uniteSources(trip.requests, 'delivered')
    const source = reply.sources.intersect(arrived).findFirst(trip.expectation.traced ?? arrived)
    if (source === undefined) return [reply]
    if (!context.hasTime()) return [{ ...reply, verdict: 'not-evaluated' }]
    // Only a node that routes the request on can translate its source.
    const hasKnownRules = ({ hops }: TracePath) =>
      hops.every(({ hostname, outRouterIf }) => outRouterIf === null || context.hasKnownRules(hostname))
    const certain = this.trace(trip, source, reply.replier, hasKnownRules)
    if (certain?.stop.verdict === 'dropped') return [reply]
    // While a gap is being learned, the trace does not cross it yet.
    let hasArrived = false
    const noteArrival = () => {
      hasArrived = true
      return true
    }
    const end = certain ?? this.trace(trip, source, reply.replier, noteArrival)
    if (!end) return hasArrived ? [] : [{ ...reply, isDoubtful: true }]
    if (end.stop.verdict === 'dropped') return [{ ...reply, isDoubtful: true }]
    return [{ ...reply, verdict: 'unknown', end, isDoubtful: !getTraits(end.stop).isCutShort }]
  }

  private traceTranslated(trip: Trip, translated: SourceSet): ReplyVerdict[] {
    const { expectation, replies, targets } = trip
    const { repliers, isOutside } = targets[0]!
    const { answered = expectation.sources, traced = answered } = expectation
    const wanted = translated.intersect(answered).intersect(traced)
    // Nearly all that leaves is translated, so those replies are traced only if the graph stops them.
    const suspects = isOutside
      ? replies.filter(({ verdict }) => verdict !== 'delivered')
      : this.sourceClasses.flatMap((sources) => repliers.map((_, replier) => ({ sources, replier })))
    const verdicts = suspects.flatMap(({ sources: all, replier }): ReplyVerdict | [] => {
      const first = all.findFirst(wanted)
      if (first === undefined) return []
      const found = { sources: all.intersect(wanted), replier, isTranslated: true }
      if (!this.context.hasTime()) return { ...found, verdict: 'not-evaluated', end: { hostname: '' } }
      const end = this.trace(trip, first, replier)
      return end ? { ...found, verdict: end.stop.verdict, end } : []
    })
    // A trace that arrives does not show the gaps that the reply crosses.
    const crossings = replies.filter(
      ({ verdict, gap, end }) => (gap && verdict === 'delivered') || end.stop?.isLinkGap,
    )
    return [...verdicts, ...crossings.flatMap((reply) => narrow(reply, reply.sources.intersect(translated)))]
  }

  /** The replies of a host without an agent are followed from its gateway, which they must reach first. */
  private checkAccess({ targets, requests }: Trip): ReplyVerdict[] {
    const { ip, accessPorts } = targets[0]!
    const end = accessPorts && this.context.graphs.hops.findAccessDrop(ip, accessPorts)
    if (!end) return []
    const sources = uniteSources(requests, 'delivered')
    return narrow({ verdict: end.stop.verdict, end, sources, replier: 0 }, sources)
  }

  private trace(
    { expectation, targets }: Trip,
    source: number,
    position: number,
    isFollowed: (request: TracePath) => boolean = () => true,
  ): FlowStop | undefined {
    const { ip, repliers } = targets[0]!
    const replier = expectation.repliers.endpoints[repliers[position]!]!
    const comesToReplier = ({ hops }: TracePath) =>
      replier.isOutside
        ? hops.some((hop) => hop.hostname === replier.hostname && hop.outRouterIf === replier.ingress)
        : repliers.length === 1 || hops.at(-1)!.hostname === replier.hostname
    return findReplyStop(
      this.context.network,
      expectation.senders.endpoints[source]!,
      { ...replier, ip },
      (request) => comesToReplier(request) && isFollowed(request),
      expectation.request.transport,
    )
  }
}

/** Returns the sources whose requests arrive changed; undefined if there are none. */
function findTranslated({ requests }: Trip): SourceSet | undefined {
  let translated: SourceSet | undefined
  for (const { verdict, end, sources } of requests)
    if (verdict === 'delivered' && end.needsTrace) translated = translated?.addAll(sources) ?? sources.clone()
  return translated
}

const narrow = (reply: ReplyVerdict, sources: SourceSet): ReplyVerdict[] =>
  sources.isEmpty ? [] : [{ ...reply, sources }]

/**
 * Traces a request, and returns where its reply stops: a drop if there is one, and `not-read` at the limit.
 * One that is not delivered has no reply.
 * @param isFollowed selects the paths of the request whose replies are followed
 */
function findReplyStop(
  network: ForwardingView,
  source: FlowEndpoint,
  target: FlowEndpoint,
  isFollowed: (request: TracePath) => boolean,
  transport: Transport | undefined,
): FlowStop | undefined {
  let steps = 0
  const trace = (start: RoutingPoint, packet: Packet): TracePath[] => {
    const all = [...traceSteps(network, start, packet)]
    steps += all.length
    return all.filter((path) => path !== undefined)
  }
  const requests = trace(source, { source: source.ip, destination: target.ip, transport })
  let unknown: FlowStop | undefined
  for (const { from = target.ip, to = source.ip, packet, paths } of listReplies(
    { transport },
    requests,
    source.ip,
  )) {
    if (steps > MAX_TRACE_STEPS || !paths.some(isFollowed)) continue
    const start = findReplyStart(paths[0]!, target)
    for (const traced of trace(start, { ...packet, source: from, destination: to })) {
      const path = checkReplyEnd(traced, paths, target.ip)
      if (path.end.verdict === 'delivered') continue
      const found = { hostname: getLastHop(path).hostname, stop: path.end }
      if (path.end.verdict === 'dropped') return found
      unknown ??= found
    }
  }
  if (steps <= MAX_TRACE_STEPS) return unknown
  const { hostname } = target
  return { hostname, stop: toUnknown(untraceableReasons.create('not-read', { hostname })) }
}

/** A host without an agent is not the last node, so its reply starts where its gateway receives it. */
function findReplyStart({ hops, end }: TracePath, target: FlowEndpoint): RoutingPoint {
  if (target.name !== undefined) return target
  const isBehindNat = end.verdict === 'delivered' && end.interface === ''
  const gateway = isBehindNat ? hops.findLast(({ outRouterIf }) => outRouterIf !== null) : undefined
  if (gateway)
    return { hostname: gateway.hostname, vrf: gateway.outVrf ?? 'default', ingress: gateway.outRouterIf! }
  const { hostname, inVrf } = hops.at(-1)!
  return { hostname, vrf: hostname === target.hostname ? target.vrf : (inVrf ?? 'default') }
}
