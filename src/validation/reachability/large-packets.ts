import type { Diagnosis } from '../../contracts/alerts/diagnosis.ts'
import { EvaluationContext } from '../../network/evaluate/context.ts'
import { type BlackHole, evaluatePathMtus } from '../../network/evaluate/path-mtu.ts'
import { listSizeDrops, type SizeDrop } from '../../network/evaluate/size-filters.ts'
import { listAgentlessEndpoints, recallAgentless } from '../../network/expectations/agentless-endpoints.ts'
import { Baseline } from '../../network/expectations/baseline.ts'
import { selectReachabilityRows } from '../../network/expectations/load-rows.ts'
import { getFact, identifyStop } from '../../network/forwarding/stop-traits.ts'
import { type FlowEndpoint, getEndpointName } from '../../network/graph/endpoints.ts'
import { findPaths } from '../../network/graph/path-model.ts'
import type { NetworkState } from '../../network/state/network-state.ts'
import { formatShortList } from '../../text/format/short-list.ts'
import { WHOLE_NETWORK } from '../engine/evaluate.ts'
import { toFinding, toUnknownOutcome } from '../engine/row-tests.ts'
import type { CheckTest, TestFinding } from '../engine/types.ts'
import { CONVERGENCE_TIME_MS } from './required-pairs.ts'

const MAX_DURATION_MS = 5000
const IP_VERSIONS = [4, 6] as const
/** It lasts in a healthy network, so it makes the result unknown without a lost coverage alert. */
const TOO_MANY_HOSTS =
  'a filter drops its ICMP errors, and too many hosts depend on an MSS clamp to check them all'

/** Fails the paths that carry pings and TCP handshakes, but not full segments. */
export const largePacketsTest: CheckTest = {
  name: 'Large Packets',
  needs: [],
  settleMs: CONVERGENCE_TIME_MS,
  selectRows: selectReachabilityRows,
  createEvaluator(snapshot) {
    const deadlineMs = performance.now() + MAX_DURATION_MS
    let isComplete = true
    const { losses, unfinished } = evaluateSizes(
      snapshot,
      () => (isComplete &&= performance.now() < deadlineMs),
    )
    const byNode = Map.groupBy(losses, ({ hostname }) => hostname)
    const late = isComplete
      ? []
      : toUnknownOutcome('some paths were not evaluated in time', 'deadline').findings
    return (hostname) => {
      const findings = (byNode.get(hostname) ?? []).map(describeLoss)
      const limited = unfinished.includes(hostname)
        ? [toFinding({ unknown: TOO_MANY_HOSTS }, WHOLE_NETWORK)]
        : []
      return { checked: findings.length, findings: [...findings, ...late, ...limited] }
    }
  },
}

/** What one rule, or one interface, costs. */
interface SizeLoss {
  readonly hostname: string
  /** Identifies it on its node. */
  readonly subject: string
  readonly title: string
  readonly cause: string
  readonly sources: readonly FlowEndpoint[]
  readonly targets: readonly FlowEndpoint[]
  readonly otherNodes: readonly string[]
}

function evaluateSizes(
  snapshot: NetworkState,
  hasTime: () => boolean,
): { readonly losses: SizeLoss[]; readonly unfinished: string[] } {
  const paths = findPaths(snapshot)
  const { graphs, endpoints } = paths
  // Both faults take a packet filter. `check mtu` finds the links that lose large frames by themselves.
  if (!graphs.hasFilters) return { losses: [], unfinished: [] }
  const agentless = recallAgentless(paths, Baseline.of(snapshot.baseline))
  const context = new EvaluationContext(snapshot, paths, agentless.gateways, hasTime)
  const listEnds = () => [
    ...endpoints.routers.filter(({ isPrimary }) => isPrimary),
    ...endpoints.hosts,
    ...listAgentlessEndpoints(snapshot, paths, agentless).flatMap((one) =>
      one.isAttached ? one.entries : [],
    ),
  ]
  const readsSizes = graphs.nodes.facts.values().some(({ ruleset }) => ruleset?.readsSizes)
  const ends = readsSizes ? listEnds() : undefined
  const drops = ends ? IP_VERSIONS.flatMap((version) => listSizeDrops(context, ends, version)) : []
  const results = IP_VERSIONS.map((version) => evaluatePathMtus(context, endpoints.hosts, version))
  const holes = results.flatMap(({ blackHoles }) => blackHoles)
  const losses = [
    ...Map.groupBy(drops, ({ end }) => identifyStop(end.stop))
      .values()
      .map(toFilterLoss),
    ...Map.groupBy(holes, ({ hop }) => `${hop.hostname} ${hop.outRouterIf}`)
      .values()
      .map(toBlackHoleLoss),
  ]
  return { losses, unfinished: results.flatMap(({ unfinished }) => [...unfinished]) }
}

function toFilterLoss(drops: readonly SizeDrop[]): SizeLoss {
  const { hostname, stop } = drops[0]!.end
  const rule = getFact(stop, 'rule')
  return {
    hostname,
    subject: `size ${getFact(stop, 'chain')} ${rule}`,
    title: `a packet filter on ${hostname} drops large packets (${rule})`,
    cause: stop.reason.sentence,
    sources: drops.flatMap(({ sources }) => sources),
    targets: drops.flatMap(({ targets }) => targets),
    otherNodes: [],
  }
}

function toBlackHoleLoss(holes: readonly BlackHole[]): SizeLoss {
  const { hop, errorEnd } = holes[0]!
  const port = `${hop.hostname} ${hop.outRouterIf}`
  return {
    hostname: hop.hostname,
    subject: `mtu ${hop.outRouterIf}`,
    title: `${port} is an MTU black hole`,
    cause: `${port} carries only ${hop.mtu} bytes, nothing clamps the MSS to that, and its ICMP error is lost: ${errorEnd.stop.reason.sentence}`,
    sources: holes.flatMap(({ alike }) => alike),
    targets: holes.map(({ receiver }) => receiver),
    otherNodes: [...new Set(holes.map((hole) => hole.errorEnd.hostname))],
  }
}

function describeLoss({ subject, title, cause, sources, targets, otherNodes }: SizeLoss): TestFinding {
  const listNames = (ends: readonly FlowEndpoint[]) => [...new Set(ends.map(getEndpointName))]
  const from = listNames(sources)
  const diagnosis: Diagnosis = {
    kind: 'drop',
    object: subject,
    title,
    isFilter: true,
    isSizeDependent: true,
    remoteNodes: otherNodes,
    // As with a lost port, the pings of these pairs still arrive.
    hasPorts: true,
    loss: { from, to: listNames(targets) },
  }
  return {
    verdict: 'failed',
    about: { example: `${from[0]} to ${targets[0]!.ip}` },
    reason: `large TCP packets from ${formatShortList(from)} are lost: ${cause}`,
    namedNodes: otherNodes,
    listParts: () => [{ subject, diagnosis }],
  }
}
