import { formatPort } from '../../network/cabling/ports.ts'
import { searchForward } from '../../network/evaluate/trace-search.ts'
import { traceSteps } from '../../network/evaluate/trace-steps.ts'
import { Baseline } from '../../network/expectations/baseline.ts'
import { listLostHosts } from '../../network/expectations/host-ports.ts'
import type { EvaluatedRule } from '../../network/expectations/intent/rule-evaluator.ts'
import { selectSourcePort } from '../../network/expectations/intent/rule-packets.ts'
import { getOwnName } from '../../network/expectations/intent/rule-pairs.ts'
import type { RuleProblem, RuleSource, RuleTrace } from '../../network/expectations/intent/rule-parts.ts'
import { finishSearch } from '../../network/expectations/intent/trace-evaluator.ts'
import { isListening } from '../../network/expectations/socket-usage.ts'
import { warnOfUnread } from '../../network/forwarding/bypasses.ts'
import type { Transport } from '../../network/forwarding/packet.ts'
import type { TracePath } from '../../network/forwarding/path.ts'
import { findUnverifiedWarning } from '../../network/forwarding/stop-traits.ts'
import { getEndpointName } from '../../network/graph/endpoints.ts'
import { findPaths } from '../../network/graph/path-model.ts'
import type { NetworkState } from '../../network/state/network-state.ts'
import type { ExamplePath } from '../../protocol/alerts/condition.ts'
import { listDistinct } from '../reachability/stop-diagnosis.ts'
import { toExamplePacket } from './failed-flows.ts'
import { explainIncomplete } from './intent-rules.ts'
import { isOutOfSight } from './learned-flows.ts'
import { describeClosedPort, describeRefuted, NOT_PROBED, type ProbedRule } from './probe-verdicts.ts'

/** Worst first. `unverified` is delivery as far as agents see. */
export const FLOW_STATES = [
  'dropped',
  'lost',
  'lost outside',
  'not listening',
  'no endpoints',
  'unknown',
  'unverified',
  'gone',
  'delivered',
] as const

export interface FlowStatus {
  readonly state: (typeof FLOW_STATES)[number]
  readonly reason: string | null
  /** The nodes on one path of one pair, which is a failing one if there is any. */
  readonly path: readonly string[]
  readonly examplePath: ExamplePath | null
}

const findWorst = ({ problems }: EvaluatedRule): RuleProblem | undefined =>
  problems.find(({ verdict }) => verdict === 'failed') ??
  problems.find((one) => !isOutOfSight(one)) ??
  problems[0]

/** Sums up a `reach` rule or a learned flow. Only a trace knows the rules that the graph has to pass. */
export function describeFlow(snapshot: NetworkState, evaluated: ProbedRule): FlowStatus {
  const { rule, sources, destinations } = evaluated
  const problem = findWorst(evaluated)
  const isExample = ({ source, destination }: RuleTrace) =>
    !problem || (source === problem.example.source && destination === problem.example.destination)
  const trace = evaluated.traces?.find(isExample)
  if (trace) return describeTrace(snapshot, evaluated, trace)
  const destination = problem?.example.destination ?? destinations[0]
  const isSender = (one: RuleSource) =>
    one.version === destination?.version && getEndpointName(one) !== getOwnName(destination)
  const source = problem?.example.source ?? sources.find(isSender)
  if (!source || !destination) return { ...classifyFlow(snapshot, evaluated), path: [], examplePath: null }
  const packet = toExamplePacket(rule, problem)
  const transport: Transport | undefined = packet.protocol && {
    protocol: packet.protocol,
    sourcePort: selectSourcePort(rule),
    destinationPort: packet.port ? Number(packet.port) : undefined,
  }
  const sent = { source: source.interface && source.ip, destination: destination.ip, transport }
  const { network } = findPaths(snapshot)
  const findPath = (verdict?: string) =>
    traceSteps(network, source, sent).find((one) => one && one.end.verdict === (verdict ?? one.end.verdict))
  const path =
    (!problem?.isReply && problem?.stop?.verdict === 'dropped' && findPath('dropped')) || findPath()
  const agentHops = path?.hops.filter(({ hostname }) => !network.isPolled(hostname))
  return {
    ...classifyFlow(snapshot, evaluated, path && warnOfUnread(network, path, agentHops)),
    path: listDistinct([getEndpointName(source), ...(path?.hops ?? []).map(({ hostname }) => hostname)]),
    examplePath: {
      from: source.interface ? source.ip : source.hostname,
      to: destination.ip,
      vrf: source.vrf,
      ...packet,
    },
  }
}

function describeTrace(snapshot: NetworkState, evaluated: ProbedRule, trace: RuleTrace): FlowStatus {
  const { source, destination, request } = trace
  const [path] = finishSearch(searchForward(findPaths(snapshot).network, request)).paths
  const packet = toExamplePacket(evaluated.rule, findWorst(evaluated))
  return {
    ...classifyFlow(snapshot, evaluated, path),
    path: listDistinct([getEndpointName(source), ...(path?.hops ?? []).map(({ hostname }) => hostname)]),
    examplePath: { from: request.from, to: destination.ip, vrf: source.vrf, ...packet },
  }
}

export function classifyFlow(
  snapshot: NetworkState,
  evaluated: ProbedRule,
  path?: TracePath,
): Pick<FlowStatus, 'state' | 'reason'> {
  const { exit, probes = [], refuted = [] } = evaluated
  const problem = findWorst(evaluated)
  const isService = evaluated.learned?.kind === 'kube'
  if (isService && evaluated.destinations.length === 0)
    return { state: 'no endpoints', reason: 'no pod is ready, which raises no alert' }
  if (isService && evaluated.rule.since === undefined && problem?.verdict === 'failed')
    return { state: 'dropped', reason: `${problem.reason}; it is not in the baseline, so it raises no alert` }
  if (problem?.verdict === 'failed') {
    const state = { refused: 'not listening', down: exit ? 'lost outside' : 'lost', none: 'dropped' } as const
    return { state: state[problem.probe ?? 'none'], reason: problem.reason }
  }
  if (evaluated.learned && !isService && evaluated.pairs === 0) {
    const lost = listLostHosts(snapshot, Baseline.of(snapshot.baseline))
    const port = lost.find(({ ip }) => ip === evaluated.learned!.ip)
    if (port) return { state: 'dropped', reason: `${formatPort(port)}, the port of its server, is down` }
    return { state: 'gone', reason: 'its server or its clients have left' }
  }
  const unknown =
    explainIncomplete(evaluated) ??
    (problem && !(evaluated.learned ? isOutOfSight(problem) : problem.isAcrossGap)
      ? problem.reason
      : undefined)
  if (unknown) return { state: 'unknown', reason: unknown }
  if (probes.some(({ state }) => state === 'lossy'))
    return { state: 'unverified', reason: 'a recent probe has failed' }
  if (!problem && probes.length > 0)
    return { state: 'delivered', reason: refuted[0] ? describeRefuted(refuted[0]) : null }
  const closed = findClosedPort(snapshot, evaluated)
  if (closed && !problem) return { state: 'not listening', reason: closed }
  const doubt =
    (evaluated.probes?.length === 0 ? NOT_PROBED : problem?.reason) ??
    (exit && `delivered to the exit ${formatPort(exit)}, beyond which no agent sees`) ??
    (evaluated.sources.some((one) => one.isOutside) ? 'no agent sees its way to the network' : undefined) ??
    (path && findUnverifiedWarning(path)?.sentence)
  return { state: doubt ? 'unverified' : 'delivered', reason: doubt ?? null }
}

/** A range says what must pass, and not that something listens on all of it. */
function findClosedPort(
  snapshot: NetworkState,
  { rule, destinations, isTranslated }: EvaluatedRule,
): string | undefined {
  const ports = rule.protocol === 'tcp' ? (rule.ports ?? []).map(Number).filter(Number.isInteger) : []
  for (const destination of destinations) {
    const { owner, ip } = destination
    if (!owner || (isTranslated && owner.ip === ip)) continue
    const port = ports.find((one) => isListening(snapshot, owner, one) === false)
    if (port !== undefined) return describeClosedPort(destination, port)
  }
  return undefined
}
