/**
 * Evaluates the pairs that nothing requires: those with a host without an agent, the outside or a gap, and
 * those of a host and a loopback. Each counts once its round trip has worked.
 */

import { isLinkLocal, isPrivate } from '../../base/text/net/ip.ts'
import { formatPort } from '../../network/cabling/ports.ts'
import type { EndedSources } from '../../network/evaluate/gap-crossing.ts'
import { findUnreadRouter, findUnreadRules } from '../../network/evaluate/trace-steps.ts'
import { NO_SOURCES } from '../../network/expectations/baseline.ts'
import { findExitRoute, isHandedOver, isTransit, MAX_REENTRIES } from '../../network/forwarding/gaps.ts'
import type { NetworkExit, PathStop } from '../../network/forwarding/path.ts'
import { toDrop } from '../../network/forwarding/path-outcomes.ts'
import type { FlowEnd, FlowStop } from '../../network/graph/elements.ts'
import { SourceSet } from '../../network/graph/source-set.ts'
import { AT_DESTINATION } from '../../network/graph/subnet-flow.ts'
import { addressTable } from '../../tables/l3/address.ts'
import type { PairMemory } from './failed-pairs.ts'
import { isIdleStop } from './idle-hosts.ts'
import type { PairContext } from './pair-context.ts'
import { reportPairs } from './pair-context.ts'
import type { PairEnd, PairGroup, PairTarget, PairTrip } from './pair-groups.ts'

/** Evaluates one round trip. Its requests come first, then its replies, and then `conclude`. */
export class LearnedPairEvaluator {
  private readonly context: PairContext
  private readonly trip: PairTrip
  private readonly from: PairGroup
  /** It stands for all targets of the round trip. */
  private readonly target: PairTarget
  /** The sources that `RequiredPairEvaluator` reports, as far as no gap hides their paths. */
  private readonly requiredSources: SourceSet
  /** The sources that are evaluated here, with the target's own. */
  private readonly attempted: SourceSet
  /** Those of them whose packets no router sees. */
  private readonly skipped: SourceSet
  private readonly arrivals: EndedSources[] = []
  /** The sources with a path that does not arrive, or whose reply does not. */
  private readonly stopped: SourceSet
  private readonly gapped: SourceSet

  constructor(context: PairContext, trip: PairTrip) {
    const { from, requirement, learnable } = trip.expectation
    const hasGap = trip.requests.some(({ gap, end }) => gap || end.stop?.isLinkGap)
    this.context = context
    this.trip = trip
    this.from = from
    this.target = trip.targets[0]!
    this.requiredSources = requirement?.sources ?? new SourceSet()
    this.attempted = hasGap
      ? learnable!
      : learnable!.subtract(this.requiredSources).addAll(this.recall('gap').remembered)
    this.skipped = this.findSkipped()
    this.stopped = new SourceSet()
    this.gapped = new SourceSet()
  }

  evaluateRequests(): void {
    const { context, target, requiredSources } = this
    const { expectation, requests } = this.trip
    const evaluated = this.attempted.subtract(this.skipped)
    /** By the end at which they leave: the sources that cross a gap, and those that then stop. */
    const crossings = new Map<FlowEnd, { readonly sources: SourceSet; readonly lost: SourceSet }>()
    if (expectation.isLimited) this.noteLeftOut()
    for (const { verdict, end, gap, sources: all } of requests) {
      if (all.findFirst(evaluated) === undefined) continue
      const sources = all.intersect(evaluated)
      const isDetour = target.isOutside && isHandedOver(end.stop) && !this.isIntendedExit(target, end)
      const left = gap ?? (isDetour || end.stop?.isLinkGap ? end : undefined)
      if (left && !crossings.has(left))
        crossings.set(left, { sources: sources.clone(), lost: new SourceSet() })
      const crossing = left && crossings.get(left)
      crossing?.sources.addAll(sources)
      if (gap && context.agentless.gateways.length > MAX_REENTRIES) this.noteLeftOut()
      if (end.stop?.isLinkGap) continue
      if (verdict === 'delivered') this.arrivals.push([end, sources])
      else if (isIdleStop(context.network, target.ip, end.stop!))
        this.arrivals.push([end, sources.intersect(this.recall().remembered)])
      else {
        crossing?.lost.addAll(sources)
        const isBeyondGap = gap !== undefined && gap !== end
        this.report(end as FlowStop, isBeyondGap ? sources : sources.subtract(requiredSources), sources)
      }
    }
    for (const [end, { sources, lost }] of crossings) {
      this.gapped.addAll(sources.removeAll(lost))
      this.reportExpected(end as FlowStop, sources.subtract(requiredSources), this.recall())
    }
    if (target.key.kind === 'outside') this.checkTranslations()
  }

  evaluateReplies(): void {
    const { context, from, target, trip } = this
    if (trip.replies.length === 0) return
    const asked = this.collectArrivals(() => true)
    // Between the hosts of a subnet, no router sees the reply.
    const { subnet } = target.end
    if (target.agentless && subnet !== undefined)
      asked.removeAll(from.select(`in ${subnet}`, (end) => end.subnet === subnet))
    for (const reply of trip.replies) {
      const { verdict, end, gap, isDoubtful } = reply
      const all = reply.sources.intersect(asked)
      if (gap || end.stop?.isLinkGap) this.gapped.addAll(all)
      if (verdict === 'delivered' || end.stop!.isLinkGap) continue
      const sources = all.without(this.listIdleSources(all, end.stop!))
      const { names, remembered } = this.recall()
      if (sources.isEmpty) continue
      this.stopped.addAll(sources)
      if (!context.baseline.includesReplies)
        for (const one of trip.targets)
          context.mislearned?.push([one.key, names.toNames(sources.intersect(remembered))])
      // Required pairs are learned although their replies cannot be followed.
      else if (!isDoubtful)
        this.report(
          end as FlowStop,
          verdict === 'dropped' ? sources : sources.subtract(this.requiredSources),
          sources,
          true,
        )
    }
  }

  /** Counts the pairs, and tells the learner which of them work. */
  conclude(): void {
    const { context, from, trip, requiredSources, skipped } = this
    const working = this.collectArrivals(() => true).removeAll(this.stopped)
    const acrossGaps = this.recall('gap').remembered
    const checked = working.clone().addAll(this.recall().remembered).addAll(acrossGaps)
    from.countPairs(context.tally, trip.targets, checked.removeAll(skipped).removeAll(requiredSources))
    if (!context.observations) return
    const verified = working.subtract(this.gapped).removeAll(requiredSources)
    const crossing = working.intersect(this.gapped.clone().addAll(acrossGaps))
    const translated = this.target.key.kind === 'outside' ? this.findTranslated(working) : undefined
    const observe = (target: PairTarget, sources: SourceSet, kind?: 'gap' | 'nat') =>
      context.observe(target, sources.isEmpty ? NO_SOURCES : from.getNames(kind).toNames(sources))
    for (const target of trip.targets) {
      const own = from.listOwnIndexes(target)
      observe(target, this.completeSources(target, verified.without(own)))
      observe(target, crossing.without(own), 'gap')
      if (translated) observe(target, translated, 'nat')
    }
  }

  /** With the sources that have no path to them, many destinations share one set in the baseline. */
  private completeSources(target: PairTarget, verified: SourceSet): SourceSet {
    // The node that has a VRRP address today must not be expected to reach it on another.
    if (!target.agentless && (target.key.kind !== 'address' || target.isVirtual)) return verified
    const pathless = this.from.listOwnIndexes(target).reduce((set, i) => set.add(i), this.skipped.clone())
    return pathless.intersect(this.attempted).addAll(verified)
  }

  /** A host without an agent starts at its gateway, which its packets to its own subnet do not pass. */
  private findSkipped(): SourceSet {
    const { from, target } = this
    const { subnet, tenant, hostname } = target.end
    if (subnet === undefined || from.targets.at(-1)?.agentless === undefined) return new SourceSet()
    const isNeighbor = (end: PairEnd) =>
      end.name !== undefined && end.subnet === subnet && (tenant ?? end.tenant) === end.tenant
    const skipped = from.select(`subnet ${subnet} ${tenant}`, isNeighbor).clone()
    // What a host with an agent does with a packet does not depend on the way there.
    for (const { end, gap, sources } of target.agentless ? [] : this.trip.requests)
      if (!gap && (end === AT_DESTINATION || end.hostname === hostname)) skipped.removeAll(sources)
    return skipped
  }

  /** Lists the remembered hosts without an agent to which a reply stops only because they are idle. */
  private listIdleSources(sources: SourceSet, stop: PathStop): number[] {
    return sources
      .intersect(this.recall().remembered)
      .list()
      .filter((i) => {
        const { name, ip } = this.from.endpoints[i]!
        return name !== undefined && isIdleStop(this.context.network, ip, stop)
      })
  }

  private collectArrivals(isWanted: (end: FlowEnd) => boolean): SourceSet {
    const arrived = new SourceSet()
    for (const [end, sources] of this.arrivals) if (isWanted(end)) arrived.addAll(sources)
    return arrived
  }

  /** Returns the working sources that NAT translates on every path, or has translated. */
  private findTranslated(working: SourceSet): SourceSet {
    const untranslated = this.collectArrivals((end) => !end.isTranslated)
    return working.subtract(untranslated).addAll(working.intersect(this.recall('nat').remembered))
  }

  private noteLeftOut(): void {
    for (const { end } of this.trip.targets) this.context.tally.leftOut.set(end.ip, end.hostname)
  }

  /** A default route is no way to a private prefix that has a route of its own. */
  private isIntendedExit(target: PairTarget, { stop }: FlowEnd): boolean {
    const { ip } = target.end
    const exit = stop!.exit!
    if (!isPrivate(ip)) return !this.isDetour(target, exit)
    return findExitRoute(this.context.network, exit, ip)?.prefix.length !== 0
  }

  /** True if a default route newly leads to a router of the network's own, which may not pass it on. */
  private isDetour({ key, end }: PairTarget, exit: NetworkExit): boolean {
    const { baseline, network } = this.context
    const { exits } = baseline.expectations.get(key)?.attachment ?? {}
    if (exits?.some((one) => formatPort(one) === formatPort(exit)) !== false) return false
    const hasSite = baseline
      .list('outside')
      .some(
        ([{ prefix }]) =>
          isPrivate(prefix) && findExitRoute(network, exit, prefix.split('/')[0]!)?.prefix.text === prefix,
      )
    return hasSite || isTransit(network, exit, end.ip)
  }

  /** Fails the private sources that NAT used to translate. Another exit may leave that to its provider. */
  private checkTranslations(): void {
    const { target } = this
    const memory = this.recall('nat')
    for (const [{ stop, isTranslated }, sources] of memory.remembered.isEmpty ? [] : this.arrivals) {
      if (isTranslated || !stop?.exit || this.isDetour(target, stop.exit)) continue
      const { hostname, interface: name } = stop.exit
      const uplinks = this.context.network.findRows(addressTable, hostname, 'interface', name)
      const isInternal =
        isLinkLocal(stop.exit.ip) || uplinks.some(({ address }) => isPrivate(String(address)))
      if (target.repliers.length > 1 && isInternal) continue
      const lost = sources
        .intersect(memory.remembered)
        .intersect(this.from.select('private', ({ ip }) => isPrivate(ip)))
      this.stopped.addAll(lost)
      for (const [unread, doubted] of this.groupByUnreadRouter(lost, hostname, target)) {
        lost.removeAll(doubted)
        this.reportExpected(unread, doubted, memory)
      }
      const end = { hostname, stop: toDrop('untranslated', { hostname, interface: name }) }
      this.reportExpected(end, lost, memory)
    }
  }

  /** Groups the sources that pass a router whose rules cannot be read now, so that it may translate them. */
  private groupByUnreadRouter(
    sources: SourceSet,
    exit: string,
    { end }: PairTarget,
  ): [FlowStop, SourceSet][] {
    const { network, snapshot, hasTime } = this.context
    if (sources.isEmpty) return []
    const atExit = findUnreadRules(network, exit)
    if (atExit) return [[atExit, sources.clone()]]
    const anywhere = snapshot.hostnames.map((hostname) => findUnreadRules(network, hostname)).find(Boolean)
    const groups = new Map<string, [FlowStop, SourceSet]>()
    for (const i of anywhere ? sources.list() : []) {
      const unread = hasTime() ? findUnreadRouter(network, this.from.endpoints[i]!, end.ip) : anywhere
      if (!unread) continue
      if (!groups.has(unread.hostname)) groups.set(unread.hostname, [unread, new SourceSet()])
      groups.get(unread.hostname)![1].add(i)
    }
    return [...groups.values()]
  }

  /** @param verified those of the sources that count if their whole path has been verified */
  private report(end: FlowStop, verified: SourceSet, sources: SourceSet, isReply?: true): void {
    this.stopped.addAll(sources)
    this.reportExpected(end, verified, this.recall(), isReply)
    for (const kind of ['gap', 'nat'] as const) {
      const memory = this.recall(kind)
      this.reportExpected(end, sources.intersect(memory.remembered), memory, isReply)
    }
  }

  private reportExpected(end: FlowStop, members: SourceSet, memory: PairMemory, isReply?: true): void {
    if (members.isEmpty) return
    const required = new SourceSet()
    reportPairs(this.context, this.trip, { end, members, required, memory, isReply })
  }

  private recall(kind?: 'gap' | 'nat'): PairMemory {
    return this.from.recall(this.context.baseline, this.target.key, kind)
  }
}
