import type { EvaluationContext } from '../../evaluate/context.ts'
import type { Deadline } from '../../evaluate/deadline.ts'
import type { EndedSources } from '../../evaluate/gap-crossing.ts'
import { evaluateOneWay } from '../../evaluate/one-way.ts'
import type { NetworkExit } from '../../forwarding/path.ts'
import { getFact } from '../../forwarding/stop-traits.ts'
import type { FlowEnd, FlowStop } from '../../graph/elements.ts'
import type { PacketKind } from '../../graph/packet-kinds.ts'
import { withAnyTtl } from '../../graph/packet-kinds.ts'
import type { SourceSet } from '../../graph/source-set.ts'
import type { RulePacket } from './rule-packets.ts'
import type { RuleDestination, RuleProblem } from './rule-parts.ts'
import type { RulePlan } from './rule-plan.ts'
import type { RuleSenders, RuleSides } from './rule-senders.ts'

export type PairResult = Pick<
  RuleProblem,
  'verdict' | 'culprit' | 'reason' | 'stop' | 'isAcrossGap' | 'translatedTo'
>

export interface RuleResult {
  pairs: number
  readonly problems: RuleProblem[]
  /** The ports that were followed. Each stands for those up to the next. */
  readonly samples: readonly number[]
  /** The destinations that there was no time for. */
  readonly skipped: RuleDestination[]
  /** True while every packet is delivered unchanged, which the graphs alone decide. */
  isPlain?: boolean
  /** Where some of the packets leave for a destination outside. */
  exit?: NetworkExit
  /** Set if NAT changes some of them. */
  isTranslated?: true
}

export const getOwnName = ({ owner, host }: RuleDestination): string | undefined =>
  owner?.hostname ?? host?.name

/** The pairs of a rule in one IP version. It adds what is found about them to the rule's result. */
export class RulePairs {
  readonly plan: RulePlan
  readonly result: RuleResult
  readonly clients: RuleSenders
  readonly servers: RuleSenders
  readonly destinations: readonly RuleDestination[]
  /** The sources that have an address. */
  readonly withAddress: SourceSet
  private readonly all: SourceSet
  private readonly deadline: Deadline

  constructor(plan: RulePlan, { clients, servers }: RuleSides, result: RuleResult, deadline: Deadline) {
    const { version } = clients.list
    const sources = plan.sources.filter((one) => one.version === version)
    this.plan = plan
    this.result = result
    this.clients = clients
    this.servers = servers
    this.deadline = deadline
    this.destinations = plan.destinations.filter((one) => one.version === version)
    const addressed = sources.filter((source) => source.interface !== undefined)
    this.all = clients.toSet(sources)
    this.withAddress = addressed.length === sources.length ? this.all : clients.toSet(addressed)
  }

  /** If there is none, these destinations count as skipped. */
  hasTime(destinations: readonly RuleDestination[]): boolean {
    if (this.deadline.hasTime()) return true
    for (const destination of destinations) this.result.skipped.push(destination)
    return false
  }

  count(): number {
    const countTo = (one: RuleDestination) => this.withoutOwn(this.selectSenders(one), getOwnName(one)).size
    return this.destinations.reduce((sum, one) => sum + countTo(one), 0)
  }

  /** Lists the ends of the packets to an address, with the sources on other nodes that end there. */
  listEnds(
    context: EvaluationContext,
    destination: RuleDestination,
    ip: string,
    kind: PacketKind,
  ): EndedSources[] {
    const transmission = {
      senders: this.clients,
      sources: this.selectSenders(destination),
      kind: withAnyTtl(kind),
    }
    return evaluateOneWay(context, transmission, { ip, owners: [] }).flatMap(({ end, sources: ended }) => {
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
      listSources: () => clients.listMembers(members),
      listDestinations: () => [destination],
    }
  }

  add(problem: RuleProblem | undefined): void {
    if (problem && problem.pairs > 0) this.result.problems.push(problem)
  }

  /** Two nodes talk in the IP versions that both have. */
  selectSenders({ owner }: RuleDestination): SourceSet {
    return owner ? this.withAddress : this.all
  }

  withoutOwn(sources: SourceSet, name: string | undefined): SourceSet {
    return name === undefined ? sources : sources.without(this.clients.list.listOwnIndexes(name))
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
