/**
 * Finds the packet filters that pass a small TCP segment, and drop a full one.
 *
 * Example: leaf02 has `ip daddr 10.1.2.101 meta length > 1000 drop`. Pings and handshakes get to 10.1.2.101,
 * and each transfer stalls.
 */
import { getIpVersion } from '../forwarding/packet.ts'
import { isFilterDrop } from '../forwarding/stop-traits.ts'
import type { FlowStop } from '../graph/elements.ts'
import { type FlowEndpoint, getEndpointName, type HostEndpoint } from '../graph/endpoints.ts'
import { toPacketKind } from '../graph/packet-kinds.ts'
import { SourceSet } from '../graph/source-set.ts'
import type { EvaluationContext } from './context.ts'
import type { Sender, SenderList } from './expectation.ts'
import { classifyAddresses, evaluatePaths, uniteSources } from './one-way.ts'
import { getEndpointMtu, SegmentTracer, type SizeGap } from './tcp-segments.ts'

const SMALL_SEGMENT = toPacketKind({ protocol: 'tcp', message: 'data' }, true)

export interface SizeDrop {
  readonly end: FlowStop
  readonly sources: readonly FlowEndpoint[]
  readonly targets: readonly FlowEndpoint[]
}

export interface SizeFilterResult {
  readonly drops: SizeDrop[]
  readonly gaps: SizeGap[]
}

/** @param endpoints are the sources and the targets */
export function evaluateSizeFilters(
  context: EvaluationContext,
  endpoints: readonly Sender[],
  version: 4 | 6,
): SizeFilterResult {
  const own = endpoints.filter(({ ip }) => getIpVersion(ip) === version)
  const mtus = own.map((endpoint) => getEndpointMtu(context.network, endpoint))
  const senders = { list: context.graphs.getSourceList(own, version), endpoints: own }
  const outside = SourceSet.of(own, ({ isOutside }) => isOutside === true)
  const result: SizeFilterResult = { drops: [], gaps: [] }
  for (const size of new Set(mtus)) {
    const capable = SourceSet.of(mtus, (mtu) => mtu >= size)
    const inside = capable.subtract(outside)
    // The packets between two outside ends need not enter the network.
    const drops = [
      ...compareSizes(context, senders, size, capable, inside),
      ...compareSizes(context, senders, size, inside, capable.intersect(outside)),
    ]
    for (const drop of drops) confirmDrop(context, drop, result)
  }
  return result
}

/** A clamp, or a smaller link on the way, may keep the TCP of some subnets below the size that is dropped. */
function confirmDrop(context: EvaluationContext, drop: SizeDrop, { drops, gaps }: SizeFilterResult): void {
  const tracer = new SegmentTracer(context)
  const lost: SizeDrop[] = []
  let isAnyCarried = false
  for (const [sources, targets] of tracer.listPairs(
    groupBySubnet(drop.sources),
    groupBySubnet(drop.targets),
  )) {
    const pair = findPair(sources, targets)
    if (!pair) continue
    const [source, target] = pair
    // Without a way back there is no connection.
    if (tracer.traceData(target, source).length === 0) continue
    if (!tracer.mayChooseAddress(source, target) && !tracer.mayChooseAddress(target, source)) continue
    if (tracer.carriesFullSegments(source, target)) isAnyCarried = true
    else if (tracer.limit !== 'too-many-paths') lost.push({ ...drop, sources, targets })
  }
  // If nothing saves any of the traced pairs, they stand for the others.
  if (lost.length > 0 && !isAnyCarried) {
    drops.push(drop)
    return
  }
  drops.push(...lost)
  if (tracer.limit) gaps.push({ hostname: drop.end.hostname, why: tracer.limit })
}

/** The hosts without an agent start at their gateway, which stands for their subnet. */
function groupBySubnet(endpoints: readonly (FlowEndpoint | HostEndpoint)[]): FlowEndpoint[][] {
  const toKey = (one: FlowEndpoint | HostEndpoint) =>
    `${one.vrf} ${'subnetText' in one ? one.subnetText : `${one.hostname} ${one.ingress}`}`
  return [...Map.groupBy(endpoints, toKey).values()]
}

/** Returns a source and a target that are not on the same node. */
function findPair(
  sources: readonly FlowEndpoint[],
  targets: readonly FlowEndpoint[],
): readonly [FlowEndpoint, FlowEndpoint] | undefined {
  for (const source of sources) {
    const target = targets.find((one) => getEndpointName(one) !== getEndpointName(source))
    if (target) return [source, target]
  }
  return undefined
}

function compareSizes(
  context: EvaluationContext,
  senders: SenderList & { readonly endpoints: readonly Sender[] },
  size: number,
  sources: SourceSet,
  receivers: SourceSet,
): SizeDrop[] {
  const own: readonly Sender[] = senders.endpoints
  const small = { senders, sources, kind: SMALL_SEGMENT }
  const full = { senders, sources, kind: toPacketKind({ protocol: 'tcp', message: 'data', size }, true) }
  const addresses = own
    .filter((_, i) => receivers.has(i))
    .map((endpoint) => ({
      endpoint,
      ip: endpoint.ip,
      owners: [getEndpointName(endpoint)],
      isOutside: endpoint.isOutside,
    }))
  return classifyAddresses(context, full, addresses).flatMap((alike) => {
    const drops = evaluatePaths(context, full, alike).filter(
      ({ end }) => end.stop && isFilterDrop(end.stop) && !end.needsRequest,
    )
    if (drops.length === 0) return []
    return classifyAddresses(context, small, alike.members).flatMap((part) => {
      const paths = evaluatePaths(context, small, part).filter(({ end }) => !end.needsRequest)
      const working = uniteSources(paths, 'delivered').subtract(uniteSources(paths, 'dropped'))
      const targets = part.members.map(({ endpoint }) => endpoint)
      return drops.flatMap(({ end, sources: dropped }) => {
        const lost = dropped.intersect(working).list()
        return lost.length > 0 ? { end: end as FlowStop, sources: lost.map((i) => own[i]!), targets } : []
      })
    })
  })
}
