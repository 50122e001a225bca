import { formatShortList } from '../../text/format/short-list.ts'
import { isPrivate } from '../../text/net/ip.ts'
import { MAX_PORT_SAMPLES, PacketSampler, type RulePacket } from '../expectations/intent/rule-packets.ts'
import { getOwnName } from '../expectations/intent/rule-pairs.ts'
import type { RuleSource } from '../expectations/intent/rule-parts.ts'
import { labelFlow, type RulePlan } from '../expectations/intent/rule-plan.ts'
import { type RuleSides, SenderIndex } from '../expectations/intent/rule-senders.ts'
import { type FlowEndpoint, getEndpointName } from '../graph/endpoints.ts'
import { OUTSIDE } from './cabling-islands.ts'
import type { ImpactFinding } from './failure.ts'
import type { ImpactContext } from './impact-context.ts'
import { assessPair, listChanges, OUTCOMES, type PairCode, type PairSide, SAFE } from './pair-impact.ts'

/** Names the declared and learned flows that work now, and would not survive. */
export function* assessFlows(
  context: ImpactContext,
  plans: readonly RulePlan[],
): Generator<void, ImpactFinding[]> {
  if (plans.length === 0) return []
  const [senders, sampler] = [new SenderIndex(context, plans), new PacketSampler(context.snapshot, context)]
  const codes = Object.keys(OUTCOMES) as PairCode[]
  const losses: { readonly plan: RulePlan; readonly code: PairCode; readonly example: string }[] = []
  const unsampled: RulePlan[] = []
  for (const plan of plans.filter(({ rule }) => rule.kind === 'reach')) {
    const examples = new Map<PairCode, string>()
    const packets = sampler.list(plan.rule)
    if (packets.length > MAX_PORT_SAMPLES) unsampled.push(plan)
    for (const packet of packets.slice(0, MAX_PORT_SAMPLES))
      for (const version of new Set(plan.destinations.map((one) => one.version)))
        yield* assessPacket(context, plan, senders.get(plan, version), packet, examples)
    const code = codes.find((one) => examples.has(one))
    if (code) losses.push({ plan, code, example: examples.get(code)! })
  }
  const reason = `filters divide the ports into more than ${MAX_PORT_SAMPLES} ranges, and the rest were not assessed`
  return [
    ...[...Map.groupBy(losses, ({ code }) => code)].map(([code, alike]) => ({
      ...toFinding(
        alike.map(({ plan }) => plan),
        OUTCOMES[code],
      ),
      example: alike[0]!.example,
    })),
    ...(unsampled.length > 0 ? [toFinding(unsampled, { result: 'unknown', reason })] : []),
  ]
}

function toFinding(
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

/** Adds one pair for each result. What a failed node sends, and a failed router receives, does not count. */
function* assessPacket(
  context: ImpactContext,
  { rule, sources, destinations }: RulePlan,
  { clients, servers }: RuleSides,
  packet: RulePacket,
  examples: Map<PairCode, string>,
): Generator<void> {
  const { graphs, failure, endpoints, ownIps, hostGroups } = context
  const { version } = clients.solver.list
  const isFailed = (end: FlowEndpoint) => end.name === undefined && failure.nodes.has(end.hostname)
  const findGroup = (end?: FlowEndpoint) =>
    end?.name && hostGroups.find(({ names }) => names.includes(end.ip))
  const senders = sources.filter((one) => one.version === version && one.interface && !isFailed(one))
  const targets = destinations.filter(
    ({ version: own, ip, owner, prefix, attached }) =>
      own === version &&
      !(prefix && attached.length > 0) &&
      (!ownIps.has(ip) || (rule.ports && owner && !endpoints.routerNames.has(owner.hostname))),
  )
  const [asking, answering] = [clients.toSet(senders), servers.toSet(targets.flatMap((one) => one.repliers))]
  const replies = new Map<RuleSource, Uint8Array>()
  for (const source of answering.isEmpty ? [] : senders) {
    replies.set(
      source,
      listChanges(context, servers.solver, graphs.getGraph(source.ip), packet.reply, answering),
    )
    yield
  }
  for (const { ip, owner, host, repliers } of targets) {
    const requests = listChanges(context, clients.solver, graphs.getGraph(ip), packet.request, asking)
    const server = owner ?? host
    const ends = server
      ? [server]
      : context.network.findPortsByIp(ip).map((port) => ({ ...port, vrf: '', ip }))
    const isAnswered = server && repliers.length > 0 && !failure.nodes.has(server.hostname)
    const owners = (ends.length > 0 ? ends : [{ hostname: OUTSIDE, vrf: '', ip }]).map(
      (endpoint): PairSide => ({
        endpoint: (findGroup(host) || undefined)?.endpoint ?? endpoint,
        index: isAnswered ? servers.findIndex(server) : 0,
        isFailed: false,
        group: findGroup(host) || undefined,
        requests,
        replies: UNCHECKED,
      }),
    )
    const lost = new Map<RuleSource, PairCode>()
    for (const source of senders) {
      const [index, group] = [clients.findIndex(source), findGroup(source) || undefined]
      // A host without an agent may move to another gateway, which its pairs have assessed.
      if (group && !group.isDetached && group.endpoint?.hostname !== source.hostname) continue
      const from = { endpoint: source, index, replies: isAnswered ? replies.get(source)! : UNCHECKED }
      const found = assessPair(context, from, owners)
      const code = found && (group?.isDetached || (server && isFailed(server))) ? 'no-cabling' : found
      if (code && code !== 'survives')
        lost.set(source, source.isOutside && isPrivate(source.ip) ? 'no-next-hop' : code)
    }
    // A source outside may come in by any entry, and the network's own routers may find another.
    const toEntry = ({ name, hostname, ingress }: RuleSource) => `${name} ${hostname} ${ingress}`
    const closed = new Set(lost.keys().map(toEntry))
    const spared = new Set<unknown>(
      senders.flatMap((one) => (one.isOutside && !closed.has(toEntry(one)) ? one.name : [])),
    )
    for (const [source, code] of lost)
      if (!spared.has(source.name) && !examples.has(code))
        examples.set(code, `${getEndpointName(source)} to ${ip}`)
    yield
  }
}

const UNCHECKED = Uint8Array.of(SAFE)
