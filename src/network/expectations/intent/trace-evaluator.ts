/** Runs the traces of a rule, and turns their paths into its problems. */

import type { Deadline } from '../../evaluate/deadline.ts'
import { isAtHost } from '../../evaluate/expectation.ts'
import {
  searchForward,
  searchReturn,
  type TracedPaths,
  type TraceSearch,
} from '../../evaluate/trace-search.ts'
import { MAX_TRACE_STEPS } from '../../evaluate/trace-steps.ts'
import type { ForwardingView } from '../../forwarding/forwarding-view.ts'
import type { LagDetector } from '../../forwarding/lag-detector.ts'
import { getLastHop, type TracePath } from '../../forwarding/path.ts'
import { identifyStop } from '../../forwarding/stop-traits.ts'
import { type PairResult, type RuleResult, toPairResult } from './rule-pairs.ts'
import type { RuleProblem, RuleTrace } from './rule-parts.ts'
import type { RulePlan } from './rule-plan.ts'
import { isOnSubnet } from './violation-search.ts'

type TraceFault = PairResult & Pick<RuleProblem, 'isReply' | 'isLimit'>

export function finishSearch(search: TraceSearch): TracedPaths {
  for (let steps = 0; ; steps++) {
    const { done, value } = search.next(steps > MAX_TRACE_STEPS)
    if (done) return value
  }
}

export class TraceEvaluator {
  private readonly network: ForwardingView
  private readonly lag: LagDetector
  private readonly deadline: Deadline

  constructor(network: ForwardingView, lag: LagDetector, deadline: Deadline) {
    this.network = network
    this.lag = lag
    this.deadline = deadline
  }

  evaluate(plan: RulePlan): RuleResult {
    const { traces = [] } = plan
    const result: RuleResult = { pairs: traces.length, problems: [], skipped: [], samples: [] }
    const found: { trace: RuleTrace; fault: TraceFault }[] = []
    for (const trace of traces) {
      if (!this.deadline.hasTime()) result.skipped.push(trace.destination)
      else for (const fault of this.listFaults(plan, trace)) found.push({ trace, fault })
    }
    const groups = Map.groupBy(found, ({ trace, fault }) =>
      [trace.destination.ip, fault.isReply, fault.stop ? identifyStop(fault.stop) : fault.reason].join(),
    )
    for (const alike of groups.values()) {
      const { trace, fault } = alike[0]!
      const { source, destination } = trace
      const sources = [...new Set(alike.map((one) => one.trace.source))]
      result.problems.push({
        ...fault,
        port: trace.request.packet?.transport?.destinationPort,
        pairs: sources.length,
        example: { source, destination },
        listSources: () => sources,
        listDestinations: () => [destination],
      })
    }
    return result
  }

  private listFaults({ rule, endpoints = [] }: RulePlan, trace: RuleTrace): TraceFault[] {
    const forward = finishSearch(searchForward(this.network, trace.request))
    const faults = [
      ...forward.paths.flatMap((path) => this.evaluateRequest(trace, path, endpoints) ?? []),
      ...listOmissions(forward),
    ]
    if (rule.trace?.isOneWay !== false || faults.length > 0) return faults
    const back = finishSearch(searchReturn(this.network, forward))
    const lost = back.paths.flatMap((path) => this.evaluateEnd(back, path, 'on the return path, ') ?? [])
    return [...lost, ...listOmissions(back)].map((fault) => ({ ...fault, isReply: true }))
  }

  private evaluateRequest(
    { request, destination }: RuleTrace,
    path: TracePath,
    endpoints: readonly string[],
  ): PairResult | undefined {
    if ('mac' in request.to) return this.evaluateEnd(request, path)
    const { ip } = destination
    const { end } = path
    const sentTo = path.packet?.destination ?? ip
    // A host that is its own endpoint needs no translation.
    const isServed = sentTo !== ip || endpoints.includes(ip)
    if (end.verdict === 'delivered' && !isServed) {
      const { hostname } = getLastHop(path)
      return {
        verdict: 'unknown',
        reason: `its packets end at ${hostname}, and no known rule sends them to a pod`,
      }
    }
    // A pod has no agent, so its packets are followed as far as its port or its bridge.
    if (isServed && end.verdict === 'unknown' && (isAtHost(end, sentTo) || isOnSubnet(end, sentTo)))
      return undefined
    const found = this.evaluateEnd(request, path)
    return found && sentTo !== ip ? { ...found, translatedTo: sentTo } : found
  }

  private evaluateEnd({ to }: RuleTrace['request'], path: TracePath, lead = ''): PairResult | undefined {
    if (path.end.verdict === 'delivered') return undefined
    const { hostname } = getLastHop(path)
    const stop = this.lag.doubt(hostname, path.end, 'ip' in to ? to.ip : undefined)
    return toPairResult({ hostname, stop }, lead)
  }
}

function listOmissions({ paths, isTruncated }: TracedPaths): TraceFault[] {
  if (isTruncated) return [{ verdict: 'unknown', reason: 'it has too many paths to trace', isLimit: true }]
  return paths.length === 0 ? [{ verdict: 'unknown', reason: 'its trace has no path' }] : []
}
