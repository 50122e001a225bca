import type { ExamplePacket } from '../../contracts/alerts/condition.ts'
import { type IntentRule, parsePortRange } from '../../contracts/settings/intent.ts'
import type { RuleProblem } from '../../network/expectations/intent/rule-parts.ts'
import { labelFlow, type RulePlan } from '../../network/expectations/intent/rule-plan.ts'
import type { PathStop } from '../../network/forwarding/path.ts'
import { SourceSet } from '../../network/graph/source-set.ts'
import type { FailedFlow } from '../reachability/culprits.ts'

/** Returns the packet of a problem as the arguments of a trace; nothing for a ping. */
export function toExamplePacket({ protocol, ports }: IntentRule, problem?: RuleProblem): ExamplePacket {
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
