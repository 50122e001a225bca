/**
 * Finds the packet filters that pass a small TCP segment, and drop a full one.
 *
 * Example: leaf02 has `ip daddr 10.1.2.101 meta length > 1000 drop`. Pings and handshakes get to 10.1.2.101,
 * and each transfer stalls.
 */
import type { ForwardingView } from '../forwarding/forwarding-view.ts'
import { getIpVersion } from '../forwarding/packet.ts'
import { isFilterDrop } from '../forwarding/stop-traits.ts'
import type { FlowStop } from '../graph/elements.ts'
import { type FlowEndpoint, getEndpointName, type HostEndpoint } from '../graph/endpoints.ts'
import { toPacketKind } from '../graph/flow-solver.ts'
import { SourceSet } from '../graph/source-set.ts'
import type { EvaluationContext } from './context.ts'
import { classifyAddresses, evaluatePaths, uniteSources } from './one-way.ts'
import { carriesFullSegments } from './tcp-segments.ts'

/** Assumed for a router's loopback, and for a host without an agent. */
const ETHERNET_MTU_BYTES = 1500

const SMALL_SEGMENT = toPacketKind({ protocol: 'tcp', message: 'data' }, true)

export interface SizeDrop {
  readonly end: FlowStop
  readonly sources: readonly FlowEndpoint[]
  readonly targets: readonly FlowEndpoint[]
}

/** @param endpoints are the sources and the targets */
export function listSizeDrops(
  context: EvaluationContext,
  endpoints: readonly FlowEndpoint[],
  version: 4 | 6,
): SizeDrop[] {
  const own = endpoints.filter(({ ip }) => getIpVersion(ip) === version)
  const mtus = own.map((endpoint) => findMtu(context.network, endpoint))
  return (
    [...new Set(mtus)]
      .flatMap((size) =>
        compareSizes(
          context,
          own,
          version,
          size,
          SourceSet.of(mtus, (mtu) => mtu >= size),
        ),
      )
      // A clamp, or a smaller link on the way, may keep TCP below the size that a rule drops.
      .filter(
        ({ sources, targets }) =>
          context.hasTime() && !carriesFullSegments(context, sources[0]!, targets[0]!),
      )
  )
}

function findMtu(network: ForwardingView, endpoint: FlowEndpoint | HostEndpoint): number {
  return ('interface' in endpoint && network.findInterface(endpoint)?.mtu) || ETHERNET_MTU_BYTES
}

/** @param sources the endpoints that send and receive packets of this size */
function compareSizes(
  context: EvaluationContext,
  own: readonly FlowEndpoint[],
  version: 4 | 6,
  size: number,
  sources: SourceSet,
): SizeDrop[] {
  const solver = context.graphs.getSolver(own, version)
  const senders = { solver, endpoints: own }
  const small = { senders, sources, kind: SMALL_SEGMENT }
  const full = { senders, sources, kind: toPacketKind({ protocol: 'tcp', message: 'data', size }, true) }
  const addresses = own
    .filter((_, i) => sources.has(i))
    .map((endpoint) => ({
      endpoint,
      ip: endpoint.ip,
      owners: [getEndpointName(endpoint)],
    }))
  return classifyAddresses(context, full, addresses).flatMap((alike) => {
    const drops = evaluatePaths(context, full, alike).filter(
      ({ end }) => end.stop && isFilterDrop(end.stop) && !end.needsRequest,
    )
    if (drops.length === 0) return []
    return classifyAddresses(context, small, alike.members).flatMap((part) => {
      const paths = evaluatePaths(context, small, part).filter(({ end }) => !end.needsRequest)
      const working = uniteSources(solver, paths, 'delivered').subtract(
        uniteSources(solver, paths, 'dropped'),
      )
      const targets = part.members.map(({ endpoint }) => endpoint)
      return drops.flatMap(({ end, sources: dropped }) => {
        const lost = dropped.intersect(working).list()
        return lost.length > 0 ? { end: end as FlowStop, sources: lost.map((i) => own[i]!), targets } : []
      })
    })
  })
}
