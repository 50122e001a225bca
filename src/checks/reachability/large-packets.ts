import { formatShortList } from '../../base/text/format/short-list.ts'
import { formatPort, type PortRef } from '../../network/cabling/ports.ts'
import { EvaluationContext } from '../../network/evaluate/context.ts'
import { Deadline } from '../../network/evaluate/deadline.ts'
import {
  type BlackHole,
  evaluatePathMtus,
  type NarrowCrossing,
  type PathMtuResult,
} from '../../network/evaluate/path-mtu.ts'
import { evaluateSizeFilters, type SizeDrop } from '../../network/evaluate/size-filters.ts'
import { isAgentless, type SizeGap } from '../../network/evaluate/tcp-segments.ts'
import { listAgentlessEndpoints, recallAgentless } from '../../network/expectations/agentless-endpoints.ts'
import { Baseline, formatLossId, type Loss } from '../../network/expectations/baseline.ts'
import type { Observations } from '../../network/expectations/baseline-learner.ts'
import {
  listCutOffGateways,
  listMtuKeys,
  type MtuKey,
  observeEdgeMtus,
  sampleAgentlessHosts,
  sampleOutsideNetworks,
  toEdgeMemory,
} from '../../network/expectations/edge-mtus.ts'
import { selectReachabilityRows } from '../../network/expectations/load-rows.ts'
import { getFact, identifyStop } from '../../network/forwarding/stop-traits.ts'
import { type FlowEndpoint, getEndpointName, type HostEndpoint } from '../../network/graph/endpoints.ts'
import { findPaths } from '../../network/graph/path-model.ts'
import type { EdgeMemory } from '../../network/state/edge-memory.ts'
import type { NetworkState } from '../../network/state/network-state.ts'
import type { Diagnosis } from '../../protocol/alerts/diagnosis.ts'
import { WHOLE_NETWORK } from '../engine/evaluate.ts'
import { toFinding, toUnknownOutcome } from '../engine/row-tests.ts'
import type { CheckTest, TestFinding } from '../engine/types.ts'
import { findLostClamps, observeClamps } from './lost-clamps.ts'
import { findLoweredMtus } from './lowered-mtus.ts'
import { CONVERGENCE_TIME_MS } from './required-pairs.ts'
import { listTransferEnds } from './transfer-ends.ts'

const MAX_DURATION_MS = 5000
const IP_VERSIONS = [4, 6] as const
/** These last in a healthy network, so they raise no lost coverage alert. */
const GAP_REASONS = {
  'too-many-hosts': 'too many hosts depend on an MSS clamp to check their large packets',
  'too-many-paths': 'there are too many paths to check the large packets that it may drop',
  'assumed-mtu': 'it is an MTU black hole for hosts without an agent, unless their MTU is small enough',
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
    const { losses, crossings, gaps } = evaluateSizes(snapshot, deadline)
    const lossesByNode = Map.groupBy(losses, ({ hostname }) => hostname)
    const lowered = findLoweredMtus(findPaths(snapshot).network, Baseline.of(snapshot.baseline))
    const unclamped = findLostClamps(crossings, Baseline.of(snapshot.baseline))
    const gapsByNode = Map.groupBy(gaps, ({ hostname }) => hostname)
    const late = deadline.isMissed
      ? toUnknownOutcome('some paths were not evaluated in time', 'deadline').findings
      : []
    return (hostname) => {
      const findings = (lossesByNode.get(hostname) ?? []).map(describeLoss)
      if (lowered.has(hostname)) findings.push(lowered.get(hostname)!)
      findings.push(...(unclamped.get(hostname) ?? []))
      const reasons = new Set(gapsByNode.get(hostname)?.map(({ why }) => why))
      return { checked: findings.length, findings: [...findings, ...late, ...[...reasons].map(describeGap)] }
    }
  },
}

/** A limit never passes. A device without an agent is only stated, as in the other tests of paths. */
function describeGap(why: SizeGap['why']): TestFinding {
  const finding = toFinding({ unknown: GAP_REASONS[why] }, WHOLE_NETWORK)
  return why === 'unverified' || why === 'assumed-mtu' ? { ...finding, isAdvisory: true } : finding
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
  /** Set if it rests on the baseline, and so can be accepted. */
  readonly expected?: readonly MtuKey[] | undefined
}

function evaluateSizes(
  snapshot: NetworkState,
  { hasTime }: Deadline,
): { readonly losses: SizeLoss[]; readonly crossings: NarrowCrossing[]; readonly gaps: SizeGap[] } {
  const paths = findPaths(snapshot)
  const { graphs, endpoints } = paths
  // Both faults take a packet filter. `check mtu` finds the links that lose large frames by themselves.
  if (!graphs.hasFilters) return { losses: [], crossings: [], gaps: [] }
  const baseline = Baseline.of(snapshot.baseline)
  const agentless = recallAgentless(paths, baseline)
  const context = new EvaluationContext(snapshot, paths, agentless.gateways, hasTime)
  const readsSizes = graphs.nodes.facts.values().some(({ ruleset }) => ruleset?.sizeRules.length)
  const ends = readsSizes
    ? listTransferEnds(paths, listAgentlessEndpoints(snapshot, paths, agentless))
    : undefined
  const filters = ends ? IP_VERSIONS.map((version) => evaluateSizeFilters(context, ends, version)) : []
  const drops = filters.flatMap((result) => result.drops)
  const outside = sampleOutsideNetworks(paths.network, agentless.places.keys(), agentless.gateways)
  const pathMtus = evaluateBlackHoles(context, endpoints.hosts, outside, baseline.edges)
  const losses = [...Map.groupBy(drops, ({ end }) => identifyStop(end.stop)).values()].map(toFilterLoss)
  const gaps = [...filters, ...pathMtus].flatMap((result) => result.gaps)
  const holes = pathMtus.flatMap(({ blackHoles }) => blackHoles)
  for (const atPort of Map.groupBy(holes, ({ hop }) => `${hop.hostname} ${hop.outRouterIf}`).values()) {
    const loss = findBlackHoleLoss(atPort, baseline)
    if (loss) losses.push(loss)
    else gaps.push({ hostname: atPort[0]!.hop.hostname, why: 'assumed-mtu' })
  }
  return { losses, crossings: pathMtus.flatMap((result) => result.crossings), gaps }
}

function evaluateBlackHoles(
  context: EvaluationContext,
  monitored: readonly HostEndpoint[],
  outside: readonly HostEndpoint[],
  edges: EdgeMemory,
): PathMtuResult[] {
  const hosts = [...monitored, ...sampleAgentlessHosts(edges, monitored)]
  return IP_VERSIONS.map((version) => evaluatePathMtus(context, hosts, outside, version))
}

/**
 * Adds the sizes that the ports toward devices without an agent carry, and the clamps that fit them.
 * @param observations has those devices
 */
export function observeLargePackets(snapshot: NetworkState, observations: Observations): void {
  const deadline = new Deadline(MAX_DURATION_MS)
  const paths = findPaths(snapshot)
  const edges = toEdgeMemory(observations)
  const context = new EvaluationContext(snapshot, paths, edges.gateways, deadline.hasTime)
  const isSearched = paths.graphs.hasFilters && edges.hosts.length + edges.gateways.length > 0
  const outside = isSearched ? sampleOutsideNetworks(paths.network, observations.keys(), edges.gateways) : []
  const results = isSearched ? evaluateBlackHoles(context, paths.endpoints.hosts, outside, edges) : []
  const blocked = results
    .flatMap(({ blackHoles }) => blackHoles)
    .flatMap(({ alike, behind }) => [...alike, ...behind].filter(isAgentless))
  const baseline = Baseline.of(snapshot.baseline)
  const cutOff = isSearched ? listCutOffGateways(baseline, observations) : []
  const doubtful = new Set([...blocked, ...cutOff].map(formatPort))
  const isDoubtful = (port: PortRef) => deadline.isMissed || doubtful.has(formatPort(port))
  observeEdgeMtus(paths.network, baseline, observations, edges, isDoubtful)
  observeClamps(
    results.flatMap(({ crossings }) => crossings),
    baseline,
    observations,
    deadline.isMissed,
  )
}

/** A host without an agent may have a small MTU on purpose, so its black hole is a loss only if it is new. */
function findBlackHoleLoss(holes: readonly BlackHole[], baseline: Baseline): SizeLoss | undefined {
  const listAssumed = ({ alike, receiver }: BlackHole) => [alike[0]!, receiver].filter(isAgentless)
  const keysByPort = Map.groupBy(listMtuKeys(baseline), formatPort)
  const lost = holes.filter((hole) => listAssumed(hole).every((host) => keysByPort.has(formatPort(host))))
  if (lost.length === 0) return undefined
  const loss = toBlackHoleLoss(lost)
  if (lost.some((hole) => listAssumed(hole).length === 0)) return loss
  const hosts = lost.flatMap(({ alike, behind }) => [...alike, ...behind].filter(isAgentless))
  return { ...loss, expected: [...new Set(hosts.flatMap((host) => keysByPort.get(formatPort(host)) ?? []))] }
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

function describeLoss(loss: SizeLoss): TestFinding {
  const { subject, title, cause, sources, targets, otherNodes, expected } = loss
  const losses = expected?.map((key): Loss => [key, [key.hostname]])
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
    about: {
      example: `${from[0]} to ${targets[0]!.ip}`,
      ...(losses && { lossId: formatLossId(subject, losses) }),
    },
    reason: `large TCP packets from ${formatShortList(from)} are lost: ${cause}`,
    namedNodes: otherNodes,
    ...(losses && { listLosses: () => losses }),
    listParts: () => [{ subject, diagnosis }],
  }
}
