/**
 * Evaluates the pairs that the design of a network implies. Besides those in the baseline, these fail:
 * - the peers of a target, unless a filter keeps hosts apart;
 * - a host of the same VRF whose routes offer a path that a port, a VLAN or a neighbor entry then breaks;
 * - a router that has a host route for a loopback, and whose packet is dropped regardless.
 */

import type { ReplyVerdict } from '../../network/evaluate/expectation.ts'
import type { DestinationKey } from '../../network/expectations/baseline-keys.ts'
import { isHandedOver } from '../../network/forwarding/gaps.ts'
import { getTraits, isFilterDrop } from '../../network/forwarding/stop-traits.ts'
import type { FlowEnd, FlowStop } from '../../network/graph/elements.ts'
import { SourceSet } from '../../network/graph/source-set.ts'
import type { NetworkState } from '../../network/state/network-state.ts'
import { isRecent } from '../../protocol/core/recency.ts'
import { routeTable } from '../../tables/l3/route.ts'
import type { PairMemory } from './failed-pairs.ts'
import type { PairContext } from './pair-context.ts'
import { reportPairs } from './pair-context.ts'
import type { PairEnd, PairGroup, PairTarget, PairTrip } from './pair-groups.ts'
import { isGap, isMissingRoute, isNullRouted } from './stop-diagnosis.ts'

/** While BGP withdraws an address, two routers can briefly point at each other. */
export const CONVERGENCE_TIME_MS = 3000

/** What the requests of one round trip have shown. */
interface RequestSummary {
  /** The sources of which a path arrives. */
  readonly delivered: SourceSet
  readonly stopped: SourceSet
}

/** Evaluates the round trips within one group: all requests first, and then the replies. */
export class RequiredPairEvaluator {
  private readonly context: PairContext
  private readonly group: PairGroup
  private readonly isConverging: (hostname: string, ip: string) => boolean
  /**
   * True if the packets of tunnels have expectations of their own, so that a ping need not stand for them.
   */
  private readonly followsTunnels: boolean
  private readonly summaries = new Map<PairTrip, RequestSummary>()
  /** By the address of a target, the sources whose requests to it are reported. */
  private readonly reported = new Map<string, SourceSet>()
  /** By the address of a router, the sources whose pings to it leave for a router without an agent. */
  private readonly handedOver = new Map<string, SourceSet>()
  /** The key in the baseline of each target's address. */
  private keys: ReadonlyMap<string, DestinationKey> | undefined

  constructor(context: PairContext, group: PairGroup, followsTunnels: boolean) {
    this.context = context
    this.group = group
    this.isConverging = createConvergenceTest(context.snapshot)
    this.followsTunnels = followsTunnels
  }

  evaluateRequests(trip: PairTrip): void {
    const { why, sources: followed } = trip.expectation.requirement!
    const { ip } = trip.targets[0]!
    const delivered = new SourceSet()
    const stopped = new SourceSet()
    const reported = this.reported.get(ip)?.clone() ?? new SourceSet()
    for (const path of trip.requests) {
      const end = path.gap ?? path.end
      const { hostname, stop } = end
      const sources = path.sources.restrictTo(followed)
      if (!stop) {
        delivered.addAll(sources)
        continue
      }
      stopped.addAll(sources)
      let members = sources
      if (isHandedOver(stop) && why !== 'hosts') {
        const pings = this.handedOver.get(ip) ?? new SourceSet()
        // A tunnel may cross the gap that the pings between its VTEPs cross.
        if (why === 'tunnel') members = sources.subtract(pings)
        else this.handedOver.set(ip, pings.addAll(sources))
      }
      const failure = { end: { hostname, stop }, members, required: this.selectRequired(trip, end) }
      reported.addAll(reportPairs(this.context, trip, { ...failure, memory: recall(trip) }))
    }
    if (!stopped.isEmpty) for (const target of trip.targets) this.reported.set(target.ip, reported)
    this.summaries.set(trip, { delivered, stopped })
  }

  /** Reports the replies that stop, counts the pairs, and tells the learner which of them work. */
  conclude(trip: PairTrip): void {
    const { context, group } = this
    const { why, peers, strays, memory } = trip.expectation.requirement!
    if (!memory) return
    const { delivered, stopped } = this.summaries.get(trip)!
    const unanswered = this.evaluateReplies(trip, delivered)
    const arriving = delivered.subtract(stopped)
    if (strays) arriving.removeAll(strays)
    const checked = (why === 'routers' ? delivered : arriving).clone().addAll(peers).addAll(memory.remembered)
    const alsoChecked = why === 'routers' ? trip.hostRouted : this.reported.get(trip.targets[0]!.ip)
    if (alsoChecked) checked.addAll(alsoChecked)
    group.countPairs(context.tally, trip.targets, checked)
    if (!context.observations) return
    arriving.removeAll(unanswered)
    for (const target of trip.targets)
      context.observe(target, memory.names.toNames(this.addOwnSources(trip, target, arriving)))
  }

  /** With its own sources, a target has the same set in the baseline as the others. */
  private addOwnSources({ expectation }: PairTrip, target: PairTarget, working: SourceSet): SourceSet {
    const { sources, strays } = expectation.requirement!
    const own = this.group.listOwnIndexes(target)
    const all = working.without(own).clone()
    // A server that gives up an anycast address need not reach it.
    if (target.repliers.length > 1) return all
    for (const i of own) if (sources.has(i) && !strays?.has(i)) all.add(i)
    return all
  }

  /** Returns the sources for which an end is a failure, even if their pair has never worked. */
  private selectRequired({ expectation, targets, hostRouted }: PairTrip, end: FlowEnd): SourceSet {
    const { why, sources, peers, strays } = expectation.requirement!
    const stop = end.stop!
    const none = new SourceSet()
    if (why === 'tunnel') return peers
    if (why === 'hosts') {
      // A firewall or a null route may also keep the hosts of one subnet apart.
      if (isFilterDrop(stop) || isNullRouted(stop, targets[0]!.ip)) return none
      const isMalfunction = stop.verdict === 'dropped' && !getTraits(stop).mayIsolate
      return isMalfunction ? sources.subtract(strays!).addAll(peers) : peers
    }
    const { ip, isLearned } = targets[0]!
    const certain = this.followsTunnels ? none : peers
    const isWithdrawal = end.loop?.some((hostname) => this.isConverging(hostname, ip))
    // Only the main loopback of a node is followed across a gap, as a target and as a source.
    const isBeyondGap = isHandedOver(stop) && !isLearned
    // Servers may all answer for one subnet.
    const isShared = stop.reason.code === 'taken-locally'
    const mayBeIntended =
      isMissingRoute(stop) || isFilterDrop(stop) || isWithdrawal || isBeyondGap || isShared
    if (mayBeIntended || !hostRouted) return certain
    const followed = isHandedOver(stop) ? this.group.select('all', () => true) : hostRouted
    return hostRouted.intersect(followed).addAll(certain)
  }

  /** A pair works only if its reply passes too. Returns the sources whose replies do not. */
  private evaluateReplies(trip: PairTrip, delivered: SourceSet): SourceSet {
    const { context } = this
    const memory = recall(trip)!
    const unanswered = new SourceSet()
    for (const reply of trip.replies) {
      const { verdict, gap, isDoubtful, isTranslated } = reply
      const end = reply.end as FlowStop
      if (verdict === 'delivered' || gap) continue
      const { isCutShort } = getTraits(end.stop)
      // The request in the opposite direction reports a path that cannot be followed.
      if (verdict === 'unknown' && !isDoubtful && !isCutShort) continue
      const sources = reply.sources.intersect(delivered)
      unanswered.addAll(sources)
      // `Expected Routes` watches the routes to loopbacks.
      const isReportedAsRoute =
        trip.expectation.requirement!.why === 'routers' && isGap(end.stop, context.snapshot)
      const parts = isTranslated
        ? [[trip.targets, sources] as const]
        : this.removeMirrored(trip, reply, sources)
      for (const [targets, members] of isReportedAsRoute && !isTranslated ? [] : parts) {
        if (!context.baseline.includesReplies && !isCutShort) {
          const learned = memory.names.toNames(members.intersect(memory.remembered))
          for (const { key } of targets) context.mislearned?.push([key, learned])
        } else if (!isDoubtful) {
          const failure = { end, members, required: new SourceSet(), isReply: true } as const
          const repliers = targets.map((target) => ({ ...target, end: this.findReplier(target, reply) }))
          reportPairs(context, { ...trip, targets: repliers }, { ...failure, memory })
        }
      }
    }
    return unanswered
  }

  /**
   * One fault is one finding. If the replies from 10.1.2.7 to 10.1.1.7 are dropped, so are usually its own
   * requests to that address, which are already reported.
   * @returns the pairs for which that is not so
   */
  private removeMirrored(
    trip: PairTrip,
    reply: ReplyVerdict,
    sources: SourceSet,
  ): (readonly [targets: readonly PairTarget[], sources: SourceSet])[] {
    const { list, endpoints } = this.group
    const byReported = Map.groupBy(sources.list(), (i) => this.reported.get(endpoints[i]!.ip))
    return [...byReported].flatMap(([reported, indexes]) => {
      const targets = trip.targets.filter((target) => {
        const { hostname, ip } = this.findReplier(target, reply)
        const asSource = reported && list.findSource(hostname, ip)
        if (asSource === undefined || !reported!.has(asSource)) return true
        if (this.context.onMirroredLoss) for (const i of indexes) this.noteMirrored(trip, target, i, asSource)
        return false
      })
      return targets.length > 0 ? [[targets, SourceSet.from(indexes)]] : []
    })
  }

  private noteMirrored(trip: PairTrip, target: PairTarget, source: number, asSource: number): void {
    const { names } = recall(trip)!
    this.keys ??= new Map(this.group.targets.map(({ ip, key }) => [ip, key]))
    const opposite = this.keys.get(this.group.endpoints[source]!.ip)!
    this.context.onMirroredLoss!(
      [opposite, names.listNames([asSource])],
      [target.key, names.listNames([source])],
    )
  }

  /** Of the owners of an anycast address, each answers for itself. */
  private findReplier(target: PairTarget, { replier }: ReplyVerdict): PairEnd {
    if (target.repliers.length === 1) return target.end
    return { ...target.end, ...this.group.repliers.endpoints[target.repliers[replier]!] }
  }
}

function recall({ expectation, targets }: PairTrip): PairMemory | undefined {
  const { memory } = expectation.requirement!
  return memory && { ...memory, key: targets[0]!.key }
}

/** Returns a test of whether a node's host route for an address has only just changed. */
function createConvergenceTest(snapshot: NetworkState): (hostname: string, ip: string) => boolean {
  const recent = new Map<string, ReadonlySet<string | undefined>>()
  return (hostname, ip) => {
    if (!recent.has(hostname)) {
      const routes = snapshot.rows(routeTable, hostname) ?? []
      const changed = routes.filter(({ agentTime }) => isRecent(agentTime, snapshot.at, CONVERGENCE_TIME_MS))
      recent.set(hostname, new Set(changed.map(({ row }) => String(row.prefix).split('/')[0])))
    }
    return recent.get(hostname)!.has(ip)
  }
}
