import type { EvaluatedRule } from '../../network/expectations/intent/rule-evaluator.ts'
import type { RuleProblem } from '../../network/expectations/intent/rule-parts.ts'
import { labelFlow, type RulePlan } from '../../network/expectations/intent/rule-plan.ts'
import type { PathStop } from '../../network/forwarding/path.ts'
import { SourceSet } from '../../network/graph/source-set.ts'
import type { ExamplePacket } from '../../protocol/alerts/condition.ts'
import { ALL_PORTS, type IntentRule, includesPort, parsePortRange } from '../../settings/intent/schema.ts'
import type { PairList } from '../engine/types.ts'
import type { FailedFlow } from '../reachability/failed-pairs.ts'

/** Returns the packet of a problem as the arguments of a trace; nothing for a ping. */
export function toExamplePacket({ vlan, protocol, ports }: IntentRule, problem?: RuleProblem): ExamplePacket {
  if (vlan !== undefined) return { vlan: String(vlan) }
  if (!protocol || protocol === 'icmp') return {}
  const port = typeof problem?.port === 'number' ? problem.port : ports && parsePortRange(ports[0]!)[0]
  return { protocol, ...(port && { port: String(port) }) }
}

/** Lets a flow be diagnosed like the pings on its path, so that one fault has one name. */
export function toFailedFlows(plan: RulePlan, problem: RuleProblem, stop: PathStop): FailedFlow[] {
  const { example, culprit: hostname = example.source.hostname, isReply } = problem
  const sources = problem.listSources()
  const flow = {
    name: plan.rule.name,
    label: labelFlow(plan, problem),
    packet: toExamplePacket(plan.rule, problem),
  }
  return problem.listDestinations().map(({ owner, host, attached, prefix, target, ip }) => ({
    end: { hostname, stop },
    destination: {
      hostname: (owner ?? host ?? attached[0])?.hostname ?? hostname,
      vrf: (owner ?? host ?? example.source).vrf,
      ip,
      ...(!owner && { name: prefix ? target : ip }),
    },
    sources,
    members: SourceSet.of(sources, () => true),
    ...(isReply && { isReply }),
    flow,
  }))
}

/** The samples of a range depend on the filters, so its lost ports are listed apart from its sources. */
export function listLostPairs({ rule, samples }: EvaluatedRule, problem: RuleProblem): PairList[] {
  const from = problem.listSources().map(({ hostname, ip }) => `${hostname} ${ip}`)
  const { port } = problem
  return (rule.ports ?? [ALL_PORTS]).flatMap((range) => {
    const [first, last] = parsePortRange(range)
    const isSample = typeof port === 'number' && problem.entrance === undefined
    if (isSample && !includesPort([range], port)) return []
    const start = isSample ? port : first
    const end = isSample ? Math.min(last + 1, ...samples.filter((one) => one > port)) : last + 1
    const ports = Array.from({ length: isSample || rule.ports ? end - start : 0 }, (_, i) => start + i)
    return [
      [`${rule.name} ${range}`, ports] as const,
      ...problem.listDestinations().map(({ ip }) => [`${rule.name} ${range} ${ip}`, from] as const),
    ]
  })
}
