import type { Loss } from '../../network/expectations/baseline.ts'
import type { PathStop, TracePath } from '../../network/forwarding/path.ts'
import { isFilterDrop } from '../../network/forwarding/path-outcomes.ts'
import type { FlowEnd, FlowStop } from '../../network/graph/elements.ts'
import type { FlowEndpoint, HostEndpoint } from '../../network/graph/endpoints.ts'
import type { FlowOutcome, FlowSolver } from '../../network/graph/flow-solver.ts'
import { findReplyStop } from '../../network/graph/round-trip.ts'
import type { SourceSet } from '../../network/graph/source-set.ts'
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

/** A pair works only if its reply passes too. Otherwise it is not learned, and fails if it was. */
export function checkReplies(context: PairContext, trips: RoundTrips): void {
  const { requests, replies, targets } = trips
  const checker = new ReplyChecker(context, trips)
  for (const [source, { hostname, ip }] of requests.sources.entries()) {
    const own = replies.findSource(hostname, ip)
    if (own === undefined || !targets[own] || !context.hasTime()) continue
    for (const [end, repliers] of replies.solveReplies(ip, trips.listRepliers(source)).ends)
      if (end.stop?.verdict === 'dropped')
        for (const target of repliers.subtract(replies.listOwn(hostname)).list())
          checker.addDrop(source, target, end, targets[own])
  }
  for (const target of targets.keys()) if (targets[target]) checker.conclude(target)
}

class ReplyChecker {
  private readonly context: PairContext
  private readonly trips: RoundTrips
  private readonly hasNat: boolean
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

  /** @param opposite the requests to the source */
  addDrop(source: number, target: number, end: FlowEnd, opposite: SolvedTarget): void {
    const { requests, replies, targets } = this.trips
    if (!targets[target] || !this.listDelivered(target).has(source)) return
    if (end.needsRequest && this.hasSeen(end.hostname, source, target)) return
    this.unanswered[target] = (this.unanswered[target] ?? requests.createSet()).add(source)
    const { hostname, ip } = replies.sources[target]!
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
      if (!context.baseline.includesReplies)
        context.mislearned?.push([memory.key, memory.names.toNames(learned)])
      else if (learned.isEmpty || this.isCertain(end, requests.sources[learned.findFirst()!]!, destination))
        judgeFlow(
          context,
          { end, destination, sources: requests.sources, members: sources, isReply: true },
          requests.createSet(),
          memory,
        )
    }
    const [unanswered, observed] = [this.unanswered[target], context.observations?.get(memory.key)]
    if (!unanswered || !observed) return
    const working = memory.names.toNames(memory.names.toSources(observed.working).subtract(unanswered))
    context.observations!.set(memory.key, { ...observed, working })
  }

  /** The reply to a translated request is traced, for one source of each subnet. */
  private traceTranslated(target: number): void {
    const { context } = this
    const { requests, replies, targets } = this.trips
    const { outcome, memory } = targets[target]!
    for (const [end, all] of this.hasNat ? outcome.ends : []) {
      if (!end.isTranslated) continue
      const wanted = context.observations ? all : all.intersect(memory.remembered)
      const toSubnet = (i: number) => (requests.sources[i] as Partial<HostEndpoint>).subnetText ?? i
      for (const sources of Map.groupBy(wanted.list(), toSubnet).values()) {
        const stop = context.hasTime()
          ? findReplyStop(context.network, requests.sources[sources[0]!]!, replies.sources[target]!)
          : undefined
        if (stop?.stop.verdict !== 'dropped') continue
        for (const source of sources) {
          this.unanswered[target] = (this.unanswered[target] ?? requests.createSet()).add(source)
          this.addUnreported(target, stop).add(source)
        }
      }
    }
  }

  /** A rule that cannot be evaluated, or is not reported, may give the request a source that has a route. */
  private isCertain({ stop }: FlowStop, source: FlowEndpoint, target: FlowEndpoint): boolean {
    const { snapshot, network, hasTime } = this.context
    if (isFilterDrop(stop) && !this.hasNat) return true
    // Only a node that routes the request on can translate its source.
    const hasKnownRules = ({ hops }: TracePath) =>
      hops.every(({ hostname, outRouterIf }) => outRouterIf === null || snapshot.rows(rulesetTable, hostname))
    return hasTime() && findReplyStop(network, source, target, hasKnownRules)?.stop.verdict === 'dropped'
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
      if (!end.stop && !end.isTranslated && end.hostname === hostname) delivered.addAll(sources)
    this.delivered[target] = delivered.subtract(requests.listOwn(hostname))
    return this.delivered[target]
  }

  /** True if a request may pass a node's connection tracking. */
  private hasSeen(hostname: string, source: number, target: number): boolean {
    const { requests, replies, targets } = this.trips
    const { outcome } = targets[target]!
    if (!crossedNodes.has(outcome)) {
      const graph = this.context.graphs.getGraph(replies.sources[target]!.ip)
      const byHost = new Map<string, SourceSet>()
      for (const [{ node }, { arrived }] of requests.explore(graph).flow.crossings)
        byHost.set(node.hostname, byHost.get(node.hostname)?.addAll(arrived) ?? arrived)
      crossedNodes.set(outcome, byHost)
    }
    const isEnd = [requests.sources[source]!, replies.sources[target]!].some(
      (end) => end.hostname === hostname,
    )
    // A request that the model loses sight of may come back anywhere.
    const isUnfollowed = outcome.ends.entries().some(([{ stop }, sources]) => stop && sources.has(source))
    return isEnd || isUnfollowed || crossedNodes.get(outcome)!.get(hostname)?.has(source) === true
  }
}

/** The sources whose requests cross each node with rules. */
const crossedNodes = new WeakMap<FlowOutcome, ReadonlyMap<string, SourceSet>>()
