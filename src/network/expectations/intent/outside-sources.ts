import type { ForwardingView } from '../../forwarding/forwarding-view.ts'
import { isHandedOver, mayTake } from '../../forwarding/gaps.ts'
import { getEndpointName } from '../../graph/endpoints.ts'
import type { RuleDestination, RuleProblem, RuleSource } from './rule-parts.ts'
import type { RulePlan } from './rule-plan.ts'

const identify = ({ hostname, ingress, ip }: RuleSource) => `${hostname} ${ingress} ${ip}`

/**
 * No agent sees by which entry a source outside comes in, or which addresses of the Internet are clients. So
 * it fails only if it does at every entry that leads to the destination, and with every address.
 */
export function evaluateOutsideSources(
  network: ForwardingView,
  { sources }: RulePlan,
  problems: RuleProblem[],
): RuleProblem[] {
  const byName = Map.groupBy(
    problems.length > 0 ? sources.filter((one) => one.isOutside) : [],
    getEndpointName,
  )
  if (byName.size === 0) return problems
  const { gateways } = network.recall()
  const single = problems.flatMap((problem) =>
    problem.listDestinations().map((destination) => ({ problem, destination })),
  )
  return [...Map.groupBy(single, ({ destination }) => destination)].flatMap(([destination, all]) => {
    const select = (some: typeof all) =>
      new Set(some.flatMap(({ problem }) => problem.listSources().map(identify)))
    // An entry that hands the packets back is not the one that they take.
    const isFinal = ({ verdict, stop, isReply }: RuleProblem) =>
      verdict === 'failed' || (!isReply && isHandedOver(stop))
    const sourcesByVerdict = {
      unknown: select(all),
      failed: select(all.filter(({ problem }) => isFinal(problem))),
    }
    const mayLead = ({ hostname, ingress }: RuleSource) =>
      mayTake(network, { hostname, interface: ingress! }, destination.ip, gateways)
    return all.flatMap(({ problem }) => {
      const stands = (source: RuleSource) => {
        const entries = byName.get(source.name!)!
        const leading = entries.filter(mayLead)
        if (leading.length === 0 ? destination.attached.length === 0 : !mayLead(source)) return false
        return (leading.length > 0 ? leading : entries).every((one) =>
          sourcesByVerdict[problem.verdict].has(identify(one)),
        )
      }
      return narrow(
        problem,
        problem.listSources().filter((one) => !one.isOutside || stands(one)),
        destination,
      )
    })
  })
}

function narrow(
  problem: RuleProblem,
  sources: readonly RuleSource[],
  destination: RuleDestination,
): RuleProblem[] {
  const lists = { listSources: () => sources, listDestinations: () => [destination] }
  return sources[0]
    ? [{ ...problem, ...lists, pairs: sources.length, example: { source: sources[0], destination } }]
    : []
}
