/**
 * The one function that evaluates round trips.
 *
 * Example: 10.1.1.0/24 is expected to reach the hosts of 10.1.2.0/24, and spine01 has a blackhole for
 * 10.1.1.0/24. The requests are followed in the graph of 10.1.2.0/24, and arrive. The replies are followed in
 * the graph of 10.1.1.0/24, for all repliers at once. The result is one round trip with all 30 targets, whose
 * reply is dropped on spine01 for all sources in 10.1.1.0/24.
 */

import { runToEnd, type Steps } from '../../base/steps.ts'
import { identifyStop } from '../forwarding/stop-traits.ts'
import type { FlowEnd } from '../graph/elements.ts'
import { getEndpointName } from '../graph/endpoints.ts'
import type { PacketKind } from '../graph/packet-kinds.ts'
import { SourceSet } from '../graph/source-set.ts'
import type { EvaluationContext } from './context.ts'
import type {
  PathExpectation,
  PathVerdict,
  ReplyVerdict,
  RoundTrip,
  SenderList,
  Target,
  TargetAddress,
} from './expectation.ts'
import { type AddressClass, classifyInSteps, evaluatePaths, uniteSources } from './one-way.ts'
import { ReplyTracer } from './reply-trace.ts'

/** The requests to one class of targets. */
interface Requests {
  readonly expectation: PathExpectation
  readonly addresses: AddressClass<Target>
  readonly paths: readonly PathVerdict[]
  /** By target, what has become of its replies. Most have no entry. */
  readonly replies: Map<Target, ReplyVerdict[]>
}

/** The requests that one replier of each target in a class receives. */
interface Arrival {
  readonly requests: Requests
  /** The position in a target's `repliers`. */
  readonly replier: number
  readonly delivered: SourceSet
  /** Those, and the sources whose requests cannot be followed. */
  readonly possible: SourceSet
}

/** A source, as the destination of replies. */
interface ReturnAddress extends TargetAddress {
  readonly index: number
}

/** Returns one result for each class of an expectation's targets, in the order of the expectations. */
export const evaluateRoundTrips = <E extends PathExpectation>(
  context: EvaluationContext,
  expectations: readonly E[],
): RoundTrip<E>[] => runToEnd(evaluateInSteps(context, expectations))

/** Like `evaluateRoundTrips`, with a step for each address that requests or replies are sent to. */
export function* evaluateInSteps<E extends PathExpectation>(
  context: EvaluationContext,
  expectations: readonly E[],
): Steps<RoundTrip<E>[]> {
  const all: Requests[] = []
  for (const expectation of expectations) {
    const { senders, sources, targets, request: kind } = expectation
    const transmission = { senders, sources, kind }
    for (const addresses of yield* classifyInSteps(context, transmission, targets)) {
      const paths = evaluatePaths(context, transmission, addresses)
      all.push({ expectation, addresses, paths, replies: new Map() })
    }
  }
  const tracers = new Map<Requests, ReplyTracer>()
  for (const batch of groupByReplies(all)) {
    const tracer = new ReplyTracer(context, yield* new ReplyFollower(context, batch).follow())
    for (const requests of batch) if (!requests.expectation.isCompared) tracers.set(requests, tracer)
  }
  return all.flatMap((requests) => conclude(requests, tracers.get(requests)) as RoundTrip<E>[])
}

/** The replies of all targets to one source are followed together, if they are the same kind of packet. */
function groupByReplies(all: readonly Requests[]): Requests[][] {
  let batches = [all.filter(({ expectation }) => expectation.reply)]
  for (const field of ['senders', 'repliers', 'reply', 'isCompared'] as const)
    batches = batches.flatMap((batch) => [
      ...Map.groupBy(batch, ({ expectation }) => expectation[field]).values(),
    ])
  return batches
}

/** Follows the replies of one batch in the graphs, and adds those that stop to their requests. */
class ReplyFollower {
  private readonly context: EvaluationContext
  private readonly batch: readonly Requests[]
  private readonly senders: SenderList
  private readonly repliers: SenderList
  private readonly kind: PacketKind
  private readonly isCompared: boolean
  /** By position among the repliers. */
  private readonly arrivals = new Map<number, (readonly [Arrival, Target])[]>()
  /** The repliers that any request may reach. */
  private readonly reached: SourceSet
  /** The sources of those requests. */
  private readonly waiting: SourceSet
  /** The repliers that each set of sources expects a reply from, by the key of that set. */
  private readonly asked = new Map<string, { readonly sources: SourceSet; readonly repliers: SourceSet }>()

  constructor(context: EvaluationContext, batch: readonly Requests[]) {
    const { senders, repliers, reply, isCompared = false } = batch[0]!.expectation
    this.context = context
    this.batch = batch
    this.senders = senders
    this.repliers = repliers
    this.kind = reply!
    this.isCompared = isCompared
    this.reached = new SourceSet()
    this.waiting = new SourceSet()
    for (const requests of batch) this.addArrivals(requests)
  }

  /** Returns the sources to which the replies fare alike. */
  *follow(): Steps<SourceSet[]> {
    const classes: SourceSet[] = []
    for (const [repliers, addresses] of this.groupByRepliers()) {
      const transmission = { senders: this.repliers, sources: repliers, kind: this.kind }
      for (const alike of yield* classifyInSteps(this.context, transmission, addresses)) {
        const sources = alike.members.reduce((set, { index }) => set.add(index), new SourceSet())
        classes.push(sources)
        if (!alike.outcome) {
          this.giveUp()
          return classes
        }
        const paths = evaluatePaths(this.context, transmission, alike, this.reached)
        for (const path of this.selectListed(paths)) this.addReply(path, sources)
      }
    }
    return classes
  }

  /** Nearly all replies arrive, so those are left out. */
  private selectListed(paths: readonly PathVerdict[]): PathVerdict[] {
    if (!this.isCompared) return paths.filter(({ verdict, gap }) => verdict !== 'delivered' || gap)
    const troubled = uniteSources(paths, 'dropped', 'unknown')
    return paths.map((path) => ({ ...path, sources: path.sources.intersect(troubled) }))
  }

  private addArrivals(requests: Requests): void {
    const { expectation, addresses, paths } = requests
    const { answered = expectation.sources } = expectation
    const { repliers, isOutside } = addresses.members[0]!
    for (const [replier, position] of repliers.entries()) {
      // Of several exits or owners, the one that a request comes to has its reply.
      const isChosen = !this.isCompared && (repliers.length > 1 || isOutside === true)
      const own = isChosen ? paths.filter(({ end }) => this.isAtReplier(end, position)) : paths
      const delivered = uniteSources(own, 'delivered').restrictTo(answered)
      const possible = isChosen ? delivered : uniteSources(own, 'delivered', 'unknown')
      const arrival = { requests, replier, delivered, possible: possible.restrictTo(answered) }
      // Only the exits depend on the paths, so that a fault leaves most kept results as they are.
      const asked = this.findAsked(isOutside ? delivered : answered)
      this.waiting.addAll(arrival.possible)
      const isReached = !arrival.possible.isEmpty
      for (const target of addresses.members) {
        const index = target.repliers[replier]!
        asked.add(index)
        if (!isReached) continue
        this.reached.add(index)
        if (!this.arrivals.has(index)) this.arrivals.set(index, [])
        this.arrivals.get(index)!.push([arrival, target])
      }
    }
  }

  private isAtReplier({ hostname, stop }: FlowEnd, position: number): boolean {
    const replier = this.repliers.endpoints[position]!
    if (!replier.isOutside) return hostname === replier.hostname
    return stop?.exit?.hostname === replier.hostname && stop.exit.interface === replier.ingress
  }

  private findAsked(sources: SourceSet): SourceSet {
    const { key } = sources
    if (!this.asked.has(key)) this.asked.set(key, { sources, repliers: new SourceSet() })
    return this.asked.get(key)!.repliers
  }

  /** Groups the sources that wait for a reply by the repliers that they have asked. */
  private groupByRepliers(): Map<SourceSet, ReturnAddress[]> {
    const bySource = new Map<number, SourceSet>()
    for (const { sources, repliers } of this.asked.values()) {
      const unions = new Map<SourceSet | undefined, SourceSet>([[undefined, repliers]])
      for (const index of sources.restrictTo(this.waiting).list()) {
        const known = bySource.get(index)
        if (!unions.has(known)) unions.set(known, known!.clone().addAll(repliers))
        bySource.set(index, unions.get(known)!)
      }
    }
    const addresses = this.waiting.list().map((index): ReturnAddress => {
      const sender = this.senders.endpoints[index]!
      return { index, ip: sender.ip, owners: [getEndpointName(sender)], isOutside: sender.isOutside }
    })
    return Map.groupBy(addresses, ({ index }) => bySource.get(index)!)
  }

  /** @param path has the repliers as its sources */
  private addReply(path: PathVerdict, addressed: SourceSet): void {
    const verdicts = new Map<Arrival, ReplyVerdict | undefined>()
    for (const index of path.sources.list())
      for (const [arrival, target] of this.arrivals.get(index)!) {
        if (!verdicts.has(arrival)) verdicts.set(arrival, this.toVerdict(path, arrival, addressed))
        const verdict = verdicts.get(arrival)
        if (verdict) addVerdict(arrival.requests, target, verdict)
      }
  }

  private toVerdict(path: PathVerdict, arrival: Arrival, addressed: SourceSet): ReplyVerdict | undefined {
    // Where a request cannot be followed, only a drop of its reply says more.
    const asking = path.verdict === 'dropped' || this.isCompared ? arrival.possible : arrival.delivered
    if (addressed.findFirst(asking) === undefined) return undefined
    const sources = addressed.intersect(asking)
    if (path.end.needsRequest) sources.removeAll(this.findTracked(arrival.requests, path.end.hostname))
    return sources.isEmpty ? undefined : { ...path, sources, replier: arrival.replier }
  }

  /** Returns the sources whose requests the connection tracking of a node may see. */
  private findTracked({ expectation, addresses }: Requests, hostname: string): SourceSet {
    const { list } = this.senders
    const tracked =
      this.context.graphs
        .findSolver(list)
        .findSeenBy(hostname, addresses.graph, expectation.request)
        ?.clone() ?? new SourceSet()
    // A request that the model loses sight of may come back anywhere.
    for (const [end, sources] of addresses.outcome!.ends)
      if (end.stop || end.hostname === hostname) tracked.addAll(sources)
    return tracked.addAll(list.listOwn(hostname))
  }

  private giveUp(): void {
    for (const requests of this.batch) {
      const verdict = { ...NOT_EVALUATED, sources: requests.expectation.sources }
      for (const target of requests.addresses.members) addVerdict(requests, target, verdict)
    }
  }
}

const NOT_EVALUATED = { verdict: 'not-evaluated', end: { hostname: '' }, replier: 0 } as const

function addVerdict({ replies }: Requests, target: Target, verdict: ReplyVerdict): void {
  if (!replies.has(target)) replies.set(target, [])
  replies.get(target)!.push(verdict)
}

/** Divides a class of targets by what becomes of their replies. */
function conclude(requests: Requests, tracer: ReplyTracer | undefined): RoundTrip<PathExpectation>[] {
  const { expectation, addresses, paths } = requests
  const hostRouted = addresses.outcome?.hostRouted
  const numbers = new Map<ReplyVerdict, number>()
  const toNumber = (verdict: ReplyVerdict) =>
    numbers.get(verdict) ?? numbers.set(verdict, numbers.size).size - 1
  const toKey = (target: Target) => {
    // The way of a host without an agent to its gateway is its own.
    if (target.accessPorts) return target
    return requests.replies.get(target)?.map(toNumber).join()
  }
  return [...Map.groupBy(addresses.members, toKey).values()].map((targets) => {
    const found = mergeVerdicts(requests.replies.get(targets[0]!) ?? [])
    const trip = { expectation, targets, requests: paths, replies: found, hostRouted }
    return tracer ? { ...trip, replies: tracer.complete(trip) } : trip
  })
}

/** The replies to several sources often stop in the same way. */
function mergeVerdicts(verdicts: readonly ReplyVerdict[]): readonly ReplyVerdict[] {
  if (verdicts.length < 2) return verdicts
  const identify = ({ verdict, replier, end, gap }: ReplyVerdict) =>
    `${verdict} ${replier} ${end.hostname} ${end.mark} ${end.needsRequest} ${end.stop && identifyStop(end.stop)} ${gap && identifyStop(gap.stop)}`
  return [...Map.groupBy(verdicts, identify).values()].map(([first, ...others]) => ({
    ...first!,
    sources: others.reduce((all, { sources }) => all.addAll(sources), first!.sources.clone()),
  }))
}
