import type { NetworkExit, PathStop } from '../../forwarding/path.ts'
import { getFact } from '../../forwarding/stop-traits.ts'
import type { Dependency, FlowEnd, FlowStop } from '../../graph/elements.ts'
import type { PacketKind } from '../../graph/filter-guards.ts'
import type { FlowOutcome } from '../../graph/flow-solver.ts'
import type { EndedSources } from '../../graph/gap-crossing.ts'
import type { SourceSet } from '../../graph/source-set.ts'
import type { RulePacket } from './rule-packets.ts'
import type { RuleDestination, RuleProblem, RuleSource } from './rule-parts.ts'
import type { RulePlan } from './rule-plan.ts'
import type { RuleSenders, RuleSides } from './rule-senders.ts'

export type PairResult = Pick<RuleProblem, 'verdict' | 'culprit' | 'reason' | 'stop' | 'isAcrossGap'>

export interface RuleResult {
  pairs: number
  readonly problems: RuleProblem[]
  /** The ports that were followed. Each stands for those up to the next. */
  readonly samples: readonly number[]
  /** The destinations that there was no time for. */
  readonly skipped: RuleDestination[]
  /** All that the result depends on, while every packet is delivered unchanged. */
  dependencies?: Set<Dependency> | undefined
  /** Where some of the packets leave for a destination outside. */
  exit?: NetworkExit
  /** Set if NAT changes some of them. */
  isTranslated?: true
}

/** More are followed in groups. */
const FEW_SENDERS = 8

export const getOwnName = ({ owner, host }: RuleDestination): string | undefined =>
  owner?.hostname ?? host?.name

/** True if the packet has reached the port of its destination, which has no agent. */
export const isAtHost = ({ exit }: PathStop, ip: string): boolean =>
  exit !== undefined && (exit.isHost || exit.ip === ip)

/** The pairs of a rule in one IP version. It adds what is found about them to the rule's result. */
export class RulePairs {
  readonly plan: RulePlan
  readonly result: RuleResult
  readonly clients: RuleSenders
  readonly servers: RuleSenders
  readonly destinations: readonly RuleDestination[]
  /** The sources that have an address. */
  readonly addressed: readonly RuleSource[]
  private readonly all: SourceSet
  private readonly withAddress: SourceSet
  private readonly deadlineMs: number

  constructor(plan: RulePlan, { clients, servers }: RuleSides, result: RuleResult, deadlineMs: number) {
    const { version } = clients.solver.list
    const sources = plan.sources.filter((one) => one.version === version)
    this.plan = plan
    this.result = result
    this.clients = clients
    this.servers = servers
    this.deadlineMs = deadlineMs
    this.destinations = plan.destinations.filter((one) => one.version === version)
    this.addressed = sources.filter((source) => source.interface !== undefined)
    this.all = clients.toSet(sources)
    this.withAddress = this.addressed.length === sources.length ? this.all : clients.toSet(this.addressed)
  }

  /** If there is none, these destinations count as skipped. */
  hasTime(destinations: readonly RuleDestination[]): boolean {
    if (performance.now() <= this.deadlineMs) return true
    for (const destination of destinations) this.result.skipped.push(destination)
    return false
  }

  count(): number {
    const countTo = (one: RuleDestination) => this.withoutOwn(this.selectSenders(one), getOwnName(one)).size
    return this.destinations.reduce((sum, one) => sum + countTo(one), 0)
  }

  solve(destination: RuleDestination, ip: string, kind: PacketKind): FlowOutcome {
    return this.follow(this.clients, this.selectSenders(destination), ip, kind)
  }

  follow({ solver }: RuleSenders, senders: SourceSet, ip: string, kind: PacketKind): FlowOutcome {
    const few = senders.size <= FEW_SENDERS ? solver.solveFew(ip, senders, kind) : undefined
    if (few?.ends.keys().every(({ stop, needsTrace }) => !stop && !needsTrace))
      for (const one of few.dependencies) this.result.dependencies?.add(one)
    else this.result.dependencies = undefined
    return few ?? solver.solve(ip, senders, kind)
  }

  /** Lists the ends of the packets to an address, with the sources on other nodes that end there. */
  listEnds(destination: RuleDestination, ip: string, kind: PacketKind): EndedSources[] {
    return this.selectEnds(destination, this.solve(destination, ip, kind))
  }

  selectEnds(destination: RuleDestination, { ends }: FlowOutcome): EndedSources[] {
    return [...ends].flatMap(([end, ended]) => {
      const others = this.withoutOwn(ended, getOwnName(destination))
      const members = end.stop ? others : this.withoutOwn(others, end.hostname)
      return members.isEmpty ? [] : [[end, members] as const]
    })
  }

  /** `rp_filter` cannot be evaluated for a node whose source address is not known. */
  doubtSource({ hostname, stop }: FlowEnd, members: SourceSet): PairResult | undefined {
    if (stop?.reason.code !== 'rp-filter' || members.findFirst(this.withAddress) !== undefined)
      return undefined
    return { verdict: 'unknown', reason: `rp_filter on ${hostname} needs a source address` }
  }

  toProblem(
    found: PairResult,
    members: SourceSet,
    destination: RuleDestination,
    packet?: RulePacket,
  ): RuleProblem {
    const { clients } = this
    return {
      ...found,
      port: packet?.request.transport?.destinationPort,
      pairs: members.size,
      example: { source: clients.getFirst(members), destination },
      listSources: () => clients.list(members),
      listDestinations: () => [destination],
    }
  }

  add(problem: RuleProblem | undefined): void {
    if (problem && problem.pairs > 0) this.result.problems.push(problem)
  }

  /** Two nodes talk in the IP versions that both have. */
  private selectSenders({ owner }: RuleDestination): SourceSet {
    return owner ? this.withAddress : this.all
  }

  private withoutOwn(sources: SourceSet, name: string | undefined): SourceSet {
    return name === undefined ? sources : sources.subtract(this.clients.solver.listOwn(name))
  }
}

export function toPairResult({ hostname, stop }: FlowStop, lead = ''): PairResult {
  const verdict = stop.verdict === 'dropped' ? 'failed' : 'unknown'
  return { verdict, culprit: hostname, reason: `${lead}${stop.reason.sentence}`, stop }
}

/** Either the masks on one link differ, or a subnet such as Docker's hides the destination's. */
export function doubtWiderSubnet(
  { hostname, stop }: FlowStop,
  { ip, attached }: RuleDestination,
): PairResult | undefined {
  if (attached.length === 0 || attached.some((one) => one.hostname === hostname)) return undefined
  const reason = `${hostname} ${getFact(stop, 'interface')} has a wider subnet for ${ip} than ${attached[0]!.hostname}`
  return { verdict: 'unknown', culprit: hostname, reason }
}
