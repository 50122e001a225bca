import type { Diagnosis } from '../../contracts/alerts/diagnosis.ts'
import { EvaluationContext } from '../../network/evaluate/context.ts'
import { Deadline } from '../../network/evaluate/deadline.ts'
import { type BlackHole, evaluatePathMtus } from '../../network/evaluate/path-mtu.ts'
import { evaluateSizeFilters, type SizeDrop } from '../../network/evaluate/size-filters.ts'
import type { SizeGap } from '../../network/evaluate/tcp-segments.ts'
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
/** These last in a healthy network, so they raise no lost coverage alert. */
const GAP_REASONS = {
  'too-many-hosts': 'too many hosts depend on an MSS clamp to check their large packets',
  'too-many-paths': 'there are too many paths to check the large packets that it may drop',
  unverified: 'a filter drops its ICMP errors, and no MSS clamp can be verified on the paths across it',
} as const

/** Fails the paths that carry pings and TCP handshakes, but not full segments. */
export const largePacketsTest: CheckTest = {
  name: 'Large Packets',
  needs: [],
  settleMs: CONVERGENCE_TIME_MS,
  selectRows: selectReachabilityRows,
  createEvaluator(snapshot) {
    const deadline = new Deadline(MAX_DURATION_MS)
    const { losses, gaps } = evaluateSizes(snapshot, deadline)
    const lossesByNode = Map.groupBy(losses, ({ hostname }) => hostname)
    const gapsByNode = Map.groupBy(gaps, ({ hostname }) => hostname)
    const late = deadline.isMissed
      ? toUnknownOutcome('some paths were not evaluated in time', 'deadline').findings
      : []
    return (hostname) => {
      const findings = (lossesByNode.get(hostname) ?? []).map(describeLoss)
      const reasons = new Set(gapsByNode.get(hostname)?.map(({ why }) => why))
      return { checked: findings.length, findings: [...findings, ...late, ...[...reasons].map(describeGap)] }
    }
  },
}

/** A limit never passes. A device without an agent is only stated, as in the other tests of paths. */
function describeGap(why: SizeGap['why']): TestFinding {
  const finding = toFinding({ unknown: GAP_REASONS[why] }, WHOLE_NETWORK)
  return why === 'unverified' ? { ...finding, isAdvisory: true } : finding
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
  { hasTime }: Deadline,
): { readonly losses: SizeLoss[]; readonly gaps: SizeGap[] } {
  const paths = findPaths(snapshot)
  const { graphs, endpoints } = paths
  // Both faults take a packet filter. `check mtu` finds the links that lose large frames by themselves.
  if (!graphs.hasFilters) return { losses: [], gaps: [] }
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
  const filters = ends ? IP_VERSIONS.map((version) => evaluateSizeFilters(context, ends, version)) : []
  const drops = filters.flatMap((result) => result.drops)
  const pathMtus = IP_VERSIONS.map((version) => evaluatePathMtus(context, endpoints.hosts, version))
  const holes = pathMtus.flatMap(({ blackHoles }) => blackHoles)
  const losses = [
    ...Map.groupBy(drops, ({ end }) => identifyStop(end.stop))
      .values()
      .map(toFilterLoss),
    ...Map.groupBy(holes, ({ hop }) => `${hop.hostname} ${hop.outRouterIf}`)
      .values()
      .map(toBlackHoleLoss),
  ]
  return { losses, gaps: [...filters, ...pathMtus].flatMap(({ gaps }) => gaps) }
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
