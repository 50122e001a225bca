/**
 * Checks the pairs that have a host without an agent, the outside or a gap, and those of a host and a
 * loopback. None is required: each counts once its round trip has worked.
 */

import { formatPort } from '../../network/cabling/ports.ts'
import {
  type AgentlessEndpoint,
  listAgentlessEndpoints,
} from '../../network/expectations/agentless-endpoints.ts'
import { NO_SOURCES } from '../../network/expectations/baseline.ts'
import { type BaselineSource, qualifySource } from '../../network/expectations/baseline-keys.ts'
import { SetAlgebra } from '../../network/expectations/set-algebra.ts'
import { findExitRoute, isHandedOver, isTransit, MAX_REENTRIES } from '../../network/forwarding/gaps.ts'
import { getIpVersion } from '../../network/forwarding/packet.ts'
import type { NetworkExit, TracePath } from '../../network/forwarding/path.ts'
import { toDrop } from '../../network/forwarding/path-outcomes.ts'
import { isFilterDrop } from '../../network/forwarding/stop-traits.ts'
import type { FlowEnd, FlowStop } from '../../network/graph/elements.ts'
import { getEndpointName, type HostEndpoint } from '../../network/graph/endpoints.ts'
import { PING } from '../../network/graph/flow-solver.ts'
import { crossGap } from '../../network/graph/gap-crossing.ts'
import { findReplyStop, findUnreadRouter, findUnreadRules } from '../../network/graph/round-trip.ts'
import type { SourceSet } from '../../network/graph/source-set.ts'
import { addressTable } from '../../tables/l3/address.ts'
import { rulesetTable } from '../../tables/l3/ruleset.ts'
import { isLinkLocal, isPrivate } from '../../text/net/ip.ts'
import type { PairMemory } from './culprits.ts'
import { listUnanswered } from './edge-replies.ts'
import { toEndpointKey } from './gateways.ts'
import { isIdleStop } from './idle-hosts.ts'
import { judgeFlow, type PairContext } from './pair-context.ts'
import { type PairEnd, PairGroup, type PairTarget, type Requests } from './pair-groups.ts'

/** Returns the group of the endpoints without an agent, and of the hosts behind a router without one. */
export function groupOthers(context: PairContext, hosts: readonly HostEndpoint[], version: 4 | 6): PairGroup {
  const [ends, targets] = [[] as PairEnd[], [] as PairTarget[]]
  const isWanted = ({ ip }: { ip: string }) => getIpVersion(ip) === version
  for (const host of hosts.filter(isWanted)) {
    const end = { ...host, source: toEndpointKey(host), tenant: undefined, subnet: host.subnetText }
    targets.push({ key: end.source, end, repliers: [ends.push(end) - 1] })
  }
  for (const agentless of listAgentlessEndpoints(context.snapshot, context, context.agentless).filter(
    isWanted,
  )) {
    const { key, entries, isAttached, vrf, attachment } = agentless
    const fields = {
      source: isAttached && key.kind === 'endpoint' ? key : undefined,
      tenant: isAttached ? vrf : undefined,
      subnet: attachment.subnet,
    }
    const repliers = entries.map((entry) => ends.push({ ...entry, ...fields }) - 1)
    targets.push({ key, end: { ...agentless, ...fields }, repliers, agentless })
  }
  return new PairGroup(context.graphs.getSolver(ends, version), ends, targets)
}

export function evaluateEdgePairs(
  context: PairContext,
  groups: readonly PairGroup[],
  destinations = groups,
): void {
  const sets = new SetAlgebra()
  for (const from of groups)
    for (const to of destinations) {
      if (from.select('all', () => true).isEmpty) continue
      const checker = new EdgePairChecker(context, from, to)
      const all = to.targets.flatMap((target) => (context.hasTime() && checker.sendRequests(target)) || [])
      checker.checkReplies(all)
      for (const requests of all) {
        const { key, end } = requests.target
        const working = checker
          .conclude(requests)
          .reduce((union, some) => sets.apply('union', union, some), NO_SOURCES)
        observe(context, sets, key, end, requests.target.agentless, working)
      }
    }
  // A source is kept only while it is a destination too.
  for (const { key, end, agentless } of context.observations ? groups.at(-1)!.targets : []) {
    const own = key.kind === 'host' ? qualifySource('gap', key) : key.kind === 'endpoint' && key
    const isKnown = !own || context.observations!.get(key)?.working.has(own)
    observe(context, sets, key, end, agentless, isKnown ? NO_SOURCES : new Set([own]))
  }
}

function observe(
  { observations }: PairContext,
  sets: SetAlgebra,
  key: PairTarget['key'],
  { hostname, ip }: PairEnd,
  agentless: AgentlessEndpoint | undefined,
  working: ReadonlySet<BaselineSource>,
): void {
  const { origins = [hostname], attachment, isAbsent = false } = agentless ?? {}
  const known = observations?.get(key) ?? {
    working,
    findOrigins: () => origins,
    ...(attachment ? { attachment, isAbsent } : { address: ip }),
  }
  observations?.set(key, { ...known, working: sets.apply('union', known.working, working) })
}

class EdgePairChecker {
  private readonly context: PairContext
  private readonly from: PairGroup
  private readonly to: PairGroup
  private readonly none: SourceSet
  private readonly crossesGaps: boolean

  constructor(context: PairContext, from: PairGroup, to: PairGroup) {
    this.context = context
    this.from = from
    this.to = to
    this.none = from.solver.createSet()
    this.crossesGaps = context.agentless.gateways.length <= MAX_REENTRIES
  }

  /** Reports the requests that do not arrive. Returns undefined if no source sends any. */
  sendRequests(target: PairTarget): Requests | undefined {
    const { solver } = this.from
    const { end: destination, key } = target
    const covered = (this.from === this.to && target.covered) || this.none
    const hasLeft = this.context.handedOver.has(destination.ip)
    const related = this.selectRelated(target)
    const wanted = related.intersect(this.selectAffordable(target)).addAll(this.recall(target).remembered)
    const attempted = (hasLeft ? wanted : wanted.removeAll(covered)).addAll(
      this.recall(target, 'gap').remembered,
    )
    const noteLeftOut = () => this.context.tally.leftOut.set(destination.ip, destination.hostname)
    if (!related.subtract(attempted).isSubsetOf(covered)) noteLeftOut()
    if (attempted.isEmpty) return undefined
    const graph = this.context.graphs.getGraph(destination.ip, key.kind === 'outside')
    const outcome = solver.solve(graph, attempted)
    const skipped = this.selectNeighbors(destination).clone()
    // What a host with an agent does with a packet does not depend on the way there.
    for (const [end, all] of target.agentless ? [] : outcome.ends)
      if (end.hostname === destination.hostname) skipped.removeAll(all)
    skipped.addAll(solver.listOwn(getEndpointName(destination)))
    const [stopped, gapped] = [solver.createSet(), solver.createSet()]
    const requests = { target, graph, outcome, attempted, skipped, arrivals: [], stopped, gapped } as Requests
    for (const [end, all] of outcome.ends) {
      const sources = all.subtract(skipped)
      if (sources.isEmpty) continue
      if (end.stop?.isLinkGap) {
        gapped.addAll(sources)
        this.reportExpected(requests, end as FlowStop, sources.subtract(covered), this.recall(target))
        continue
      }
      const isHanded = isHandedOver(end.stop)
      const isOutside = target.agentless?.isAttached === false
      if (isHanded && !isOutside && !this.crossesGaps) noteLeftOut()
      const farEnds =
        isHanded && !isOutside
          ? crossGap(this.context, solver, graph, [end, sources], PING)
          : [[end, sources] as const]
      const crossing =
        isHanded && !(isOutside && this.isIntendedExit(target, end)) ? sources.clone() : solver.createSet()
      for (const [far, some] of farEnds)
        if (far.stop?.isLinkGap) continue
        else if (!far.stop || far.stop.exit?.isHost || (isOutside && isHanded))
          requests.arrivals.push([far, some])
        else if (isIdleStop(this.context.network, destination.ip, far.stop))
          requests.arrivals.push([far, some.intersect(this.recall(target).remembered)])
        else {
          crossing.removeAll(some)
          this.report(requests, far as FlowStop, far === end ? some.subtract(covered) : some, some)
        }
      gapped.addAll(crossing)
      if (!crossing.isEmpty)
        this.reportExpected(requests, end as FlowStop, crossing.subtract(covered), this.recall(target))
    }
    if (key.kind === 'outside') this.checkTranslations(requests)
    if (key.kind === 'endpoint') this.checkAccess(requests)
    return requests
  }

  /** The replies of a host without an agent are followed from its gateway, which they must reach first. */
  private checkAccess(requests: Requests): void {
    const { ip, attachment, isAttached } = requests.target.agentless!
    const drop = isAttached && this.context.hops.findAccessDrop(ip, attachment.ports)
    if (drop) for (const [, sources] of requests.arrivals) this.report(requests, drop, sources, sources, true)
  }

  /** Subnets of different VRFs are not expected to meet. */
  private selectRelated({ end: { tenant } }: PairTarget): SourceSet {
    return this.from.select(`vrf ${tenant}`, (end) => !tenant || !end.tenant || end.tenant === tenant)
  }

  /** Among too many gateways, each server would leave by an exit of its own. */
  private selectAffordable({ end: { tenant, subnet }, key }: PairTarget): SourceSet {
    if (key.kind === 'outside' || this.crossesGaps) return this.from.select('all', () => true)
    return this.from.select(`vrf ${tenant} ${subnet}`, (end) =>
      tenant ? end.tenant === tenant : end.subnet === subnet,
    )
  }

  /** A host without an agent starts at its gateway, which its packets to its own subnet do not pass. */
  private selectNeighbors({ subnet, tenant }: PairEnd): SourceSet {
    if (subnet === undefined || this.from.targets.at(-1)?.agentless === undefined) return this.none
    return this.from.select(
      `subnet ${subnet} ${tenant}`,
      (end) => end.name !== undefined && end.subnet === subnet && (tenant ?? end.tenant) === end.tenant,
    )
  }

  /** A default route is no way to a private prefix that has a route of its own. */
  private isIntendedExit(target: PairTarget, { stop }: FlowEnd): boolean {
    const [{ ip }, exit] = [target.end, stop!.exit!]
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
  private checkTranslations(requests: Requests): void {
    const { target, arrivals } = requests
    const memory = this.recall(target, 'nat')
    for (const [{ stop, isTranslated }, sources] of memory.remembered.isEmpty ? [] : arrivals) {
      if (isTranslated || !stop?.exit || this.isDetour(target, stop.exit)) continue
      const { hostname, interface: name } = stop.exit
      const uplinks = this.context.network.findRows(addressTable, hostname, 'interface', name)
      const isInternal =
        isLinkLocal(stop.exit.ip) || uplinks.some(({ address }) => isPrivate(String(address)))
      if (target.repliers.length > 1 && isInternal) continue
      const lost = sources
        .intersect(memory.remembered)
        .intersect(this.from.select('private', ({ ip }) => isPrivate(ip)))
      requests.stopped.addAll(lost)
      for (const [unread, doubted] of this.groupByUnreadRouter(lost, hostname, target)) {
        lost.removeAll(doubted)
        this.reportExpected(requests, unread, doubted, memory)
      }
      const end = { hostname, stop: toDrop('untranslated', { hostname, interface: name }) }
      this.reportExpected(requests, end, lost, memory)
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
      const unread = hasTime() ? findUnreadRouter(network, this.from.ends[i]!, end.ip) : anywhere
      if (!unread) continue
      if (!groups.has(unread.hostname)) groups.set(unread.hostname, [unread, this.none.clone()])
      groups.get(unread.hostname)![1].add(i)
    }
    return [...groups.values()]
  }

  checkReplies(all: readonly Requests[]): void {
    const { context, from } = this
    const { network, snapshot, baseline } = context
    // Only a node that routes the request on can translate its source.
    const hasKnownRules = ({ hops }: TracePath) =>
      hops.every(({ hostname, outRouterIf }) => outRouterIf === null || snapshot.rows(rulesetTable, hostname))
    const traced = new Map<string, FlowStop | undefined>()
    for (const { requests, replier, end, sources } of listUnanswered(context, from, this.to, all)) {
      for (const i of sources.intersect(this.recall(requests.target).remembered).list())
        if (from.ends[i]!.name && isIdleStop(network, from.ends[i]!.ip, end.stop))
          sources.removeAll(from.solver.createSet().add(i))
      const first = sources.findFirst()
      if (first === undefined) continue
      const needsTrace = requests.arrivals.some(
        ([one, some]) => (one.needsTrace || one.isTranslated) && some.has(first),
      )
      // Only a trace knows where NAT sends a reply, and whether a rule that cannot be evaluated may.
      const trace = () => {
        const id = `${end.stop.reason.sentence} ${needsTrace && replier.ip}`
        if (!traced.has(id)) traced.set(id, findReplyStop(network, from.ends[first]!, replier, hasKnownRules))
        return traced.get(id)
      }
      if (needsTrace && !trace()) continue
      requests.stopped.addAll(sources)
      const { key, names, remembered } = this.recall(requests.target)
      // The pairs of that kind are learned although their replies cannot be followed.
      const covered = (from === this.to && requests.target.covered) || this.none
      const mayNeedTrace =
        end.stop.verdict === 'dropped' && !isFilterDrop(end.stop) && !requests.gapped.has(first)
      if (!baseline.includesReplies)
        context.mislearned?.push([key, names.toNames(sources.intersect(remembered))])
      else if (
        !mayNeedTrace ||
        !this.isRemembered(requests.target, sources) ||
        trace()?.stop.verdict === 'dropped'
      )
        this.report(
          requests,
          end,
          end.stop.verdict === 'dropped' ? sources : sources.subtract(covered),
          sources,
          true,
        )
    }
  }

  private isRemembered(target: PairTarget, sources: SourceSet): boolean {
    return ([undefined, 'gap'] as const).some(
      (kind) => sources.findFirst(this.recall(target, kind).remembered) !== undefined,
    )
  }

  /** Counts the pairs, and returns the names of the sources that work. */
  conclude({
    target,
    arrivals,
    skipped,
    stopped,
    gapped,
    attempted,
  }: Requests): ReadonlySet<BaselineSource>[] {
    const { from, context } = this
    const collect = (isWanted: (end: FlowEnd) => boolean) =>
      arrivals
        .reduce((set, [end, sources]) => (isWanted(end) ? set.addAll(sources) : set), this.none.clone())
        .removeAll(stopped)
    const working = collect(() => true)
    const covered = (from === this.to && target.covered) || this.none
    const [plain, gap] = [this.recall(target).remembered, this.recall(target, 'gap').remembered]
    const checked = working.clone().addAll(plain).addAll(gap).removeAll(skipped).removeAll(covered)
    context.tally.countPairs(target.end.hostname, checked.size)
    if (!context.observations) return []
    // With the sources that were skipped, the hosts of all subnets share one set.
    const verified = working
      .subtract(gapped)
      .removeAll(covered)
      .addAll(target.agentless ? skipped.intersect(attempted) : this.none)
    const crossing = working.intersect(gapped.clone().addAll(gap))
    const translated =
      target.key.kind === 'outside'
        ? collect((end) => !!end.isTranslated)
            .removeAll(collect((end) => !end.isTranslated))
            .addAll(working.intersect(this.recall(target, 'nat').remembered))
        : this.none
    const toNames = (sources: SourceSet, kind?: 'gap' | 'nat') =>
      sources.isEmpty ? NO_SOURCES : from.getNames(kind).toNames(sources)
    return [toNames(verified), toNames(crossing, 'gap'), toNames(translated, 'nat')]
  }

  /** @param verified those of the sources that count if their whole path has been verified */
  private report(
    requests: Requests,
    end: FlowStop,
    verified: SourceSet,
    sources: SourceSet,
    isReply?: true,
  ): void {
    requests.stopped.addAll(sources)
    this.reportExpected(requests, end, verified, this.recall(requests.target), isReply)
    for (const kind of ['gap', 'nat'] as const) {
      const memory = this.recall(requests.target, kind)
      this.reportExpected(requests, end, sources.intersect(memory.remembered), memory, isReply)
    }
  }

  private reportExpected(
    { target }: Requests,
    end: FlowStop,
    members: SourceSet,
    memory: PairMemory,
    isReply?: true,
  ): void {
    if (members.isEmpty) return
    const flow = {
      end,
      destination: target.end,
      sources: this.from.solver.sources,
      members,
      ...(isReply && { isReply }),
    }
    judgeFlow(this.context, flow, this.none, memory)
  }

  private recall({ key }: PairTarget, kind?: 'gap' | 'nat'): PairMemory {
    const {
      context: { baseline },
      from,
    } = this
    const remembered = from
      .getNames()
      .toSources(kind ? baseline.getQualified(key, kind) : baseline.getSources(key))
    return { key, names: from.getNames(remembered.isEmpty ? undefined : kind), remembered }
  }
}
