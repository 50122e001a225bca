import { ipRuleTable } from '../../../tables/l3/ip-rule.ts'
import { packetFilterTable } from '../../../tables/l3/packet-filter.ts'
import { rulesetTable } from '../../../tables/l3/ruleset.ts'
import type { LagJudge } from '../../forwarding/lag-judge.ts'
import type { PathStop } from '../../forwarding/path.ts'
import { isFilterDrop } from '../../forwarding/path-outcomes.ts'
import type { FlowEnd, FlowStop } from '../../graph/elements.ts'
import { type FlowEndpoint, getEndpointName } from '../../graph/endpoints.ts'
import type { PacketKind } from '../../graph/filter-guards.ts'
import type { FlowOutcome, FlowSolver } from '../../graph/flow-solver.ts'
import type { NetworkPaths } from '../../graph/path-model.ts'
import { findReplyStop, mayTrackRequest } from '../../graph/round-trip.ts'
import type { SourceSet } from '../../graph/source-set.ts'
import type { NetworkState } from '../../state/network-state.ts'
import type { RuleDestination, RuleProblem, RuleSource } from './rule-parts.ts'
import type { RulePlan } from './rule-plan.ts'
import { getFact, isOnSubnet, mayEnter, ViolationSearch } from './violation-search.ts'

type PairResult = Pick<RuleProblem, 'verdict' | 'culprit' | 'reason' | 'stop'>

export interface RuleResult {
  readonly pairs: number
  readonly problems: readonly RuleProblem[]
  /** The destinations that there was no time for. */
  readonly skipped: readonly RuleDestination[]
}

/** Leaves time for the other tests before the whole query is canceled. */
const MAX_DURATION_MS = 10_000
const ANY_PACKET: PacketKind = { transport: { protocol: 'any' } }
const SUSPECTED: PairResult = { verdict: 'unknown', reason: '' }
/** The packet was sent to a device without an agent. */
const LEAVING_CODES: readonly string[] = ['no-agent', 'no-cable', 'mac-unmonitored']

const toKey = ({ hostname, vrf, ip }: FlowEndpoint) => `${hostname} ${vrf} ${ip}`
const getReplier = ({ owner, host }: RuleDestination): RuleSource | undefined => owner ?? host
const getOwnName = (destination: RuleDestination) => destination.owner?.hostname ?? destination.host?.name
/** True if the packet has reached the port of its destination, which has no agent. */
const isAtHost = ({ exit }: PathStop, ip: string) => exit !== undefined && (exit.isHost || exit.ip === ip)

/** The senders of one IP version, of all rules, so that the rules share the solver's routing decisions. */
class SenderGroup {
  readonly solver: FlowSolver
  readonly senders: readonly RuleSource[]
  private readonly indexes: ReadonlyMap<string, number>

  constructor(paths: NetworkPaths, all: readonly RuleSource[], version: 4 | 6) {
    const byKey = new Map(all.filter((one) => one.version === version).map((one) => [toKey(one), one]))
    this.senders = [...byKey.values()]
    this.indexes = new Map(byKey.keys().map((key, i) => [key, i]))
    this.solver = paths.graphs.getSolver(this.senders, version)
  }

  findIndex(sender: RuleSource): number {
    return this.indexes.get(toKey(sender))!
  }

  toSet(senders: readonly RuleSource[]): SourceSet {
    const set = this.solver.createSet()
    for (const sender of senders) set.add(this.findIndex(sender))
    return set
  }

  list(set: SourceSet): RuleSource[] {
    return this.senders.filter((_, i) => set.has(i))
  }
}

/** Follows the packets of rules. */
export class RuleEvaluator {
  private readonly paths: NetworkPaths
  private readonly groups: Readonly<Record<4 | 6, SenderGroup>>
  private readonly lag: LagJudge
  private readonly hasFilters: boolean
  /** True if a packet may take another route than a ping. */
  private readonly routesByPacket: boolean
  /** True if a reply may depend on what a node has done to the request. */
  private readonly hasTranslations: boolean
  private readonly deadlineMs = performance.now() + MAX_DURATION_MS

  constructor(snapshot: NetworkState, paths: NetworkPaths, plans: readonly RulePlan[]) {
    this.paths = paths
    this.lag = paths.network.createLagJudge(snapshot)
    const senders = plans.flatMap(({ rule, sources, destinations }) => [
      ...sources,
      ...(rule.kind === 'reach' ? destinations.flatMap((one) => getReplier(one) ?? []) : []),
    ])
    this.groups = { 4: new SenderGroup(paths, senders, 4), 6: new SenderGroup(paths, senders, 6) }
    this.hasTranslations = paths.graphs.nodes.facts
      .values()
      .some(({ ruleset }) => ruleset?.hasNat || ruleset?.altersConnections)
    this.routesByPacket = snapshot
      .allRows(ipRuleTable)
      .some(({ row }) => /ipproto|port/.test(String(row.packets)))
    this.hasFilters =
      snapshot.polledHostnames.length > 0 ||
      snapshot.allRows(rulesetTable).length > 0 ||
      snapshot.allRows(packetFilterTable).some(({ row }) => row.kind !== 'qdisc')
  }

  evaluate(plan: RulePlan): RuleResult {
    const result = { pairs: 0, problems: [] as RuleProblem[], skipped: [] as RuleDestination[] }
    const isNever = plan.rule.kind === 'never'
    const search = new ViolationSearch(this.paths.network, this.deadlineMs)
    for (const [version, destinations] of Map.groupBy(plan.destinations, (one) => one.version)) {
      const group = this.groups[version]
      const sources = plan.sources.filter((source) => source.version === version)
      const addressed = sources.filter((source) => source.interface !== undefined)
      const [all, withAddress] = [group.toSet(sources), group.toSet(addressed)]
      const byHost = Map.groupBy(sources, getEndpointName)
      const findOwn = (hostname = '') => group.toSet(byHost.get(hostname) ?? [])
      /** Yields the ends of the packets to an address, with the sources on other nodes that end there. */
      function* listEnds(destination: RuleDestination, ip: string, kind?: PacketKind) {
        // Two nodes talk in the IP versions that both have.
        const senders = destination.owner ? withAddress : all
        const own = findOwn(getOwnName(destination))
        for (const [end, ended] of group.solver.solve(ip, senders, kind).ends) {
          const members = ended.subtract(own).subtract(findOwn(end.stop ? undefined : end.hostname))
          if (!members.isEmpty) yield [end, members] as const
        }
      }
      const toProblem = (
        found: PairResult,
        members: SourceSet,
        destination: RuleDestination,
      ): RuleProblem => ({
        ...found,
        pairs: members.size,
        example: { source: group.senders[members.findFirst()!]!, destination },
        listSources: () => group.list(members),
        listDestinations: () => [destination],
      })
      const add = (problem: RuleProblem | undefined) => problem && result.problems.push(problem)
      const isLate = (destination: RuleDestination) =>
        performance.now() > this.deadlineMs && result.skipped.push(destination)
      for (const destination of destinations) {
        if (isLate(destination)) continue
        const { ip, owner } = destination
        result.pairs += (owner ? withAddress : all).subtract(findOwn(getOwnName(destination))).size
        const reported = group.solver.createSet()
        for (const [end, members] of listEnds(destination, ip)) {
          // `rp_filter` cannot be evaluated for a node whose source address is not known.
          const isGuess = end.stop?.reason.code === 'rp-filter' && members.intersect(withAddress).size === 0
          const found: PairResult | undefined = isGuess
            ? { verdict: 'unknown', reason: `rp_filter on ${end.hostname} needs a source address` }
            : this[isNever ? 'evaluateNever' : 'evaluateReach'](end, destination)
          if (!found) continue
          const problem = toProblem(found, members, destination)
          add(
            isNever && found.verdict === 'failed' && this.hasFilters ? search.confirmPing(problem) : problem,
          )
          reported.addAll(members)
        }
        if (!isNever || !(this.hasFilters || this.routesByPacket)) continue
        const suspects = group.solver.createSet()
        for (const [end, members] of listEnds(destination, ip, ANY_PACKET))
          if (this.evaluateNever(end, destination)) suspects.addAll(members.subtract(reported))
        if (!suspects.isEmpty) add(search.confirmOthers(toProblem(SUSPECTED, suspects, destination)))
      }
      for (const entrance of plan.entrances) {
        const { ip, destination } = entrance
        if (destination.version !== version || isLate(destination)) continue
        for (const [end, members] of listEnds(destination, ip, ANY_PACKET))
          if (mayEnter(entrance, end.translatedTo ?? ip, end.stop))
            add(
              search.confirmEntrance(
                { ...toProblem(SUSPECTED, members, destination), entrance: ip },
                entrance,
              ),
            )
      }
      if (!isNever) this.evaluateReplies(group, addressed, destinations, result)
    }
    if (!isNever) result.problems.push(...listVersionMismatches(plan))
    return result
  }

  private evaluateReach(
    { hostname, stop, translatedTo }: FlowEnd,
    destination: RuleDestination,
  ): PairResult | undefined {
    const { ip, owner, prefix, attached } = destination
    const isOutside = attached.length === 0
    if (!stop)
      return !owner || owner.hostname === hostname || translatedTo
        ? undefined
        : { verdict: 'failed', culprit: hostname, reason: `delivered to ${hostname}, which also has ${ip}` }
    if (isAtHost(stop, ip) || (isOutside && (stop.exit || LEAVING_CODES.includes(stop.reason.code))))
      return undefined
    if (prefix && isOutside && this.isUnusedPart(stop, prefix.length)) return undefined
    if (prefix && isOnSubnet(stop, ip)) return doubtWiderSubnet({ hostname, stop }, destination)
    return toResult({ hostname, stop: this.lag.doubt(hostname, stop, ip) }, '')
  }

  /** A router that announces an aggregate discards the unused rest of it. */
  private isUnusedPart(stop: PathStop, minLength: number): boolean {
    if (stop.reason.code !== 'route-to-nowhere') return false
    const tables = this.paths.network.getRoutes(getFact(stop, 'hostname'))
    const discarded = tables?.registry.register(getFact(stop, 'prefix'))
    if (!discarded || discarded.length < Math.max(1, minLength)) return false
    return tables!.hasRouteWithin(getFact(stop, 'vrf'), discarded)
  }

  private evaluateNever({ hostname, stop }: FlowEnd, destination: RuleDestination): PairResult | undefined {
    const { ip, owner, prefix } = destination
    // Another tenant may use the target's address.
    if (!stop)
      return owner && owner.hostname !== hostname
        ? undefined
        : { verdict: 'failed', reason: `delivered to ${hostname}` }
    if (isAtHost(stop, ip)) return { verdict: 'failed', reason: `delivered to its port on ${hostname}` }
    if (prefix && isOnSubnet(stop, ip))
      return (
        doubtWiderSubnet({ hostname, stop }, destination) ?? {
          verdict: 'failed',
          reason: `delivered to the subnet on ${hostname} ${getFact(stop, 'interface')}`,
        }
      )
    return stop.verdict === 'dropped' ? undefined : toResult({ hostname, stop }, '')
  }

  /** A node that must be reached must also be able to answer. */
  private evaluateReplies(
    group: SenderGroup,
    sources: readonly RuleSource[],
    destinations: readonly RuleDestination[],
    result: { problems: RuleProblem[]; skipped: RuleDestination[] },
  ): void {
    const nodes = new Map(
      destinations.flatMap((one) => (getReplier(one) ? [[toKey(getReplier(one)!), one] as const] : [])),
    )
    const owners = [...nodes.values()].map((one) => getReplier(one)!)
    const [repliers, byHost] = [group.toSet(owners), Map.groupBy(owners, getEndpointName)]
    const [{ solver }, senders] = [group, group.toSet(sources)]
    const requests = new Map<RuleDestination, FlowOutcome>()
    const solveRequests = (target: RuleDestination) =>
      requests.get(target) ?? requests.set(target, solver.solve(target.ip, senders)).get(target)!
    for (const source of owners.length > 0 ? sources : []) {
      if (performance.now() > this.deadlineMs) {
        result.skipped = result.skipped.concat([...nodes.values()])
        return
      }
      const index = group.findIndex(source)
      const needsTrace = (target: RuleDestination) =>
        solveRequests(target)
          .ends.entries()
          .some(([end, members]) => end.needsTrace && members.has(index))
      const traced = new Set(this.hasTranslations ? nodes.values().filter(needsTrace) : [])
      for (const [{ hostname, stop, needsRequest }, ended] of solver.solveReplies(source.ip, repliers).ends) {
        const members = stop && ended.subtract(group.toSet(byHost.get(getEndpointName(source)) ?? []))
        const first = members?.findFirst()
        if (!stop || !members || first === undefined || isAtHost(stop, source.ip)) continue
        if (isFilterDrop(stop) || this.hasTranslations) {
          for (const target of group.list(members).map((owner) => nodes.get(toKey(owner))!)) {
            const graph = needsRequest && this.paths.graphs.getGraph(target.ip)
            if (!graph || !mayTrackRequest(solver, graph, solveRequests(target), hostname, index))
              traced.add(target)
          }
          continue
        }
        result.problems.push({
          ...toResult({ hostname, stop: this.lag.doubt(hostname, stop, source.ip) }, 'on the return path, '),
          pairs: members.size,
          example: { source, destination: nodes.get(toKey(group.senders[first]!))! },
          listSources: () => [source],
          listDestinations: () => group.list(members).map((owner) => nodes.get(toKey(owner))!),
        })
      }
      for (const target of traced)
        if (getOwnName(target) !== getEndpointName(source))
          result.problems.push(...this.traceReply(source, target, result))
    }
  }

  /** Only a trace knows which firewalls have seen the request, and the addresses that NAT gives a reply. */
  private traceReply(
    source: RuleSource,
    destination: RuleDestination,
    result: { skipped: RuleDestination[] },
  ): RuleProblem[] {
    if (performance.now() > this.deadlineMs) {
      result.skipped.push(destination)
      return []
    }
    const end = findReplyStop(this.paths.network, source, getReplier(destination)!)
    if (!end) return []
    const lists = { listSources: () => [source], listDestinations: () => [destination] }
    return [
      { ...toResult(end, 'on the return path, '), pairs: 1, example: { source, destination }, ...lists },
    ]
  }
}

function toResult({ hostname, stop }: FlowStop, lead: string): PairResult {
  const verdict = stop.verdict === 'dropped' ? 'failed' : 'unknown'
  return { verdict, culprit: hostname, reason: `${lead}${stop.reason.sentence}`, stop }
}

/** Either the masks on one link differ, or a subnet such as Docker's hides the destination's. */
function doubtWiderSubnet(
  { hostname, stop }: FlowStop,
  { ip, attached }: RuleDestination,
): PairResult | undefined {
  if (attached.length === 0 || attached.some((one) => one.hostname === hostname)) return undefined
  const reason = `${hostname} ${getFact(stop, 'interface')} has a wider subnet for ${ip} than ${attached[0]!.hostname}`
  return { verdict: 'unknown', culprit: hostname, reason }
}

/** Groups items by a name, and those groups by their IP versions: `4`, `6`, `46` or none. */
function groupByVersions<T extends { readonly version: 4 | 6 }>(
  items: readonly T[],
  toName: (item: T) => string,
  counts: (item: T) => boolean = () => true,
): Map<string, T[][]> {
  return Map.groupBy(Map.groupBy(items, toName).values(), (group) =>
    [4, 6].filter((version) => group.some((item) => item.version === version && counts(item))).join(''),
  )
}

/** Lists the sources and targets that have no IP version in common, and so were not followed. */
function listVersionMismatches({ sources, destinations }: RulePlan): RuleProblem[] {
  const byKind = Map.groupBy(destinations, ({ owner }) => owner !== undefined)
  return [...byKind].flatMap(([areNodes, targets]) => {
    const canSend = (source: RuleSource) => !areNodes || source.interface !== undefined
    const senders = groupByVersions(sources, getEndpointName, canSend)
    return [...groupByVersions(targets, ({ target }) => target)].flatMap(([theirs, unmatched]) => {
      // A source list may serve both IP versions with a prefix for each.
      if (!areNodes && sources.some(({ version }) => theirs.includes(String(version)))) return []
      return [...senders].flatMap(([own, hosts]): RuleProblem | [] => {
        if ([...own].some((version) => theirs.includes(version))) return []
        const example = { source: hosts[0]![0]!, destination: unmatched[0]![0]! }
        return {
          verdict: 'unknown',
          reason: `${getEndpointName(example.source)} has no IPv${example.destination.version} address to send from`,
          pairs: hosts.length * unmatched.length,
          example,
          listSources: () => hosts.flat(),
          listDestinations: () => unmatched.flat(),
        }
      })
    })
  })
}
