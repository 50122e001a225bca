/**
 * Finds the senders whose TTL is too small for their path.
 *
 * Example: server01 gives its packets a TTL of 3. On the way to 10.1.2.101, leaf01, a spine and leaf02 each
 * take one, so leaf02 drops them. They do get to 10.0.0.21 on the spine.
 */
import { toDrop } from '../forwarding/path-outcomes.ts'
import { type Edge, type FlowEnd, type FlowStop, State } from '../graph/elements.ts'
import { isLeak } from '../graph/filter-guards.ts'
import type { FlowSolver } from '../graph/flow-solver.ts'
import type { ForwardingGraph } from '../graph/forwarding-graph.ts'
import type { NodeIndex } from '../graph/node-index.ts'
import type { SourceSet } from '../graph/source-set.ts'
import { isAtHost } from './expectation.ts'

/** The numbers of routers on the shortest and the longest path that may arrive. */
interface RouterCount {
  readonly fewest: number
  readonly most: number
}

export interface ExpiredSource {
  readonly index: number
  readonly end: FlowStop
  /** False if one of its paths is short enough. */
  readonly isTotal: boolean
}

/** @param arriving the sources whose packets arrive, if their TTL lasts */
export function listExpiredSources(
  nodes: NodeIndex,
  solver: FlowSolver,
  graph: ForwardingGraph,
  arriving: SourceSet,
): ExpiredSource[] {
  const expired: ExpiredSource[] = []
  const { version } = solver.list
  const counter = new RouterCounter(graph)
  for (const node of nodes.lowTtlNodes)
    for (const index of solver.listOwnIndexes(node.hostname)) {
      if (!arriving.has(index)) continue
      const { hostname } = node
      const source = solver.sources[index]!
      const ways = counter.listEdges(nodes.getState(source, version), source.ip).flatMap((edge) => {
        const name = edge.nextHop?.interface ?? ''
        const ttl = nodes.getFacts(node).lowTtls.get(`${name} ${version}`) ?? Infinity
        const count = counter.countBeyond(edge, source.ip)
        return count ? { name, ttl, ...count } : []
      })
      const lost = ways.find(({ ttl, most }) => ttl <= most)
      if (!lost) continue
      const stop = toDrop('ttl-expired', { hostname, interface: lost.name, ttl: lost.ttl })
      expired.push({
        index,
        end: { hostname, stop },
        isTotal: ways.every(({ ttl, fewest }) => ttl <= fewest),
      })
    }
  return expired
}

class RouterCounter {
  private readonly graph: ForwardingGraph
  private counts = new Map<State, RouterCount | undefined>()
  /** The source address for which a policy rule has selected a route, so that the counts hold only for it. */
  private boundSource: string | undefined

  constructor(graph: ForwardingGraph) {
    this.graph = graph
  }

  listEdges(state: State, source: string): readonly Edge[] {
    if (this.boundSource !== undefined && this.boundSource !== source) {
      this.counts = new Map()
      this.boundSource = undefined
    }
    const decision = this.graph.decide(state)
    if (decision.kind !== 'rules') return decision.edges
    this.boundSource = source
    return this.graph.decide(state, { source, destination: this.graph.destination.ip }).edges
  }

  /** Returns undefined if every path past an edge is dropped. A tunnel counts as one link. */
  countBeyond({ to }: Edge, source: string): RouterCount | undefined {
    if (!(to instanceof State)) return this.countAtEnd(to)
    if (this.counts.has(to)) return this.counts.get(to)
    // A packet that comes back here is in a loop.
    this.counts.set(to, undefined)
    const counts = this.listEdges(to, source).flatMap((edge) => {
      const beyond = this.countBeyond(edge, source)
      const own = Number(edge.nextHop !== undefined && !isLeak(edge))
      return beyond ? { fewest: beyond.fewest + own, most: beyond.most + own } : []
    })
    if (counts.length === 0) return undefined
    const fewest = Math.min(...counts.map((count) => count.fewest))
    const most = Math.max(...counts.map((count) => count.most))
    this.counts.set(to, { fewest, most })
    return { fewest, most }
  }

  /** A gateway without an agent is one more router. Those behind it are not known. */
  private countAtEnd({ stop }: FlowEnd): RouterCount | undefined {
    if (stop?.verdict === 'dropped') return undefined
    const routers = stop?.exit && !isAtHost(stop, this.graph.destination.ip) ? 1 : 0
    return { fewest: routers, most: routers }
  }
}
