import { packetFilterTable } from '../../../tables/l3/packet-filter.ts'
import { rulesetTable } from '../../../tables/l3/ruleset.ts'
import { L3Forwarder } from '../../forwarding/l3-forwarding.ts'
import type { LagJudge } from '../../forwarding/lag-judge.ts'
import { type PathStop, startPath } from '../../forwarding/path.ts'
import { findUnverifiedWarning, isFilterDrop } from '../../forwarding/path-outcomes.ts'
import type { FlowEnd, FlowStop } from '../../graph/elements.ts'
import type { FlowEndpoint } from '../../graph/endpoints.ts'
import type { FlowOutcome, FlowSolver } from '../../graph/flow-solver.ts'
import type { NetworkPaths } from '../../graph/path-model.ts'
import { findReplyStop, mayTrackRequest } from '../../graph/round-trip.ts'
import type { SourceSet } from '../../graph/source-set.ts'
import type { NetworkState } from '../../state/network-state.ts'
import type { RuleDestination, RulePlan, RuleSource } from './rule-plan.ts'

/** Pairs of a rule that fail, or cannot be evaluated, for one reason. */
export interface RuleProblem {
  readonly verdict: 'failed' | 'unknown'
  /** The node on which the packets end; undefined if the source is to blame. */
  readonly culprit?: string
  readonly reason: string
  readonly stop?: PathStop
  /** Set if the verdict is unknown because the search reached its limit. */
  readonly isLimit?: true
  readonly pairs: number
  readonly example: { readonly source: RuleSource; readonly destination: RuleDestination }
  listSources(): readonly RuleSource[]
  listDestinations(): readonly RuleDestination[]
}

type Judgment = Pick<RuleProblem, 'verdict' | 'culprit' | 'reason' | 'stop'>

export interface RuleResult {
  readonly pairs: number
  readonly problems: readonly RuleProblem[]
  /** The destinations that there was no time for. */
  readonly skipped: readonly RuleDestination[]
}

/** Leaves time for the other tests before the whole query is canceled. */
const MAX_DURATION_MS = 10_000
/** Bounds the search of one rule for a delivered path without a packet filter. */
const MAX_TRACE_STEPS = 50_000
/** The packet was sent to a device without an agent. */
const LEAVING_CODES: readonly string[] = ['no-agent', 'no-cable', 'mac-unmonitored']

const toKey = ({ hostname, vrf, ip }: FlowEndpoint) => `${hostname} ${vrf} ${ip}`
const getFact = ({ reason }: PathStop, name: string) =>
  String((reason.facts as Record<string, unknown>)[name])
/** True if the packet got to the router of its subnet, which knows no host with that address. */
const isOnSubnet = (stop: PathStop, ip: string) =>
  stop.reason.code === 'no-neighbor' && getFact(stop, 'ip') === ip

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
export class RuleJudge {
  private readonly paths: NetworkPaths
  private readonly groups: Readonly<Record<4 | 6, SenderGroup>>
  private readonly lag: LagJudge
  private readonly hasFilters: boolean
  private readonly hasTranslations: boolean
  private readonly deadlineMs = performance.now() + MAX_DURATION_MS
  private remainingSteps = 0

  constructor(snapshot: NetworkState, paths: NetworkPaths, plans: readonly RulePlan[]) {
    this.paths = paths
    this.lag = paths.network.createLagJudge(snapshot)
    const senders = plans.flatMap(({ rule, sources, destinations }) => [
      ...sources,
      ...(rule.kind === 'reach' ? destinations.flatMap(({ owner }) => owner ?? []) : []),
    ])
    this.groups = { 4: new SenderGroup(paths, senders, 4), 6: new SenderGroup(paths, senders, 6) }
    this.hasTranslations = snapshot.allRows(rulesetTable).some(({ row }) => row.type === 'nat')
    this.hasFilters =
      snapshot.polledHostnames.length > 0 ||
      snapshot.allRows(rulesetTable).length > 0 ||
      snapshot.allRows(packetFilterTable).some(({ row }) => row.kind !== 'qdisc')
  }

  judge(plan: RulePlan): RuleResult {
    const result = { pairs: 0, problems: [] as RuleProblem[], skipped: [] as RuleDestination[] }
    const isNever = plan.rule.kind === 'never'
    this.remainingSteps = MAX_TRACE_STEPS
    for (const [version, destinations] of Map.groupBy(plan.destinations, (one) => one.version)) {
      const group = this.groups[version]
      const sources = plan.sources.filter((source) => source.version === version)
      const addressed = sources.filter((source) => source.interface !== undefined)
      const [all, withAddress] = [group.toSet(sources), group.toSet(addressed)]
      const byHost = Map.groupBy(sources, ({ hostname }) => hostname)
      const findOwn = (hostname = '') => group.toSet(byHost.get(hostname) ?? [])
      for (const destination of destinations) {
        if (performance.now() > this.deadlineMs) {
          result.skipped.push(destination)
          continue
        }
        // Two nodes talk in the IP versions that both have.
        const senders = destination.owner ? withAddress : all
        const others = senders.subtract(findOwn(destination.owner?.hostname))
        result.pairs += others.size
        for (const [end, ended] of group.solver.solve(destination.ip, senders).ends) {
          const members = end.stop
            ? ended.intersect(others)
            : ended.intersect(others).subtract(findOwn(end.hostname))
          const first = members.findFirst()
          if (first === undefined) continue
          // `rp_filter` cannot be evaluated for a node whose source address is not known.
          const isGuess = end.stop?.reason.code === 'rp-filter' && members.intersect(withAddress).size === 0
          const judgment: Judgment | undefined = isGuess
            ? { verdict: 'unknown', reason: `rp_filter on ${end.hostname} needs a source address` }
            : this[isNever ? 'judgeNever' : 'judgeReach'](end, destination)
          if (!judgment) continue
          const problem = {
            ...judgment,
            pairs: members.size,
            example: { source: group.senders[first]!, destination },
            listSources: () => group.list(members),
            listDestinations: () => [destination],
          }
          const judged = isNever && problem.verdict === 'failed' ? this.doubtFiltered(problem) : problem
          if (judged) result.problems.push(judged)
        }
      }
      if (!isNever) this.judgeReplies(group, addressed, destinations, result)
    }
    if (!isNever) result.problems.push(...listVersionMismatches(plan))
    return result
  }

  private judgeReach(
    { hostname, stop, isTranslated }: FlowEnd,
    destination: RuleDestination,
  ): Judgment | undefined {
    const { ip, owner, prefix, attached } = destination
    const isOutside = attached.length === 0
    if (!stop)
      return !owner || owner.hostname === hostname || isTranslated
        ? undefined
        : { verdict: 'failed', culprit: hostname, reason: `delivered to ${hostname}, which also has ${ip}` }
    if (isOutside && LEAVING_CODES.includes(stop.reason.code)) return undefined
    if (prefix && isOutside && this.isUnusedPart(stop, prefix.length)) return undefined
    if (prefix && isOnSubnet(stop, ip)) return doubtWiderSubnet({ hostname, stop }, destination)
    return toJudgment({ hostname, stop: this.lag.doubt(hostname, stop, ip) }, '')
  }

  /** A router that announces an aggregate discards the unused rest of it. */
  private isUnusedPart(stop: PathStop, minLength: number): boolean {
    if (stop.reason.code !== 'route-to-nowhere') return false
    const tables = this.paths.network.getRoutes(getFact(stop, 'hostname'))
    const discarded = tables?.registry.register(getFact(stop, 'prefix'))
    if (!discarded || discarded.length < Math.max(1, minLength)) return false
    return tables!.hasRouteWithin(getFact(stop, 'vrf'), discarded)
  }

  private judgeNever({ hostname, stop }: FlowEnd, destination: RuleDestination): Judgment | undefined {
    const { ip, owner, prefix } = destination
    // Another tenant may use the target's address.
    if (!stop)
      return owner && owner.hostname !== hostname
        ? undefined
        : { verdict: 'failed', reason: `delivered to ${hostname}` }
    if (prefix && isOnSubnet(stop, ip))
      return (
        doubtWiderSubnet({ hostname, stop }, destination) ?? {
          verdict: 'failed',
          reason: `delivered to the subnet on ${hostname} ${getFact(stop, 'interface')}`,
        }
      )
    // `doubtFiltered` decides.
    if (isFilterDrop(stop)) return { verdict: 'failed', reason: 'only pings are dropped', stop }
    return stop.verdict === 'dropped' ? undefined : toJudgment({ hostname, stop }, '')
  }

  /** A node that must be reached must also be able to answer. */
  private judgeReplies(
    group: SenderGroup,
    sources: readonly RuleSource[],
    destinations: readonly RuleDestination[],
    result: { problems: RuleProblem[]; skipped: RuleDestination[] },
  ): void {
    const nodes = new Map(
      destinations.flatMap((one) => (one.owner ? [[toKey(one.owner), one] as const] : [])),
    )
    const owners = [...nodes.values()].map(({ owner }) => owner!)
    const [repliers, byHost] = [group.toSet(owners), Map.groupBy(owners, ({ hostname }) => hostname)]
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
      const isTranslated = (target: RuleDestination) =>
        solveRequests(target)
          .ends.entries()
          .some(([end, members]) => end.isTranslated && members.has(index))
      const traced = new Set(this.hasTranslations ? nodes.values().filter(isTranslated) : [])
      for (const [{ hostname, stop, needsRequest }, ended] of solver.solveReplies(source.ip, repliers).ends) {
        const members = stop && ended.subtract(group.toSet(byHost.get(source.hostname) ?? []))
        const first = members?.findFirst()
        if (!stop || !members || first === undefined) continue
        if (isFilterDrop(stop) || this.hasTranslations) {
          for (const target of group.list(members).map((owner) => nodes.get(toKey(owner))!)) {
            const graph = needsRequest && this.paths.graphs.getGraph(target.ip)
            if (!graph || !mayTrackRequest(solver, graph, solveRequests(target), hostname, index))
              traced.add(target)
          }
          continue
        }
        result.problems.push({
          ...toJudgment(
            { hostname, stop: this.lag.doubt(hostname, stop, source.ip) },
            'on the return path, ',
          ),
          pairs: members.size,
          example: { source, destination: nodes.get(toKey(group.senders[first]!))! },
          listSources: () => [source],
          listDestinations: () => group.list(members).map((owner) => nodes.get(toKey(owner))!),
        })
      }
      for (const target of traced)
        if (target.owner!.hostname !== source.hostname)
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
    const end = findReplyStop(this.paths.network, source, destination.owner!)
    if (!end) return []
    const lists = { listSources: () => [source], listDestinations: () => [destination] }
    return [
      { ...toJudgment(end, 'on the return path, '), pairs: 1, example: { source, destination }, ...lists },
    ]
  }

  /**
   * The solver follows a ping, and passes the rules that it cannot evaluate. A violation needs a path that is
   * certain, and a dropped ping proves nothing about other packets. Returns undefined if the rule holds.
   */
  private doubtFiltered(problem: RuleProblem): RuleProblem | undefined {
    if (!this.hasFilters) return problem
    const { destination } = problem.example
    const isPingDropped = problem.stop !== undefined
    let filtered: string | undefined
    for (const source of problem.listSources()) {
      const found = this.findFilter(source, destination.ip, isPingDropped ? 'any' : 'icmp')
      if (found === undefined) return { ...problem, example: { source, destination } }
      filtered ??= found || undefined
      if (this.remainingSteps < 0)
        return {
          ...problem,
          verdict: 'unknown',
          reason: 'too many paths to search for one that passes the packet filters',
          isLimit: true,
        }
    }
    if (isPingDropped && filtered === undefined) return undefined
    const reason = isPingDropped
      ? `pings are dropped, but other packets may pass the packet filter ${filtered}`
      : `${problem.reason}, unless a packet filter ${filtered ?? 'on the way'} drops it`
    return { ...problem, verdict: 'unknown', reason }
  }

  /**
   * Describes where the paths that may arrive meet a filter that cannot be evaluated. Returns undefined if
   * one arrives for certain, and '' if all are dropped.
   */
  private findFilter(source: RuleSource, ip: string, protocol: 'icmp' | 'any'): string | undefined {
    const { network } = this.paths
    const { hostname, vrf, interface: port } = source
    const packet = {
      source: port === undefined ? undefined : source.ip,
      destination: ip,
      transport: { protocol },
    }
    let found = ''
    for (const path of new L3Forwarder(network).route(vrf, packet, startPath(hostname))) {
      if (this.remainingSteps-- <= 0) return found || 'on the way'
      if (!path || path.end.verdict === 'dropped') continue
      const facts = findUnverifiedWarning(path)?.facts as { readonly hostname: string } | undefined
      const node = facts ?? path.hops.find((hop) => network.settings.findFilterWarning(hop))
      if (node) found ||= `on ${node.hostname}`
      else if (path.end.verdict === 'delivered' || isOnSubnet(path.end, ip)) return undefined
      else found ||= 'on the way'
    }
    return found
  }
}

function toJudgment({ hostname, stop }: FlowStop, lead: string): Judgment {
  const verdict = stop.verdict === 'dropped' ? 'failed' : 'unknown'
  return { verdict, culprit: hostname, reason: `${lead}${stop.reason.sentence}`, stop }
}

/** Either the masks on one link differ, or a subnet such as Docker's hides the destination's. */
function doubtWiderSubnet(
  { hostname, stop }: FlowStop,
  { ip, attached }: RuleDestination,
): Judgment | undefined {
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
    const senders = groupByVersions(sources, ({ hostname }) => hostname, canSend)
    return [...groupByVersions(targets, ({ target }) => target)].flatMap(([theirs, unmatched]) => {
      // A source list may serve both IP versions with a prefix for each.
      if (!areNodes && sources.some(({ version }) => theirs.includes(String(version)))) return []
      return [...senders].flatMap(([own, hosts]): RuleProblem | [] => {
        if ([...own].some((version) => theirs.includes(version))) return []
        const example = { source: hosts[0]![0]!, destination: unmatched[0]![0]! }
        return {
          verdict: 'unknown',
          reason: `${example.source.hostname} has no IPv${example.destination.version} address to send from`,
          pairs: hosts.length * unmatched.length,
          example,
          listSources: () => hosts.flat(),
          listDestinations: () => unmatched.flat(),
        }
      })
    })
  })
}
