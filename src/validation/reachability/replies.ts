import type { Loss } from '../../network/expectations/baseline.ts'
import type { PathStop, TracePath } from '../../network/forwarding/path.ts'
import { isFilterDrop } from '../../network/forwarding/stop-traits.ts'
import type { FlowEnd, FlowStop } from '../../network/graph/elements.ts'
import type { FlowEndpoint, HostEndpoint } from '../../network/graph/endpoints.ts'
import type { FlowOutcome, FlowSolver } from '../../network/graph/flow-solver.ts'
import { findReplyStop, mayTrackRequest } from '../../network/graph/round-trip.ts'
import { SourceSet } from '../../network/graph/source-set.ts'
import { rulesetTable } from '../../tables/l3/ruleset.ts'
import type { PairMemory } from './culprits.ts'
import { judgeFlow, type PairContext } from './pair-context.ts'

/** The requests to one address of one node. */
export interface SolvedTarget {
  readonly outcome: FlowOutcome
  readonly memory: PairMemory
  /** The sources whose requests to it are reported as a failure. */
  readonly reported: SourceSet | undefined
}

export interface RoundTrips {
  readonly requests: FlowSolver
  /** Its sources are the targets. */
  readonly replies: FlowSolver
  /** Undefined for one that has not been solved. */
  readonly targets: readonly (SolvedTarget | undefined)[]
  /** Returns the targets that a source sends to; undefined for all. */
  listRepliers(source: number): SourceSet | undefined
  /** True for the drops that another test reports. */
  isCovered?(stop: PathStop): boolean
}

/** The sources whose replies from one target stop in one way. */
interface Unanswered {
  readonly end: FlowStop
  readonly sources: SourceSet
}

const isCutShort = ({ stop }: FlowStop) => stop.reason.code === 'not-read'

/** A pair works only if its reply passes too. Otherwise it is not learned, and fails if it was. */
export function checkReplies(context: PairContext, trips: RoundTrips): void {
  const { requests, replies, targets } = trips
  const checker = new ReplyChecker(context, trips)
  for (const [source, { hostname, ip }] of requests.sources.entries()) {
    const own = replies.findSource(hostname, ip)
    if (own === undefined || !targets[own] || !context.hasTime()) continue
    const { subnetEnds, ownEnds } = replies.solveReplies(ip, trips.listRepliers(source))
    for (const [end, repliers] of [...checker.listDrops(subnetEnds), ...checker.listDrops(ownEnds)])
      for (const target of repliers.subtract(replies.listOwn(hostname)).list())
        checker.addDrop(source, target, end, targets[own])
  }
  for (const target of targets.keys()) if (targets[target]) checker.conclude(target)
}

class ReplyChecker {
  private readonly context: PairContext
  private readonly trips: RoundTrips
  private readonly hasNat: boolean
  private readonly drops = new WeakMap<object, readonly (readonly [FlowEnd, SourceSet])[]>()
  /** The targets that any request reaches. */
  private reached: SourceSet | undefined
  /** By source. */
  private readonly classes: (string | undefined)[] = []
  /** By target. */
  private readonly delivered: (SourceSet | undefined)[] = []
  private readonly unanswered: (SourceSet | undefined)[] = []
  private readonly unreported: (Map<string, Unanswered> | undefined)[] = []

  constructor(context: PairContext, trips: RoundTrips) {
    this.context = context
    this.trips = trips
    const { facts } = context.graphs.nodes
    this.hasNat = context.graphs.hasFilters && facts.values().some(({ ruleset }) => ruleset?.hasNat)
  }

  /** Lists the drops of the replies from the targets that any request reaches. */
  listDrops(ends: FlowOutcome['subnetEnds']): readonly (readonly [FlowEnd, SourceSet])[] {
    if (!ends?.keys().some(({ stop }) => stop?.verdict === 'dropped')) return []
    const { replies, targets } = this.trips
    this.reached ??= SourceSet.of(replies.sources, (_, i) => !!targets[i] && !this.listDelivered(i).isEmpty)
    if (!this.drops.has(ends))
      this.drops.set(
        ends,
        [...ends].filter(
          ([{ stop }, repliers]) =>
            stop?.verdict === 'dropped' && repliers.findFirst(this.reached) !== undefined,
        ),
      )
    return this.drops.get(ends)!
  }

  /** @param opposite the requests to the source */
  addDrop(source: number, target: number, end: FlowEnd, opposite: SolvedTarget): void {
    const { requests, replies, targets } = this.trips
    if (!targets[target] || !this.listDelivered(target).has(source)) return
    const { hostname, ip } = replies.sources[target]!
    const graph = end.needsRequest && this.context.graphs.getGraph(ip)
    if (graph && mayTrackRequest(requests, graph, targets[target].outcome, end.hostname, source)) return
    this.unanswered[target] = (this.unanswered[target] ?? requests.createSet()).add(source)
    const asSource = requests === replies ? target : requests.findSource(hostname, ip)
    // One fault is one finding.
    if (asSource !== undefined && opposite.reported?.has(asSource)) {
      const toLoss = ({ key, names }: PairMemory, index: number): Loss => [key, names.listNames([index])]
      this.context.onMirroredLoss?.(toLoss(opposite.memory, asSource), toLoss(targets[target].memory, source))
      return
    }
    if (this.trips.isCovered?.(end.stop!)) return
    this.addUnreported(target, { hostname: end.hostname, stop: end.stop! }).add(source)
  }

  conclude(target: number): void {
    const { context } = this
    const { requests, replies, targets } = this.trips
    const [{ memory }, destination] = [targets[target]!, replies.sources[target]!]
    this.traceTranslated(target)
    for (const { end, sources } of this.unreported[target]?.values() ?? []) {
      const learned = sources.intersect(memory.remembered)
      if (!context.baseline.includesReplies && !isCutShort(end)) {
        context.mislearned?.push([memory.key, memory.names.toNames(learned)])
        continue
      }
      const first = learned.findFirst()
      const confirmed = first === undefined ? end : this.confirm(end, requests.sources[first]!, destination)
      const flow = { destination, sources: requests.sources, members: sources, isReply: true } as const
      if (confirmed) judgeFlow(context, { ...flow, end: confirmed }, requests.createSet(), memory)
    }
    const [unanswered, observed] = [this.unanswered[target], context.observations?.get(memory.key)]
    if (!unanswered || !observed) return
    const working = memory.names.toNames(memory.names.toSources(observed.working).subtract(unanswered))
    context.observations!.set(memory.key, { ...observed, working })
  }

  /** The reply to a translated or marked request is traced, for one source of each class. */
  private traceTranslated(target: number): void {
    const { context } = this
    const { requests, replies, targets } = this.trips
    const { outcome, memory } = targets[target]!
    for (const [end, all] of outcome.ownEnds) {
      if (!end.needsTrace) continue
      const wanted = context.observations ? all : all.intersect(memory.remembered)
      for (const sources of Map.groupBy(wanted.list(), (i) => this.classify(i)).values()) {
        const stop = context.hasTime()
          ? findReplyStop(context.network, requests.sources[sources[0]!]!, replies.sources[target]!)
          : undefined
        if (!stop || (stop.stop.verdict !== 'dropped' && !isCutShort(stop))) continue
        for (const source of sources) {
          this.unanswered[target] = (this.unanswered[target] ?? requests.createSet()).add(source)
          this.addUnreported(target, stop).add(source)
        }
      }
    }
  }

  /** Returns one text for the hosts of a subnet to which the same plain replies stop in the same places. */
  private classify(source: number): string {
    const { requests, replies, listRepliers } = this.trips
    const { ip, subnetText } = requests.sources[source] as FlowEndpoint & Partial<HostEndpoint>
    if (subnetText === undefined) return String(source)
    this.classes[source] ??= `${subnetText} ${[
      ...replies.solveReplies(ip, listRepliers(source)).ends,
    ].flatMap(([{ hostname, stop }, { size }]) => (stop ? `${hostname} ${stop.reason.code} ${size}` : []))}`
    return this.classes[source]
  }

  /** A rule that cannot be evaluated, or is not reported, may give the request a source that has a route. */
  private confirm(end: FlowStop, source: FlowEndpoint, target: FlowEndpoint): FlowStop | undefined {
    const { snapshot, network, hasTime } = this.context
    if (isCutShort(end) || (isFilterDrop(end.stop) && !this.hasNat)) return end
    // Only a node that routes the request on can translate its source.
    const hasKnownRules = ({ hops }: TracePath) =>
      hops.every(({ hostname, outRouterIf }) => outRouterIf === null || snapshot.rows(rulesetTable, hostname))
    const traced = hasTime() ? findReplyStop(network, source, target, hasKnownRules) : undefined
    if (traced && isCutShort(traced)) return traced
    return traced?.stop.verdict === 'dropped' ? end : undefined
  }

  private addUnreported(target: number, end: FlowStop): SourceSet {
    const byReason = this.unreported[target] ?? new Map<string, Unanswered>()
    const { sentence } = end.stop.reason
    this.unreported[target] = byReason
    if (!byReason.has(sentence)) byReason.set(sentence, { end, sources: this.trips.requests.createSet() })
    return byReason.get(sentence)!.sources
  }

  /** Returns the sources on other nodes whose requests arrive at a target as they were sent. */
  private listDelivered(target: number): SourceSet {
    const known = this.delivered[target]
    if (known) return known
    const { requests, replies, targets } = this.trips
    const [{ hostname }, delivered] = [replies.sources[target]!, requests.createSet()]
    for (const [end, sources] of targets[target]!.outcome.ends)
      if (!end.stop && !end.needsTrace && end.hostname === hostname) delivered.addAll(sources)
    this.delivered[target] = delivered.subtract(requests.listOwn(hostname))
    return this.delivered[target]
  }
}
