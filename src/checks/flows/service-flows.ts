/** Evaluates the flows of Kubernetes services, and tells the learner which of them work. */

import { formatNames } from '../../base/text/format/names.ts'
import { traceSteps } from '../../network/evaluate/trace-steps.ts'
import { Baseline, type Loss, NO_SOURCES } from '../../network/expectations/baseline.ts'
import type { Observations } from '../../network/expectations/baseline-learner.ts'
import { type EvaluatedRule, RuleEvaluator } from '../../network/expectations/intent/rule-evaluator.ts'
import { selectSourcePort } from '../../network/expectations/intent/rule-packets.ts'
import type { RuleProblem } from '../../network/expectations/intent/rule-parts.ts'
import type { RulePlan } from '../../network/expectations/intent/rule-plan.ts'
import { createServicePlanner } from '../../network/expectations/kubernetes/service-plans.ts'
import { listServiceAddressKeys } from '../../network/expectations/kubernetes/workload-prefixes.ts'
import type { PathStop, TraceHop, TracePath } from '../../network/forwarding/path.ts'
import { toDrop } from '../../network/forwarding/path-outcomes.ts'
import { getFact, identifyStop, isFilterDrop } from '../../network/forwarding/stop-traits.ts'
import { findPaths } from '../../network/graph/path-model.ts'
import type { NetworkState } from '../../network/state/network-state.ts'
import { toListItems } from '../../tables/core/table.ts'
import { kubeServiceTable } from '../../tables/l3/kube-service.ts'
import { isGap, listDistinct } from '../reachability/stop-diagnosis.ts'
import { isOutOfSight } from './learned-flows.ts'

/** @param snapshot has the rows of `selectReachabilityRows` */
export function planServiceFlows(snapshot: NetworkState): RulePlan[] {
  const planner = createServicePlanner(snapshot)
  return planner?.flows.map((flow) => planner.plan(flow)) ?? []
}

export function evaluateServiceFlows(
  snapshot: NetworkState,
  plans = planServiceFlows(snapshot),
): EvaluatedRule[] {
  return followPackets(snapshot, plans).map((evaluated) => ({
    ...evaluated,
    problems: evaluated.problems.flatMap((one) => (isAtPod(one) ? [] : blameNode(snapshot, evaluated, one))),
  }))
}

function followPackets(snapshot: NetworkState, plans: readonly RulePlan[]): EvaluatedRule[] {
  const evaluator = plans.length > 0 && new RuleEvaluator(snapshot, findPaths(snapshot), plans)
  return evaluator ? plans.map((plan) => evaluator.evaluate(plan)) : []
}

/** A pod has no agent, so its packets are followed as far as its port or its bridge. */
const isAtPod = (problem: RuleProblem): boolean =>
  problem.translatedTo !== undefined && problem.stop !== undefined && isOutOfSight(problem)

/**
 * Packets often die at a switch, or where a pod used to be, although another node has withdrawn the route,
 * lacks the rule, or has an outdated one. Only a trace shows which node they have passed.
 */
function blameNode(snapshot: NetworkState, { rule }: RulePlan, problem: RuleProblem): RuleProblem {
  const { stop, example } = problem
  const { source, destination } = example
  const { ip } = destination
  const { announcers, gateways, nodes, agreedEndpoints } = destination.service!
  if (stop?.verdict !== 'dropped') return problem
  const blame = (fault: PathStop): RuleProblem => ({
    ...problem,
    culprit: getFact(fault, 'hostname'),
    stop: fault,
    reason: fault.reason.sentence,
  })
  const dropper = getFact(stop, 'hostname')
  if (isFilterDrop(stop) && lacksLocalEndpoint(snapshot, dropper, rule.name, ip))
    return blame(toDrop('service-not-local', { hostname: dropper, ip }))
  const isUnrouted = isGap(stop, snapshot)
  const announcer = formatNames(announcers, 2) || 'any node'
  if (isUnrouted && gateways.length === 0)
    return { ...problem, reason: `${ip} is no longer announced by ${announcer}` }
  if (!isUnrouted && !agreedEndpoints) return problem
  // The graph and a trace may place a loop at different nodes.
  const isSameStop = (other: PathStop) =>
    other.reason.code === 'routing-loop' ? isUnrouted : identifyStop(other) === identifyStop(stop)
  const findFault = ({ end, hops, packet }: TracePath): PathStop | undefined => {
    // Nothing else shows that a node without any rules is in the cluster.
    const isNode = ({ hostname }: TraceHop, i: number) =>
      nodes.has(hostname) || (i > 0 && gateways.includes(hops[i - 1]!.hostname))
    const hostname = hops.find(isNode)?.hostname
    const sentTo = packet?.destination ?? ip
    if (hostname === undefined || end.verdict !== 'dropped' || !isSameStop(end)) return undefined
    if (sentTo === ip) return isUnrouted ? toDrop('service-unserved', { hostname, ip }) : undefined
    const isOutdated = agreedEndpoints?.includes(sentTo) === false
    return isOutdated ? toDrop('service-outdated', { hostname, ip: sentTo }) : undefined
  }
  const transport = {
    protocol: rule.protocol!,
    sourcePort: selectSourcePort(rule),
    destinationPort: Number(rule.ports![0]),
  }
  const fault = traceSteps(findPaths(snapshot).network, source, {
    source: source.ip,
    destination: ip,
    transport,
  })
    .map((path) => path && findFault(path))
    .find(Boolean)
  return fault ? blame(fault) : problem
}

/** kube-proxy then drops the packets by a rule whose text explains little. */
function lacksLocalEndpoint(snapshot: NetworkState, hostname: string, name: string, ip: string): boolean {
  return findPaths(snapshot)
    .network.findRows(kubeServiceTable, hostname, 'name', name)
    .some(
      (row) =>
        row.address === ip && row.trafficPolicy === 'local' && toListItems(row.localEndpoints).length === 0,
    )
}

/**
 * Adds the addresses whose packets get to a pod. The learner forgets those that no service has any more.
 * @returns the pairs that were learned for a service address as if it were a node's own
 */
export function observeServices(snapshot: NetworkState, observations: Observations): Loss[] {
  const planner = createServicePlanner(snapshot)
  if (!planner) return []
  const plans = planner.flows.map((flow) =>
    planner.plan(flow, listDistinct([...planner.listSources(flow), ...planner.listCandidates(flow)])),
  )
  for (const [i, { sources, pairs, problems, skipped }] of followPackets(snapshot, plans).entries()) {
    const { key, route, expected } = planner.flows[i]!
    const lost = new Set(problems.flatMap((one) => (isAtPod(one) ? [] : one.listSources())).map(getName))
    const isFollowed = pairs > 0 && skipped.length === 0
    observations.set(key, {
      working: isFollowed ? new Set(sources.map(getName)).difference(lost) : NO_SOURCES,
      findOrigins: () => route?.announcers ?? expected?.origins ?? [],
      since: expected?.since ?? snapshot.at,
    })
  }
  return listServiceAddressKeys(snapshot, planner.vrfs).map((key): Loss => {
    observations.delete(key)
    return [key, Baseline.of(snapshot.baseline).getSources(key)]
  })
}

const getName = ({ hostname }: { readonly hostname: string }): string => hostname
