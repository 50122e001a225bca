import { ALL_PORTS } from '../../../settings/intent/schema.ts'
import { packetFilterTable } from '../../../tables/l3/packet-filter.ts'
import { rulesetTable } from '../../../tables/l3/ruleset.ts'
import { EvaluationContext } from '../../evaluate/context.ts'
import { Deadline } from '../../evaluate/deadline.ts'
import { isAtHost } from '../../evaluate/expectation.ts'
import type { LagDetector } from '../../forwarding/lag-detector.ts'
import { explainUnseenRules } from '../../forwarding/node-settings.ts'
import { getTransport, type Transport } from '../../forwarding/packet.ts'
import { getFact } from '../../forwarding/stop-traits.ts'
import type { FlowEnd } from '../../graph/elements.ts'
import { getEndpointName } from '../../graph/endpoints.ts'
import type { GraphStore } from '../../graph/graph-store.ts'
import type { PacketKind } from '../../graph/packet-kinds.ts'
import type { NetworkPaths } from '../../graph/path-model.ts'
import { IdentityCache, memoizeByIdentity } from '../../memo/identity-cache.ts'
import type { ReadSet } from '../../memo/memo.ts'
import { recordReads } from '../../memo/memo.ts'
import type { NetworkState } from '../../state/network-state.ts'
import { doubtBalancedProblem } from './balanced-drops.ts'
import { evaluateOutsideSources } from './outside-sources.ts'
import { ReachEvaluator } from './reach-evaluator.ts'
import { MAX_PORT_SAMPLES, PacketSampler, type RulePacket } from './rule-packets.ts'
import { doubtWiderSubnet, type PairResult, RulePairs, type RuleResult, toPairResult } from './rule-pairs.ts'
import type { RuleDestination, RuleProblem, RuleSource } from './rule-parts.ts'
import type { RulePlan } from './rule-plan.ts'
import { SenderIndex } from './rule-senders.ts'
import { TraceEvaluator } from './trace-evaluator.ts'
import { isOnSubnet, mayEnter, ViolationSearch } from './violation-search.ts'

export type EvaluatedRule = RulePlan & Readonly<RuleResult>

/** Leaves time for the other tests before the whole query is canceled. */
const MAX_DURATION_MS = 10_000
const ANY_PACKET: PacketKind = { transport: { protocol: 'any' } }
const SUSPECTED: PairResult = { verdict: 'unknown', reason: '' }

interface KeptPass {
  /** An address keeps its identity until those of its node change. */
  readonly ends: readonly unknown[]
  readonly pairs: number
  readonly reads: ReadSet
}

const getPasses = memoizeByIdentity((_: GraphStore) => new IdentityCache<object, KeptPass>())

const isCurrent = ({ ends, reads }: KeptPass, current: readonly unknown[]): boolean =>
  ends.length === current.length && ends.every((end, i) => end === current[i]) && reads.isCurrent()

/** Follows the packets of rules. */
export class RuleEvaluator {
  private readonly context: EvaluationContext
  /**
   * What leaves for a router without an agent may get anywhere, so a `never` rule is not followed past it.
   */
  private readonly neverContext: EvaluationContext
  private readonly lag: LagDetector
  private readonly senders: SenderIndex
  private readonly packets: PacketSampler
  private readonly traces: TraceEvaluator
  private readonly hasFilters: boolean
  private readonly mayBypass: boolean
  private readonly mayBalance: boolean
  private readonly deadline = new Deadline(MAX_DURATION_MS)

  constructor(snapshot: NetworkState, paths: NetworkPaths, plans: readonly RulePlan[]) {
    const { hasTime } = this.deadline
    this.context = new EvaluationContext(snapshot, paths, paths.network.recall().gateways, hasTime)
    this.neverContext = EvaluationContext.withinAgents(snapshot, paths)
    this.lag = paths.network.createLagDetector(snapshot)
    this.senders = new SenderIndex(paths, plans)
    this.packets = new PacketSampler(snapshot, paths)
    this.traces = new TraceEvaluator(paths.network, this.lag, this.deadline)
    this.hasFilters =
      snapshot.polledHostnames.length > 0 ||
      snapshot.hostnames.some((hostname) => explainUnseenRules(snapshot, hostname)) ||
      snapshot.allRows(rulesetTable).length > 0 ||
      snapshot.allRows(packetFilterTable).some(({ row }) => row.kind !== 'qdisc')
    this.mayBypass = this.context.graphs.nodes.facts
      .values()
      .some(
        ({ ruleset, programInterfaces }) => programInterfaces.length > 0 || ruleset?.virtualServices.length,
      )
    this.mayBalance =
      this.context.graphs.nodes.facts.values().some(({ ruleset }) => ruleset?.virtualServices.length) ||
      snapshot.hostnames.some((hostname) => paths.network.settings.hasEbpfDataPlane(hostname))
  }

  /** Most flows are between two nodes and work, and a change leaves nearly all of them alone. */
  evaluate(plan: RulePlan): EvaluatedRule {
    if (plan.traces) return { ...plan, ...this.traces.evaluate(plan) }
    const passes = getPasses(this.context.graphs)
    const key = plan.learned ?? plan.rule
    const ends = [...plan.sources, ...plan.destinations.map(({ owner }) => owner)]
    const known = passes.find(key)
    if (known && isCurrent(known, ends)) {
      // The routes back to a source are watched only while a list of sources has it.
      for (const { version } of plan.destinations) this.senders.get(plan, version)
      return { ...plan, pairs: known.pairs, problems: [], skipped: [], samples: [] }
    }
    const { value: evaluated, reads } = recordReads(() => this.followPackets(plan))
    const isPass = evaluated.problems.length + evaluated.skipped.length + evaluated.gaps.length === 0
    if (evaluated.isPlain && isPass && plan.rule.kind === 'reach' && !ends.includes(undefined))
      passes.set(key, { ends, pairs: evaluated.pairs, reads })
    return evaluated
  }

  private followPackets(plan: RulePlan): EvaluatedRule {
    const { rule } = plan
    const packets = this.packets.list(rule)
    const gaps = [...plan.gaps]
    if (packets.splice(MAX_PORT_SAMPLES).length > 0)
      gaps.push({
        item: '',
        reason: `filters divide its ports into over ${MAX_PORT_SAMPLES} parts`,
        isLimit: true,
      })
    const samples = packets.map(({ request }) => Number(request.transport?.destinationPort))
    const result: RuleResult = { pairs: 0, problems: [], skipped: [], samples, isPlain: true }
    const search = new ViolationSearch(this.context.network, this.deadline)
    for (const version of new Set(plan.destinations.map((one) => one.version))) {
      const pairs = new RulePairs(plan, this.senders.get(plan, version), result, this.deadline)
      result.pairs += pairs.count()
      if (rule.kind === 'never') for (const packet of packets) this.searchDirect(pairs, packet, search)
      else new ReachEvaluator(this.context, this.lag, pairs).evaluate(packets)
      this.searchEntrances(pairs, version, search)
    }
    if (rule.kind === 'reach' && !plan.learned) result.problems.push(...listVersionMismatches(plan))
    // A learned flow alerts only if the routes have carried it, so they are what it relies on.
    const problems = result.problems.map((problem) => {
      const packet = packets.find(({ request }) => request.transport?.destinationPort === problem.port)
      return (!plan.learned && packet && this.doubtDrop(problem, getTransport(packet.request))) || problem
    })
    return {
      ...plan,
      ...result,
      gaps,
      problems: evaluateOutsideSources(this.context.network, plan, problems),
    }
  }

  private doubtDrop(problem: RuleProblem, transport: Transport): RuleProblem | undefined {
    return this.mayBalance ? doubtBalancedProblem(this.context.network, problem, transport) : undefined
  }

  private searchDirect(pairs: RulePairs, packet: RulePacket, search: ViolationSearch): void {
    const searchesAllPackets = !pairs.plan.rule.protocol && (this.hasFilters || this.packets.routesByPacket)
    for (const destination of pairs.destinations) {
      if (!pairs.hasTime([destination])) continue
      const reported = pairs.clients.toSet([])
      const suspects = pairs.clients.toSet([])
      for (const [end, members] of pairs.listEnds(
        this.neverContext,
        destination,
        destination.ip,
        packet.request,
      )) {
        const found = pairs.doubtSource(end, members) ?? evaluateNever(end, destination)
        const transport = getTransport(packet.request)
        if (!found) {
          const dropped = { ...SUSPECTED, ...(end.stop && { stop: end.stop }) }
          pairs.add(this.doubtDrop(pairs.toProblem(dropped, members, destination, packet), transport))
          continue
        }
        const problem = pairs.toProblem(found, members, destination, packet)
        const bypassed = this.mayBypass ? search.findBypassOnly(problem, transport) : undefined
        const isCertain = found.verdict !== 'failed' || !this.hasFilters
        pairs.add(bypassed ?? (isCertain ? problem : search.confirmDelivery(problem, transport)))
        reported.addAll(members)
      }
      for (const [end, members] of searchesAllPackets
        ? pairs.listEnds(this.neverContext, destination, destination.ip, ANY_PACKET)
        : [])
        if (evaluateNever(end, destination)) suspects.addAll(members.subtract(reported))
      if (!suspects.isEmpty)
        pairs.add(search.confirmOthers(pairs.toProblem(SUSPECTED, suspects, destination)))
    }
  }

  private searchEntrances(pairs: RulePairs, version: 4 | 6, search: ViolationSearch): void {
    const { rule, entrances } = pairs.plan
    for (const entrance of entrances) {
      const { ip, destination } = entrance
      if (destination.version !== version || !pairs.hasTime([destination])) continue
      for (const [end, members] of pairs.listEnds(this.neverContext, destination, ip, ANY_PACKET)) {
        if (!mayEnter(entrance, end.translatedTo ?? ip, end.stop)) continue
        const problem = { ...pairs.toProblem(SUSPECTED, members, destination), entrance: ip }
        // NAT can turn any port into a forbidden one.
        const service = rule.protocol && {
          ports: rule.ports,
          transports: this.packets.listTransports({ ...rule, ports: [...(rule.ports ?? []), ALL_PORTS] }),
        }
        pairs.add(search.confirmEntrance(problem, entrance, service))
      }
    }
  }
}

function evaluateNever({ hostname, stop }: FlowEnd, destination: RuleDestination): PairResult | undefined {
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
  return stop.verdict === 'dropped' ? undefined : toPairResult({ hostname, stop })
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
