/** Lets the probes of a rule overrule the model. */

import { parsePrefix } from '../../base/text/net/ip.ts'
import { formatPort } from '../../network/cabling/ports.ts'
import { isSizeDrop } from '../../network/expectations/intent/reach-evaluator.ts'
import type { EvaluatedRule } from '../../network/expectations/intent/rule-evaluator.ts'
import { getOwnName } from '../../network/expectations/intent/rule-pairs.ts'
import type {
  RuleDestination,
  RuleProblem,
  RuleSource,
} from '../../network/expectations/intent/rule-parts.ts'
import { isListening } from '../../network/expectations/socket-usage.ts'
import { getEndpointName } from '../../network/graph/endpoints.ts'
import type { NetworkState } from '../../network/state/network-state.ts'
import { FLOW_PROBE_STATES, type FlowProbeState, flowProbeTable } from '../../tables/l3/probe.ts'

/** An agent misses a listener after two samples, long after a probe does. */
const LISTENER_LAG_MS = 45_000

export const NOT_PROBED = 'no source probes it'

interface ProbeResult {
  readonly source: RuleSource
  readonly state: FlowProbeState
  /** The address that it is sent from. A node may have several. */
  readonly address: unknown
  readonly ageMs: number
}

export interface ProbedRule extends EvaluatedRule {
  readonly probes?: readonly ProbeResult[]
  /** What the model has found, and packets have disproved. */
  readonly refuted?: readonly RuleProblem[]
}

export function applyProbes(snapshot: NetworkState, evaluated: EvaluatedRule): ProbedRule {
  if (!evaluated.rule.probe) return evaluated
  const probes = listResults(snapshot, evaluated)
  const selectProbes = (problem: RuleProblem) => {
    const senders = new Set(problem.listSources().map(getEndpointName))
    return probes.filter(({ source }) => senders.has(source.hostname))
  }
  // A filter that rejects a connection looks like a closed port.
  const isRefuted = (problem: RuleProblem) => {
    const own = selectProbes(problem)
    if (problem.verdict === 'unknown') return own.length > 0
    const same = own.filter(({ address }) => problem.listSources().some(({ ip }) => ip === address))
    return !isSizeDrop(problem.stop) && same.length > 0 && same.every(({ state }) => state === 'ok')
  }
  const problems = evaluated.problems.filter((one) => !isRefuted(one))
  const explained = new Set(problems.filter(({ verdict }) => verdict === 'failed').flatMap(selectProbes))
  const doubted = new Set(evaluated.problems.flatMap(selectProbes))
  const [destination] = evaluated.destinations as [RuleDestination]
  const found = probes.flatMap((result): RuleProblem | [] => {
    const { source, state } = result
    if (state === 'ok' || state === 'lossy' || explained.has(result)) return []
    const port = Number(evaluated.rule.ports?.[0])
    const isClosed =
      state === 'refused' &&
      !(result.ageMs > LISTENER_LAG_MS && destination.owner && isListening(snapshot, destination.owner, port))
    return {
      verdict: 'failed',
      probe: isClosed ? 'refused' : 'down',
      reason: isClosed
        ? describeClosedPort(destination, port)
        : describeLoss(evaluated, state, doubted.has(result)),
      pairs: 1,
      example: { source, destination },
      listSources: () => [source],
      listDestinations: () => [destination],
    }
  })
  const refuted = evaluated.problems.filter((one) => one.verdict === 'failed' && isRefuted(one))
  return { ...evaluated, problems: [...problems, ...found], probes, refuted }
}

export const describeClosedPort = (destination: RuleDestination, port: number): string =>
  `not the network: packets arrive, but nothing listens on ${getOwnName(destination) ?? destination.ip} port ${port}`

export const describeRefuted = ({ reason }: RuleProblem): string =>
  `probes arrive, and are believed, although by the model ${reason}`

function describeLoss({ exit }: EvaluatedRule, state: FlowProbeState, isUnknown: boolean): string {
  if (exit) return `probes are lost beyond the exit ${formatPort(exit)}`
  const lead = `probes ${state === 'refused' ? 'are rejected' : 'get no reply'}`
  return `${lead}, ${isUnknown ? 'and the model cannot follow them' : 'although the model delivers them'}`
}

function listResults(snapshot: NetworkState, { rule, sources, destinations }: EvaluatedRule): ProbeResult[] {
  const { ip, version } = destinations[0] ?? {}
  const port = rule.ports ? Number(rule.ports[0]) : null
  const nodes = sources.filter((one) => one.name === undefined && one.version === version)
  return [...Map.groupBy(nodes, ({ hostname }) => hostname)].flatMap(([hostname, own]) =>
    snapshot.findRows(flowProbeTable, hostname, 'target', ip).flatMap(({ row, agentTime }) => {
      const state = FLOW_PROBE_STATES.find((one) => one === row.state)
      const isByName = rule.sources.some((item) => !parsePrefix(item))
      const source = own.find((one) => one.vrf === row.vrf && (isByName || one.ip === row.source))
      return state && source && row.port === port
        ? { source, state, address: row.source, ageMs: snapshot.at - agentTime }
        : []
    }),
  )
}
