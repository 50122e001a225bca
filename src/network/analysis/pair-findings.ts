/** Sums up the pairs that a failure loses, by their reason. */
import type { Steps } from '../../base/steps.ts'
import { formatShortList } from '../../base/text/format/short-list.ts'
import { isPrivate } from '../../base/text/net/ip.ts'
import type { Sender } from '../evaluate/expectation.ts'
import { MAX_PORT_SAMPLES, PacketSampler } from '../expectations/intent/rule-packets.ts'
import { getOwnName } from '../expectations/intent/rule-pairs.ts'
import { labelFlow, type RulePlan } from '../expectations/intent/rule-plan.ts'
import { SenderIndex } from '../expectations/intent/rule-senders.ts'
import { type FlowEndpoint, getEndpointName } from '../graph/endpoints.ts'
import type { ImpactFinding, PairResult } from './failure.ts'
import type { ImpactContext } from './impact-context.ts'
import {
  expectEndpointPairs,
  expectFlow,
  findHostGroup,
  type ImpactExpectation,
} from './impact-expectations.ts'
import { assessPairs, type LostPairs, OUTCOMES, type PairCode, type PairListener } from './pair-impact.ts'

export interface PairImpact {
  readonly counts: Readonly<Record<PairResult, number>>
  readonly findings: readonly ImpactFinding[]
  /** The destinations that the findings cover. */
  readonly reportedIps: ReadonlySet<string>
}

/** Assesses the round trips among loopbacks, VTEPs and hosts. */
export function* assessEndpoints(context: ImpactContext, onPair?: PairListener): Steps<PairImpact> {
  const expectations = ([4, 6] as const).flatMap((version) => expectEndpointPairs(context, version))
  const { survivors, losses } = yield* assessPairs(context, expectations, onPair)
  const counts = { cut: 0, reconvergence: 0, unknown: 0, survives: survivors }
  const lossCounts = new Map<FlowEndpoint, number>()
  const count = (end: FlowEndpoint, pairs: number) => lossCounts.set(end, (lossCounts.get(end) ?? 0) + pairs)
  for (const { target, code, sources } of losses) {
    counts[OUTCOMES[code].result] += sources.length
    count(target.ends[0]!, sources.length)
    for (const source of sources) count(source, 1)
  }
  const findings = [...Map.groupBy(losses, ({ code }) => code).values()].map((alike) =>
    describeEndpoints(context, alike, lossCounts),
  )
  return { counts, findings, reportedIps: new Set(losses.map(({ target }) => target.ip)) }
}

/** @param lossCounts the number of pairs that each endpoint loses, for any reason */
function describeEndpoints(
  context: ImpactContext,
  alike: readonly LostPairs[],
  lossCounts: ReadonlyMap<FlowEndpoint, number>,
): ImpactFinding {
  const { code, target, sources } = alike.at(-1)!
  const measureIsland = (end: FlowEndpoint) =>
    code === 'no-cabling' && !findHostGroup(context, end)?.isDetached
      ? context.findIsland(end.hostname).size
      : 0
  // The end on the smaller island, or else the one that loses more, is the one behind the failure.
  const choose = (a: FlowEndpoint, b: FlowEndpoint) =>
    (measureIsland(b) - measureIsland(a) || lossCounts.get(a)! - lossCounts.get(b)!) > 0 ? a : b
  const behind = new Set<FlowEndpoint>()
  for (const lost of alike)
    for (const source of lost.sources) behind.add(choose(source, lost.target.ends[0]!))
  const nodes = new Set(
    behind.values().flatMap((end) => findHostGroup(context, end)?.names ?? [end.hostname]),
  )
  const pairs = alike.reduce((sum, lost) => sum + lost.sources.length, 0)
  const example = `${getEndpointName(sources.at(-1)!)} to ${target.ip}`
  return { ...OUTCOMES[code], code, nodes: [...nodes], pairs, example }
}

/** One pair of a flow that does not survive. */
interface FlowLoss {
  readonly code: PairCode
  readonly example: string
}

/** Names the declared and learned flows that work now, and would not survive. */
export function* assessFlows(context: ImpactContext, plans: readonly RulePlan[]): Steps<ImpactFinding[]> {
  if (plans.length === 0) return []
  const senders = new SenderIndex(context, plans)
  const sampler = new PacketSampler(context.snapshot, context)
  const codes = Object.keys(OUTCOMES)
  const worst = new Map<RulePlan, FlowLoss>()
  const unsampled: RulePlan[] = []
  for (const plan of plans.filter(({ rule }) => rule.kind === 'reach')) {
    const packets = sampler.list(plan.rule)
    if (packets.length > MAX_PORT_SAMPLES) unsampled.push(plan)
    for (const packet of packets.slice(0, MAX_PORT_SAMPLES))
      for (const version of new Set(plan.destinations.map((one) => one.version))) {
        const expectation = expectFlow(context, plan, senders.get(plan, version), packet)
        const { losses } = yield* assessPairs(context, [expectation])
        for (const loss of listFlowLosses(expectation, losses)) {
          const known = worst.get(plan)
          if (!known || codes.indexOf(loss.code) < codes.indexOf(known.code)) worst.set(plan, loss)
        }
      }
  }
  const findings = [...Map.groupBy(worst.keys(), (plan) => worst.get(plan)!.code)].map(([code, alike]) => ({
    ...describeFlows(alike, OUTCOMES[code]),
    example: worst.get(alike[0]!)!.example,
  }))
  const reason = `filters divide the ports into more than ${MAX_PORT_SAMPLES} ranges, and the rest were not assessed`
  return unsampled.length > 0
    ? [...findings, describeFlows(unsampled, { result: 'unknown', reason })]
    : findings
}

/** A source outside may come in by any entry, and the network's own routers may find another. */
function listFlowLosses({ senders, answered }: ImpactExpectation, losses: readonly LostPairs[]): FlowLoss[] {
  if (losses.length === 0) return []
  const outside = answered
    .list()
    .flatMap((i) => (senders.endpoints[i]!.isOutside ? senders.endpoints[i]! : []))
  const toEntry = ({ name, hostname, ingress }: FlowEndpoint) => `${name} ${hostname} ${ingress}`
  return [...Map.groupBy(losses, ({ target }) => target)].flatMap(([{ ip }, some]) => {
    const closed = new Set(some.flatMap(({ sources }) => sources.map(toEntry)))
    const spared = new Set(outside.filter((one) => !closed.has(toEntry(one))).map(({ name }) => name))
    const toLoss = (source: Sender, code: PairCode): FlowLoss => ({
      code: source.isOutside && isPrivate(source.ip) ? 'no-next-hop' : code,
      example: `${getEndpointName(source)} to ${ip}`,
    })
    return some.flatMap(({ code, sources }) =>
      sources.filter(({ name }) => !spared.has(name)).map((source) => toLoss(source, code)),
    )
  })
}

function describeFlows(
  plans: readonly RulePlan[],
  { result, reason }: Pick<ImpactFinding, 'result' | 'reason'>,
): ImpactFinding {
  return {
    result,
    code: 'flow',
    nodes: plans.flatMap(({ destinations }) => destinations.flatMap((one) => getOwnName(one) ?? [])),
    reason: `${plans.length === 1 ? 'flow' : 'flows'} ${formatShortList(plans.map((plan) => labelFlow(plan)))}: ${reason}`,
    flows: plans.map(({ rule }) => rule.name),
  }
}
