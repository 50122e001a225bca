/**
 * Finds the senders whose TTL is too small for their path.
 *
 * Example: server01 gives its packets a TTL of 3. On the way to 10.1.2.101, leaf01, a spine and leaf02 each
 * take one, so leaf02 drops them. They do get to 10.0.0.21 on the spine.
 */

import { isPrivate } from '../../base/text/net/ip.ts'
import type { ForwardingView } from '../forwarding/forwarding-view.ts'
import { findExitRoute } from '../forwarding/gaps.ts'
import { toDrop } from '../forwarding/path-outcomes.ts'
import { type FlowEnd, type FlowStop, State } from '../graph/elements.ts'
import type { ForwardingGraph } from '../graph/forwarding-graph.ts'
import type { NodeIndex } from '../graph/node-index.ts'
import { RouterCounter } from '../graph/router-counter.ts'
import type { SourceList } from '../graph/source-list.ts'
import type { SourceSet } from '../graph/source-set.ts'
import type { EvaluationContext } from './context.ts'
import { isAtHost } from './expectation.ts'
import { traceSteps } from './trace-steps.ts'

export interface ExpiredSource {
  readonly index: number
  readonly end: FlowStop
  /** False if one of its paths is short enough. */
  readonly isTotal: boolean
}

/** @param arriving the sources whose packets arrive, if their TTL lasts */
export function listExpiredSources(
  nodes: NodeIndex,
  list: SourceList,
  graph: ForwardingGraph,
  arriving: SourceSet,
): ExpiredSource[] {
  const expired: ExpiredSource[] = []
  const counter = new RouterCounter(nodes, graph, (to) => countAtEnd(nodes.network, to, graph.destination.ip))
  for (const { hostname } of nodes.listLowTtlNodes())
    for (const index of list.listOwnIndexes(hostname)) {
      if (!arriving.has(index)) continue
      const paths = counter.listPaths(list.items[index]!, list.version)
      const lost = paths.find(({ ttl, most }) => ttl <= most)
      if (!lost) continue
      const stop = toDrop('ttl-expired', { hostname, interface: lost.interface, ttl: lost.ttl })
      const isTotal = paths.every(({ ttl, fewest }) => ttl <= fewest)
      expired.push({ index, end: { hostname, stop }, isTotal })
    }
  return expired
}

/**
 * Like `listExpiredSources`, for packets that cross a router without an agent. The graph ends there, so only
 * a trace counts the routers on its far side.
 */
export function traceExpiredSources(
  { network, graphs, hasTime }: EvaluationContext,
  list: SourceList,
  destination: string,
  crossing: SourceSet,
): ExpiredSource[] {
  const expired: ExpiredSource[] = []
  for (const { hostname } of graphs.nodes.listLowTtlNodes())
    for (const index of list.listOwnIndexes(hostname)) {
      if (!crossing.has(index) || !hasTime()) continue
      const source = list.items[index]!
      const ends = traceSteps(network, source, { source: source.ip, destination })
        .flatMap((path) => (path ? [path.end] : []))
        .toArray()
      const stop = ends.find((end) => end.verdict === 'dropped' && end.reason.code === 'ttl-expired')
      if (stop?.verdict !== 'dropped') continue
      const isTotal = ends.every(({ verdict }) => verdict === 'dropped')
      expired.push({ index, end: { hostname, stop }, isTotal })
    }
  return expired
}

/** A gateway without an agent is one more router. Those behind it are not known. */
function countAtEnd(network: ForwardingView, to: State | FlowEnd, ip: string): number | undefined {
  if (to instanceof State || to.stop?.verdict === 'dropped') return undefined
  if (!to.stop?.exit || isAtHost(to.stop, ip)) return 0
  const mayBeItsLoopback = isPrivate(ip) && findExitRoute(network, to.stop.exit, ip)?.prefix.isHost
  return mayBeItsLoopback ? 0 : 1
}
