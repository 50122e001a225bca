/**
 * Checks the pairs that have a host without an agent, the outside or a gap, and those of a host and a
 * loopback. None is required: each counts once its round trip has worked.
 */

import {
  type AgentlessEndpoint,
  listAgentlessEndpoints,
} from '../../network/expectations/agentless-endpoints.ts'
import { NO_SOURCES } from '../../network/expectations/baseline.ts'
import { type BaselineSource, qualifySource } from '../../network/expectations/baseline-keys.ts'
import { SetAlgebra } from '../../network/expectations/set-algebra.ts'
import { isHandedOver, MAX_REENTRIES } from '../../network/forwarding/gaps.ts'
import { getIpVersion } from '../../network/forwarding/packet.ts'
import { toDrop } from '../../network/forwarding/path-outcomes.ts'
import type { FlowEnd, FlowStop } from '../../network/graph/elements.ts'
import { getEndpointName, type HostEndpoint } from '../../network/graph/endpoints.ts'
import { type FlowOutcome, PING } from '../../network/graph/flow-solver.ts'
import type { ForwardingGraph } from '../../network/graph/forwarding-graph.ts'
import { crossGap, type EndedSources } from '../../network/graph/gap-crossing.ts'
import { findReplyStop, mayTrackRequest } from '../../network/graph/round-trip.ts'
import type { SourceSet } from '../../network/graph/source-set.ts'
import { addressTable } from '../../tables/l3/address.ts'
import { isPrivate } from '../../text/net/ip.ts'
import type { PairMemory } from './culprits.ts'
import { toEndpointKey } from './gateways.ts'
import { isUnresolved, judgeFlow, type PairContext } from './pair-context.ts'
import { type PairEnd, PairGroup, type PairTarget } from './pair-groups.ts'

/** The requests from one group to one target. */
interface Requests {
  readonly target: PairTarget
  readonly graph: ForwardingGraph
  readonly outcome: FlowOutcome
  /** The sources that were followed, with the target's own. */
  readonly attempted: SourceSet
  /** Those of them whose packets no router sees, or that are the target. */
  readonly skipped: SourceSet
  readonly arrivals: EndedSources[]
  /** The sources with a path that does not arrive, or whose reply does not. */
  readonly stopped: SourceSet
  readonly gapped: SourceSet
}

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

export function evaluateEdgePairs(context: PairContext, groups: readonly PairGroup[]): void {
  const sets = new SetAlgebra()
  for (const from of groups)
    for (const to of groups) {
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
  private readonly gaps: Parameters<typeof crossGap>[0]

  constructor(context: PairContext, from: PairGroup, to: PairGroup) {
    this.context = context
    this.from = from
    this.to = to
    this.none = from.solver.createSet()
    this.gaps = { network: context.network, gateways: context.agentless.gateways }
  }

  /** Reports the requests that do not arrive. Returns undefined if no source sends any. */
  sendRequests(target: PairTarget): Requests | undefined {
    const { solver } = this.from
    const { end: destination, key } = target
    const covered = (this.from === this.to && target.covered) || this.none
    const hasLeft = this.context.handedOver.has(destination.ip)
    const wanted = this.selectSources(target).clone().addAll(this.recall(target).remembered)
    const attempted = (hasLeft ? wanted : wanted.removeAll(covered)).addAll(
      this.recall(target, 'gap').remembered,
    )
    if (attempted.isEmpty) return undefined
    const graph = this.context.graphs.getGraph(destination.ip, key.kind === 'outside')
    const outcome = solver.solve(graph, attempted)
    const skipped = this.selectNeighbors(destination)
      .clone()
      .addAll(solver.listOwn(getEndpointName(destination)))
    const [stopped, gapped] = [solver.createSet(), solver.createSet()]
    const requests = { target, graph, outcome, attempted, skipped, arrivals: [], stopped, gapped } as Requests
    for (const [end, all] of outcome.ends) {
      const sources = all.subtract(skipped)
      if (sources.isEmpty) continue
      const isHanded = isHandedOver(end.stop)
      const isOutside = target.agentless?.isAttached === false
      const farEnds =
        isHanded && !isOutside
          ? crossGap(this.gaps, solver, graph, [end, sources], PING)
          : [[end, sources] as const]
      const crossing =
        isHanded && !(isOutside && this.isIntendedExit(target, end)) ? sources.clone() : solver.createSet()
      for (const [far, some] of farEnds)
        if (!far.stop || far.stop.exit?.isHost || (isOutside && isHanded)) requests.arrivals.push([far, some])
        else {
          crossing.removeAll(some)
          this.report(requests, far as FlowStop, far === end ? some.subtract(covered) : some, some)
        }
      gapped.addAll(crossing)
      if (!crossing.isEmpty)
        this.judge(requests, end as FlowStop, crossing.subtract(covered), this.recall(target))
    }
    if (key.kind === 'outside') this.checkTranslations(requests)
    return requests
  }

  /** Subnets of different VRFs are not expected to meet. */
  private selectSources({ end: { tenant, subnet }, key }: PairTarget): SourceSet {
    if (key.kind === 'outside') return this.from.select('all', () => true)
    // Each of that many servers would leave by an exit of its own, and no gap would be crossed.
    if (this.gaps.gateways.length <= MAX_REENTRIES)
      return this.from.select(`vrf ${tenant}`, (end) => !tenant || !end.tenant || end.tenant === tenant)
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
  private isIntendedExit({ end: { ip } }: PairTarget, { stop }: FlowEnd): boolean {
    const { network } = this.context
    const exit = stop!.exit!
    return (
      !isPrivate(ip) ||
      network.getRoutes(exit.hostname)?.lookUp(network.findInterface(exit)!.vrf, ip)?.prefix.length !== 0
    )
  }

  /** Fails the private sources that NAT used to translate, unless another exit may leave that to its provider. */
  private checkTranslations(requests: Requests): void {
    const { target, arrivals } = requests
    const memory = this.recall(target, 'nat')
    for (const [{ stop, isTranslated }, sources] of memory.remembered.isEmpty ? [] : arrivals) {
      if (isTranslated || !stop?.exit) continue
      const { hostname, interface: name } = stop.exit
      const uplinks = this.context.network.findRows(addressTable, hostname, 'interface', name)
      if (target.repliers.length > 1 && uplinks.some(({ address }) => isPrivate(String(address)))) continue
      const lost = sources
        .intersect(memory.remembered)
        .intersect(this.from.select('private', ({ ip }) => isPrivate(ip)))
      requests.stopped.addAll(lost)
      this.judge(
        requests,
        { hostname, stop: toDrop('untranslated', { hostname, interface: name }) },
        lost,
        memory,
      )
    }
  }

  checkReplies(all: readonly Requests[]): void {
    const { context, from, to } = this
    const byReplier = new Map(
      all.flatMap((requests) => requests.target.repliers.map((i) => [i, requests] as const)),
    )
    const arrivals = new Map(
      [...byReplier].map(([i, requests]) => [i, this.listArrived(requests, to.ends[i]!)]),
    )
    // Only the exits depend on the paths, so that a fault leaves the other replies' results as they are.
    const toAsking = ([i, { target, attempted }]: [number, Requests]) =>
      target.agentless?.isAttached === false ? arrivals.get(i)! : attempted
    const repliers: (SourceSet | undefined)[] = []
    for (const same of Map.groupBy(byReplier, (entry) => toAsking(entry).key).values()) {
      const some = same.reduce((set, [i]) => set.add(i), to.solver.createSet())
      for (const source of toAsking(same[0]!).list())
        repliers[source] = repliers[source]?.clone().addAll(some) ?? some
    }
    const reached = arrivals
      .entries()
      .reduce((set, [i, sources]) => (sources.isEmpty ? set : set.add(i)), to.solver.createSet())
    const unanswered = new Map<
      string,
      { requests: Requests; replier: number; end: FlowStop; sources: SourceSet }
    >()
    for (const [source, only] of repliers.entries()) {
      if (!only || !context.hasTime()) continue
      const { ip, subnet } = from.ends[source]!
      const graph = context.graphs.getGraph(ip)
      const asked = reached.subtract(to.solver.listOwn(getEndpointName(from.ends[source]!)))
      const ends = [...to.solver.solveReplies(graph, only).ends].flatMap(([end, sources]): EndedSources[] => {
        if (!end.stop || end.stop.exit?.isHost) return []
        const ended = [end, sources.intersect(asked)] as const
        return end.stop.exit ? crossGap(this.gaps, to.solver, graph, ended, to.solver.replyKind) : [ended]
      })
      for (const [{ hostname, stop, needsRequest }, some] of ends)
        for (const replier of stop && (stop.verdict === 'dropped' || isUnresolved(stop, ip))
          ? some.list()
          : []) {
          const [requests, end] = [byReplier.get(replier)!, to.ends[replier]!]
          if (
            !arrivals.get(replier)!.has(source) ||
            (end.name && subnet !== undefined && end.subnet === subnet)
          )
            continue
          if (
            needsRequest &&
            mayTrackRequest(from.solver, requests.graph, requests.outcome, hostname, source)
          )
            continue
          const id = `${replier} ${stop!.reason.sentence}`
          if (!unanswered.has(id))
            unanswered.set(id, {
              requests,
              replier,
              end: { hostname, stop: stop! },
              sources: from.solver.createSet(),
            })
          unanswered.get(id)!.sources.add(source)
        }
    }
    for (const { requests, replier, end, sources } of unanswered.values())
      if (this.isConfirmed(requests, sources, to.ends[replier]!))
        this.report(requests, end, sources, sources, true)
  }

  /** Of several exits, the one that a request leaves by gets its reply. */
  private listArrived({ target, arrivals }: Requests, { hostname, ingress }: PairEnd): SourceSet {
    const isOwn = ({ stop }: FlowEnd) =>
      target.agentless?.isAttached !== false ||
      (stop?.exit?.hostname === hostname && stop.exit.interface === ingress)
    return arrivals.reduce(
      (set, [end, sources]) => (isOwn(end) ? set.addAll(sources) : set),
      this.none.clone(),
    )
  }

  /** Only a trace knows where the reply to a translated request goes. */
  private isConfirmed({ arrivals }: Requests, sources: SourceSet, replier: PairEnd): boolean {
    const first = sources.findFirst()!
    if (!arrivals.some(([end, some]) => end.isTranslated && some.has(first))) return true
    return findReplyStop(this.context.network, this.from.ends[first]!, replier)?.stop.verdict === 'dropped'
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
    context.onPairs?.(target, {
      verified: working.subtract(gapped).removeAll(covered).size,
      gapped: working.intersect(gapped).size,
      stopped: stopped.intersect(plain.clone().addAll(gap)).size,
    })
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
    this.judge(requests, end, verified, this.recall(requests.target), isReply)
    for (const kind of ['gap', 'nat'] as const) {
      const memory = this.recall(requests.target, kind)
      this.judge(requests, end, sources.intersect(memory.remembered), memory, isReply)
    }
  }

  private judge(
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
    const { baseline } = this.context
    const isEmpty = kind !== undefined && !baseline.hasQualifiedSources
    const names = this.from.getNames(isEmpty ? undefined : kind)
    return { key, names, remembered: isEmpty ? this.none : names.toSources(baseline.getSources(key)) }
  }
}
