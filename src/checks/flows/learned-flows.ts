import { Baseline, type Loss } from '../../network/expectations/baseline.ts'
import { type BaselineSource, toClientSource } from '../../network/expectations/baseline-keys.ts'
import { FlowPlanner, listLearnedFlows } from '../../network/expectations/intent/learned-flows.ts'
import { type EvaluatedRule, RuleEvaluator } from '../../network/expectations/intent/rule-evaluator.ts'
import type {
  RuleDestination,
  RuleProblem,
  RuleSource,
} from '../../network/expectations/intent/rule-parts.ts'
import type { RulePlan } from '../../network/expectations/intent/rule-plan.ts'
import { isOnSubnet } from '../../network/expectations/intent/violation-search.ts'
import { selectReachabilityRows } from '../../network/expectations/load-rows.ts'
import { isListening, listTruncatedHosts } from '../../network/expectations/socket-usage.ts'
import { isHandedOver } from '../../network/forwarding/gaps.ts'
import type { PathStop } from '../../network/forwarding/path.ts'
import { toDrop } from '../../network/forwarding/path-outcomes.ts'
import { isFilterDrop } from '../../network/forwarding/stop-traits.ts'
import { findPaths } from '../../network/graph/path-model.ts'
import type { NetworkState } from '../../network/state/network-state.ts'
import { socketTable } from '../../tables/host/socket.ts'
import { WHOLE_NETWORK } from '../engine/evaluate.ts'
import { toFinding, toUnknownOutcome } from '../engine/row-tests.ts'
import type { CheckTest } from '../engine/types.ts'
import { createTally } from '../reachability/forwarding-paths.ts'
import { isIdleStop } from '../reachability/idle-hosts.ts'
import { toFailedFlows } from './failed-flows.ts'

/** It lasts in a healthy network, so it makes the result unknown without a lost coverage alert. */
const FULL_SUMMARY = 'its socket summary is full, so its newer flows are not checked'

/** Checks that the network still carries the flows that the agents have seen in steady use. */
export const learnedFlowsTest: CheckTest = {
  name: 'Learned Flows',
  needs: [],
  selectRows: selectReachabilityRows,
  createEvaluator(snapshot, hostnames = snapshot.hostnames) {
    // Each run also lets the learner look at the sockets.
    snapshot.noteRead(socketTable, '')
    const flows = evaluateLearnedFlows(snapshot)
    const truncated = new Set(listTruncatedHosts(snapshot))
    if (flows.length + truncated.size === 0) return () => ({ checked: 0, findings: [] })
    const tally = createTally(snapshot)
    for (const evaluated of flows) {
      if (evaluated.pairs > 0)
        tally.countPairs(evaluated.sources[0]!.hostname, evaluated.isFromOutside ? 1 : evaluated.pairs)
      for (const problem of evaluated.problems.filter((one) => !isOutOfSight(one))) {
        const loss: Loss = [evaluated.learned!, listClients(evaluated, problem.listSources())]
        for (const flow of toFailedFlows(evaluated, problem, problem.stop ?? toMisdelivery(problem)))
          tally.add({ ...flow, verified: flow.members, loss })
      }
    }
    const evaluateHost = tally.createEvaluator(new Set(hostnames))
    const isLate = flows.some(({ skipped }) => skipped.length > 0)
    const late = isLate ? toUnknownOutcome('some flows were not evaluated in time', 'deadline').findings : []
    return (hostname) => {
      const outcome = evaluateHost(hostname)
      const limited = truncated.has(hostname) ? [toFinding({ unknown: FULL_SUMMARY }, WHOLE_NETWORK)] : []
      return { ...outcome, findings: [...outcome.findings, ...late, ...limited] }
    }
  },
}

const toMisdelivery = ({ culprit, example: { destination } }: RuleProblem): PathStop =>
  toDrop('wrong-receiver', { hostname: culprit!, ip: destination.ip, owner: destination.owner!.hostname })

/** True where a healthy path leaves what agents see: at a device without one, or at a host that is off. */
export const isOutOfSight = ({ verdict, stop, example, translatedTo }: RuleProblem): boolean =>
  verdict === 'unknown' &&
  (!stop ||
    isHandedOver(stop) ||
    stop.isLinkGap === true ||
    isOnSubnet(stop, translatedTo ?? example.destination.ip))

/** Names some sources of a flow as the baseline does. */
export function listClients(
  { witnesses }: RulePlan,
  sources: readonly RuleSource[],
): readonly BaselineSource[] {
  return witnesses ?? sources.map(({ hostname, ip }) => toClientSource(hostname, ip))
}

/** @param snapshot has the rows of `selectReachabilityRows` */
export function planLearnedFlows(
  snapshot: NetworkState,
  flows = listLearnedFlows(Baseline.of(snapshot.baseline)),
): RulePlan[] {
  const planner = flows.length > 0 && new FlowPlanner(snapshot)
  return planner ? flows.map(([key, expected]) => planner.plan(key, expected)) : []
}

export function evaluateLearnedFlows(
  snapshot: NetworkState,
  plans = planLearnedFlows(snapshot),
): EvaluatedRule[] {
  if (plans.length === 0) return []
  const evaluator = new RuleEvaluator(snapshot, findPaths(snapshot), plans)
  return plans.map((plan) => {
    const evaluated = evaluator.evaluate(plan)
    return evaluated.problems.length > 0
      ? { ...evaluated, problems: selectProblems(snapshot, evaluated) }
      : evaluated
  })
}

/** Leaves out what follows from an idle or stopped server. */
function selectProblems(snapshot: NetworkState, evaluated: EvaluatedRule): RuleProblem[] {
  const [{ ip, owner, host }] = evaluated.destinations as [RuleDestination]
  const isClosed =
    owner && !evaluated.isFromOutside && isListening(snapshot, owner, evaluated.learned!.port) === false
  return evaluated.problems.filter(({ stop, culprit }) => {
    if (!stop) return true
    if (
      isClosed &&
      culprit === owner.hostname &&
      isFilterDrop(stop) &&
      hasUnpublished(snapshot, culprit, evaluated.learned!.port)
    )
      return false
    return !(host && isIdleStop(findPaths(snapshot).network, ip, stop))
  })
}

/** A container takes the rules for its port with it, which leaves the packets to the host's own policy. */
function hasUnpublished(snapshot: NetworkState, hostname: string, port: number): boolean {
  const ruleset = findPaths(snapshot).network.getFilter(hostname)?.ruleset
  return ruleset?.hasNat === true && !ruleset.listPorts().includes(port)
}
