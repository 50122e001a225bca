/**
 * Finds the packet filters that pass a small TCP segment, and drop a full one.
 *
 * Example: leaf02 has `ip daddr 10.1.2.101 meta length > 1000 drop`. Pings and handshakes get to 10.1.2.101,
 * and each transfer stalls.
 */
import { getIpVersion } from '../forwarding/packet.ts'
import { isFilterDrop } from '../forwarding/stop-traits.ts'
import type { FlowStop } from '../graph/elements.ts'
import { type FlowEndpoint, getEndpointName } from '../graph/endpoints.ts'
import { toPacketKind } from '../graph/flow-solver.ts'
import { SourceSet } from '../graph/source-set.ts'
import type { EvaluationContext } from './context.ts'
import { classifyAddresses, judgePaths, uniteSources } from './one-way.ts'

const ETHERNET_MTU_BYTES = 1500

const SMALL_SEGMENT = toPacketKind({ protocol: 'tcp', message: 'data' }, true)
const FULL_SEGMENT = toPacketKind({ protocol: 'tcp', message: 'data', size: ETHERNET_MTU_BYTES }, true)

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
  const solver = context.graphs.getSolver(own, version)
  const senders = { solver, endpoints: own }
  const sources = SourceSet.of(own, () => true)
  const small = { senders, sources, kind: SMALL_SEGMENT }
  const full = { senders, sources, kind: FULL_SEGMENT }
  const addresses = own.map((endpoint) => ({
    endpoint,
    ip: endpoint.ip,
    owners: [getEndpointName(endpoint)],
  }))
  return classifyAddresses(context, full, addresses).flatMap((alike) => {
    const drops = judgePaths(context, full, alike).filter(
      ({ end }) => end.stop && isFilterDrop(end.stop) && !end.needsRequest,
    )
    if (drops.length === 0) return []
    return classifyAddresses(context, small, alike.members).flatMap((part) => {
      const paths = judgePaths(context, small, part).filter(({ end }) => !end.needsRequest)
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
