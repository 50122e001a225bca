import { findRedundancy, observeRedundancy } from '../../network/analysis/redundancy.ts'
import { observeAdjacencies } from '../../network/expectations/adjacencies.ts'
import { observeAnnouncements } from '../../network/expectations/announcements.ts'
import { Baseline, type Loss } from '../../network/expectations/baseline.ts'
import { toRouteKey } from '../../network/expectations/baseline-keys.ts'
import {
  BaselineLearner,
  type NetworkObservation,
  type Observations,
} from '../../network/expectations/baseline-learner.ts'
import { DeclaredRemovals, type RemovalDeclarations } from '../../network/expectations/declared-removals.ts'
import { observeHiddenPrefixes } from '../../network/expectations/hidden-prefixes.ts'
import { listMissingHosts } from '../../network/expectations/missing-hosts.ts'
import { listReplacedRoutes } from '../../network/expectations/route-losses.ts'
import { observeRoutes } from '../../network/expectations/route-observer.ts'
import { ROUTING_TABLES } from '../../network/forwarding/network-tables.ts'
import { getIpVersion } from '../../network/forwarding/packet.ts'
import { findPaths } from '../../network/graph/path-model.ts'
import type { NetworkState } from '../../network/state/network-state.ts'
import type { BaselineEdit, BaselineEditReply, BaselineRows } from '../../protocol/checks/baseline.ts'
import { vxlanTable } from '../../tables/l2/vxlan.ts'
import { addressTable } from '../../tables/l3/address.ts'
import { rulesetTable } from '../../tables/l3/ruleset.ts'
import { ROUTING_PROTOCOL_TABLES } from '../../tables/routing/protocols.ts'
import type { CheckTest, TestFinding } from '../engine/types.ts'
import { observeFlows } from '../flows/flow-observer.ts'
import { kubernetesServicesTest } from '../flows/kubernetes-services.ts'
import { learnedFlowsTest } from '../flows/learned-flows.ts'
import { observeServices } from '../flows/service-flows.ts'
import { expectedRoutesTest } from '../reachability/expected-routes.ts'
import { evaluatePairs, forwardingTest } from '../reachability/forwarding-paths.ts'
import { largePacketsTest, observeLargePackets } from '../reachability/large-packets.ts'
import { neededHostsTest } from '../reachability/needed-hosts.ts'

/** Without one of these, a node's endpoints and routes may seem to be gone. */
const DEFINING_TABLES = [...ROUTING_TABLES, ...ROUTING_PROTOCOL_TABLES, addressTable, vxlanTable]

/** `show baseline` has no rows for these. */
const UNLISTED_KINDS: readonly string[] = ['redundancy', 'port', 'vacant']

/** Returns what works now; undefined if the network could not be evaluated in full. */
function observeNetwork(snapshot: NetworkState): NetworkObservation | undefined {
  const observations: Observations = new Map()
  const mislearned: Loss[] = []
  if (!evaluatePairs(snapshot, { observations, mislearned }).isComplete) return undefined
  const paths = findPaths(snapshot)
  const baseline = Baseline.of(snapshot.baseline)
  observeRoutes(snapshot, paths, baseline, observations)
  observeHiddenPrefixes(snapshot, paths, baseline, observations)
  observeAdjacencies(snapshot, baseline, observations)
  observeAnnouncements(snapshot, paths.network, baseline, observations)
  observeLargePackets(snapshot, observations)
  observeRedundancy(snapshot, observations)
  observeFlows(snapshot, baseline, observations)
  mislearned.push(...observeServices(snapshot, observations))
  return {
    destinations: observations,
    missingHosts: new Set(listMissingHosts(snapshot, paths.network, baseline).map(({ key }) => key)),
    mislearned: [...mislearned, ...listReplacedRoutes(snapshot, paths, baseline)],
    hasKnownRules: (hostname) => snapshot.explainUnknown([rulesetTable], hostname) === undefined,
    hasAgent: (hostname) => snapshot.hasAgent(hostname),
    isKnown: (hostname) => snapshot.explainStale(DEFINING_TABLES, hostname) === undefined,
  }
}

/**
 * Shows the network to the learner, and returns the edit that stores its conclusions, if any.
 * @param snapshot has the rows of `selectReachabilityRows`
 */
export function planLearning(
  snapshot: NetworkState,
  learner: BaselineLearner,
  now: number,
): BaselineEdit | undefined {
  const baseline = Baseline.of(snapshot.baseline)
  const network = observeNetwork(snapshot)
  const next = network && learner.step(baseline, network, now)
  if (next) return baseline.planEdit(next.expectations, true, next.oldAgents)
  learner.interrupt()
  return undefined
}

/** Plans to expect everything that works now. */
export function planImmediateLearning(snapshot: NetworkState): BaselineEditReply {
  // This renews the result that the learner sees.
  findRedundancy(snapshot)
  const baseline = Baseline.of(snapshot.baseline)
  const network = observeNetwork(snapshot)
  const next = network && new BaselineLearner(0).step(baseline, network, 0)
  const edit = next && baseline.planEdit(next.expectations, true, next.oldAgents)
  const reply = toReply(snapshot.baseline, edit, [])
  return network ? reply : { ...reply, problem: 'the network has too many pairs to evaluate them all' }
}

export type LossSelector = (finding: TestFinding, hostname: string, test: CheckTest) => boolean

/**
 * Plans to accept the losses of the chosen findings.
 * @param otherTests the tests of other checks that report losses
 * @param name that of the acceptance, by which `planUndo` takes it back
 */
export function planAcceptance(
  snapshot: NetworkState,
  isChosen: LossSelector,
  otherTests: readonly CheckTest[],
  name?: string,
): BaselineEditReply {
  const select: PartSelector = (finding, ...place) =>
    isChosen(finding, ...place) ? finding.listLosses!() : []
  return planLosses(snapshot, select, otherTests, name)
}

/** Plans to accept the losses that follow from a change's removals. The rest of a finding goes on failing. */
export function planRemoval(
  snapshot: NetworkState,
  change: RemovalDeclarations,
  name: string | undefined,
): BaselineEditReply {
  const removals = new DeclaredRemovals(snapshot, change)
  return planLosses(snapshot, (finding) => removals.select(finding.listLosses!()), [neededHostsTest], name)
}

type PartSelector = (...finding: Parameters<LossSelector>) => readonly Loss[]

function planLosses(
  snapshot: NetworkState,
  select: PartSelector,
  otherTests: readonly CheckTest[],
  name: string | undefined,
): BaselineEditReply {
  const tests = [
    forwardingTest,
    expectedRoutesTest,
    learnedFlowsTest,
    largePacketsTest,
    kubernetesServicesTest,
    ...otherTests,
  ]
  const chosen = tests.flatMap((test) => {
    const evaluateHost = test.createEvaluator(snapshot)
    return snapshot.hostnames.flatMap((hostname) =>
      evaluateHost(hostname)
        .findings.filter(({ about }) => about.lossId)
        .map((finding) => ({ ...finding, hostname, losses: select(finding, hostname, test) }))
        .filter(({ losses }) => losses.length > 0),
    )
  })
  const baseline = Baseline.of(snapshot.baseline)
  const losses = addMirroredLosses(
    snapshot,
    chosen.flatMap((finding) => finding.losses),
  )
  // A node that does not reach a loopback has usually lost the route to it as well.
  const routes = losses.flatMap(([key, sources]): Loss[] =>
    key.kind === 'router'
      ? [[toRouteKey('default', `${key.ip}/${getIpVersion(key.ip) === 6 ? 128 : 32}`), sources]]
      : [],
  )
  const edit = baseline.planAcceptance([...losses, ...routes], name)
  const accepted = chosen.map(({ about, hostname, reason }) => ({ id: about.lossId!, hostname, reason }))
  return toReply(snapshot.baseline, edit, edit ? accepted : [])
}

/** Plans to expect again what an acceptance has taken out of the baseline. */
export function planUndo(rows: BaselineRows, name: string): BaselineEditReply {
  const baseline = Baseline.of(rows)
  const reply = toReply(rows, baseline.planUndo(name), [])
  return baseline.undoLog.isComplete(name) ? reply : { ...reply, isIncomplete: true }
}

/** Adds the opposite pairs that have lost their replies with these. They would otherwise fail next. */
function addMirroredLosses(snapshot: NetworkState, losses: readonly Loss[]): Loss[] {
  const byKey = Map.groupBy(
    losses.map(([key, sources]) => ({ key, sources: new Set(sources) })),
    ({ key }) => key,
  )
  const mirrored: Loss[] = []
  evaluatePairs(snapshot, {
    onMirroredLoss([key, [source]], loss) {
      if (byKey.get(key)?.some(({ sources }) => sources.has(source!))) mirrored.push(loss)
    },
  })
  const merged = [...Map.groupBy(mirrored, ([key]) => key)].map(
    ([key, some]): Loss => [key, some.flatMap(([, sources]) => [...sources])],
  )
  return [...losses, ...merged]
}

function toReply(
  baseline: BaselineRows,
  edit: BaselineEdit | undefined,
  accepted: BaselineEditReply['accepted'],
): BaselineEditReply {
  const rows = [...new Map([...baseline, ...(edit?.rows ?? [])])].filter(([, text]) => text !== '')
  const { expectations, isUnreadable } = Baseline.of(new Map(rows))
  return {
    ...(edit && { edit }),
    ...(isUnreadable && { problem: 'it is corrupt, or from a later release of netq' }),
    accepted,
    destinations: [...expectations.keys()].filter(({ kind }) => !UNLISTED_KINDS.includes(kind)).length,
  }
}
