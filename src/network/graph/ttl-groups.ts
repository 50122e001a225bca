/**
 * Groups sources by the TTL with which their packets meet the rules of one node.
 *
 * Example: in the `forward` chain of leaf02, the packets of its own server have 63 left, and those of a
 * server on leaf01 have 61. With paths of unequal length, a source is in several groups.
 */
import { findSentTtl } from '../forwarding/ttl.ts'
import type { Edge, State } from './elements.ts'
import type { FlowEndpoint } from './endpoints.ts'
import type { FilterStage } from './filter-guards.ts'
import type { ForwardingGraph } from './forwarding-graph.ts'
import type { NodeIndex } from './node-index.ts'
import { RouterCounter } from './router-counter.ts'
import type { SourceList } from './source-list.ts'
import { SourceSet } from './source-set.ts'

/** That of Linux, the BSDs and macOS. Windows sends with 128, and many routers with 255. */
export const USUAL_TTL = 64

/** Where rules look at a packet. */
export interface FilterPlace {
  readonly state: State
  readonly stage: FilterStage
  readonly edge: Edge | undefined
}

export interface TtlGroups {
  /** The sources whose TTL is not known are under undefined. */
  readonly known: Map<number | undefined, SourceSet>
  /** Those of them that have no agent, by what they would have left of `USUAL_TTL`. */
  readonly assumed: Map<number, SourceSet>
}

export function groupByTtl(
  nodes: NodeIndex,
  graph: ForwardingGraph,
  { state, stage, edge }: FilterPlace,
  { items, version }: SourceList,
  sources: SourceSet,
): TtlGroups {
  // A router has taken one before its `forward` chain.
  const ownRouters = Number(stage === 'transmit')
  const counter = new RouterCounter(nodes, graph, (to) => (to === state ? ownRouters : undefined))
  const filter = nodes.network.getFilter(state.node.hostname)!
  const listTtls = (source: FlowEndpoint): (number | undefined)[] => {
    if (source.name === undefined && nodes.getState(source, version) === state) {
      state.node.rows.markRead()
      return [edge?.nextHop && findSentTtl(nodes.network, source.hostname, edge.nextHop, version)]
    }
    const paths = counter.listPaths(source, version)
    if (paths.length === 0) return [undefined]
    return paths.flatMap(({ ttl, fewest, most }) => [ttl - fewest, ttl - most])
  }
  const groups: TtlGroups = { known: new Map(), assumed: new Map() }
  for (const index of sources.list()) {
    const source = items[index]!
    if (filter.maySetTtl(source.ip, graph.destination.ip)) {
      addSource(groups.known, undefined, index)
      continue
    }
    for (const ttl of listTtls(source)) addSource(groups.known, ttl, index)
    const count = source.name === undefined ? undefined : counter.countFromEntry(source, version)
    if (!count) continue
    for (const routers of [count.fewest, count.most]) addSource(groups.assumed, USUAL_TTL - routers, index)
  }
  return groups
}

function addSource<K>(groups: Map<K, SourceSet>, ttl: K, index: number): void {
  groups.set(ttl, (groups.get(ttl) ?? new SourceSet()).add(index))
}
