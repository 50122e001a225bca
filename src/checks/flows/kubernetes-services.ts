import { naturalCompare } from '../../base/text/format/natural-sort.ts'
import { pluralize } from '../../base/text/format/plurals-and-periods.ts'
import { formatShortList } from '../../base/text/format/short-list.ts'
import type { Loss } from '../../network/expectations/baseline.ts'
import type { EvaluatedRule } from '../../network/expectations/intent/rule-evaluator.ts'
import type { RuleProblem } from '../../network/expectations/intent/rule-parts.ts'
import { findClusters, type ServiceLag } from '../../network/expectations/kubernetes/clusters.ts'
import {
  createServicePlanner,
  type ServiceFlow,
} from '../../network/expectations/kubernetes/service-plans.ts'
import { selectReachabilityRows } from '../../network/expectations/load-rows.ts'
import type { NetworkState } from '../../network/state/network-state.ts'
import { AGENT_CYCLE_MS, CONVERGENCE_MS, ONSET_MS } from '../../protocol/alerts/timing.ts'
import { toUnknownOutcome } from '../engine/row-tests.ts'
import type { CheckTest, FindingPart, TestFinding } from '../engine/types.ts'
import type { FailedFlow } from '../reachability/failed-pairs.ts'
import { createTally } from '../reachability/forwarding-paths.ts'
import { listDistinct } from '../reachability/stop-diagnosis.ts'
import { toFailedFlows } from './failed-flows.ts'
import { isOutOfSight } from './learned-flows.ts'
import { evaluateServiceFlows } from './service-flows.ts'

/**
 * Rules and routes follow the endpoints at their own pace. A terminating pod stays in the rules for 30 s
 * after its route is withdrawn, and an agent reports that in its next cycle.
 */
const ROLLOUT_LAG_MS = CONVERGENCE_MS + AGENT_CYCLE_MS
/** Each is a condition, of which one must last. A node that is merely slow is behind on ever other ones. */
const MAX_LAG_PARTS = 3

/** Checks that the routed service addresses still lead to pods, and that the nodes agree on the services. */
export const kubernetesServicesTest: CheckTest = {
  name: 'Kubernetes Services',
  needs: [],
  settleMs: ONSET_MS,
  selectRows: selectReachabilityRows,
  createEvaluator(snapshot, hostnames = snapshot.hostnames) {
    const planner = createServicePlanner(snapshot)
    if (!planner) return () => ({ checked: 0, findings: [] })
    const flows = evaluateServiceFlows(
      snapshot,
      planner.flows.flatMap((flow) => (flow.expected ? planner.plan(flow) : [])),
    )
    const evaluatePaths = createPathEvaluator(snapshot, flows, hostnames)
    const isLasting = ({ since }: ServiceLag) => snapshot.at - since >= AGENT_CYCLE_MS
    const lags = Map.groupBy(findClusters(snapshot).lags.filter(isLasting), ({ hostname }) => hostname)
    const isLate = flows.some(({ skipped }) => skipped.length > 0)
    const late = isLate
      ? toUnknownOutcome('some services were not evaluated in time', 'deadline').findings
      : []
    return (hostname) => {
      const { checked, findings } = evaluatePaths(hostname)
      const isDropping = findings.some(({ verdict }) => verdict === 'failed')
      const behind = lags.has(hostname) ? [toLagFinding(hostname, lags.get(hostname)!, isDropping)] : []
      const limited = hostname === hostnames[0] ? listLimitFindings(planner.flows, planner.unwatched) : []
      return { checked: checked + behind.length, findings: [...findings, ...behind, ...limited, ...late] }
    }
  },
}

function createPathEvaluator(
  snapshot: NetworkState,
  flows: readonly EvaluatedRule[],
  hostnames: readonly string[],
): ReturnType<CheckTest['createEvaluator']> {
  const tally = createTally(snapshot)
  /** Why a flow has no route, by its name. */
  const withdrawals = new Map<string, string>()
  for (const flow of flows) {
    if (flow.pairs > 0) tally.countPairs(flow.sources[0]!.hostname, flow.pairs)
    for (const problem of flow.problems.filter((one) => !isOutOfSight(one))) {
      if (problem.reason !== problem.stop!.reason.sentence) withdrawals.set(flow.rule.name, problem.reason)
      tally.add(toFailedService(flow, problem))
    }
  }
  const evaluateHost = tally.createEvaluator(new Set(hostnames))
  const toPart = (part: FindingPart, titleNode: string): FindingPart => {
    const { title, gap, flows: [name] = [] } = part.diagnosis
    const fault = (gap && name && withdrawals.get(name)) || (title ?? part.finding!.reason)
    const named = name && { title: fault.startsWith(name) ? fault : `${name}: ${fault}` }
    return { ...part, diagnosis: { ...part.diagnosis, ...named, titleNode, holdMs: ROLLOUT_LAG_MS } }
  }
  return (hostname) => {
    const { checked, findings } = evaluateHost(hostname)
    return {
      checked,
      findings: findings.map(({ listParts, ...finding }) => ({
        ...finding,
        listParts: () => listParts!().map((part) => toPart(part, hostname)),
      })),
    }
  }
}

function toFailedService(flow: EvaluatedRule, problem: RuleProblem): FailedFlow {
  const [failed] = toFailedFlows(flow, problem, problem.stop!) as [FailedFlow]
  const [hostname = failed.destination.hostname] = problem.example.destination.service!.announcers
  const loss: Loss = [flow.learned!, failed.sources.map((source) => source.hostname)]
  const destination = { ...failed.destination, hostname, name: flow.rule.name }
  return { ...failed, destination, verified: failed.members, loss }
}

const LAG_TEXTS: Readonly<Record<ServiceLag['kind'], string>> = {
  missing: 'lacks',
  outdated: 'has outdated rules for',
  deleted: 'still has',
}

/** @param isDropping true if the node also loses a flow, whose alert names it */
function toLagFinding(hostname: string, all: readonly ServiceLag[], isDropping: boolean): TestFinding {
  const lags = all.toSorted((a, b) => a.since - b.since || naturalCompare(a.name, b.name))
  const details = [...Map.groupBy(lags, ({ kind }) => kind)].map(
    ([kind, some]) => `${LAG_TEXTS[kind]} ${formatShortList(some.map(({ name }) => name))}`,
  )
  const reason = `kube-proxy is behind the other nodes: it ${details.join(', and ')}`
  const toPart = ({ name }: ServiceLag): FindingPart => ({
    subject: `kube-proxy ${name}`,
    severity: 'WARNING',
    diagnosis: {
      kind: 'other',
      object: 'kube-proxy',
      isBehind: true,
      signatures: [`kube-proxy ${hostname}`],
      title: `kube-proxy on ${hostname} is behind the other nodes: it ${details[0]}`,
      holdMs: ROLLOUT_LAG_MS,
    },
  })
  return {
    verdict: 'failed',
    about: { rule: 'kube-proxy' },
    reason,
    ...(isDropping && { isHarmless: true }),
    listParts: () => lags.slice(0, MAX_LAG_PARTS).map(toPart),
  }
}

/** These limits last in a healthy cluster, so they make the result unknown without a lost coverage alert. */
function listLimitFindings(flows: readonly ServiceFlow[], unwatched: readonly ServiceFlow[]): TestFinding[] {
  const describe = (some: readonly ServiceFlow[], rule: string, effect: string): TestFinding[] => {
    const names = formatShortList(listDistinct(some.map(({ service }) => service.name)))
    const count = pluralize(some.length, 'routed service address', 'routed service addresses')
    const reason = `the limit on service paths ${effect} ${count}: ${names}`
    return some.length > 0 ? [{ verdict: 'unknown', about: { rule }, reason }] : []
  }
  const narrowed = flows.filter(({ gateway }) => gateway !== undefined)
  return [
    ...describe(narrowed, 'service paths', 'allows only one source for'),
    ...describe(unwatched, 'services', 'leaves out'),
  ]
}
