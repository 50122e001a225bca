/**
 * Counts the routers on the paths of one graph, each of which takes one from a packet's TTL.
 *
 * Example: server01 sends to 10.1.2.101 with a TTL of 64. Up to the state of leaf02, its paths cross leaf01
 * and a spine, so the rules of leaf02 receive the packet with 62.
 */
import { findSentTtl } from '../forwarding/ttl.ts'
import { type Edge, type FlowEnd, State } from './elements.ts'
import type { FlowEndpoint } from './endpoints.ts'
import { isLeak } from './filter-guards.ts'
import type { ForwardingGraph } from './forwarding-graph.ts'
import type { NodeIndex } from './node-index.ts'

/** The numbers of routers on the shortest and the longest path. */
interface RouterCount {
  readonly fewest: number
  readonly most: number
}

/** The paths of a source that begin with one next hop. */
export interface CountedPaths extends RouterCount {
  readonly interface: string
  /** The TTL that the source gives its packets there. */
  readonly ttl: number
}

/** Returns undefined unless the paths that get here are to be counted, and else the routers to add. */
type Goal = (to: State | FlowEnd) => number | undefined

export class RouterCounter {
  private readonly nodes: NodeIndex
  private readonly graph: ForwardingGraph
  private readonly goal: Goal
  private counts = new Map<State, RouterCount | undefined>()
  /** The source address that a rule has looked at, so that the counts hold only for it. */
  private boundSource: string | undefined

  constructor(nodes: NodeIndex, graph: ForwardingGraph, goal: Goal) {
    this.nodes = nodes
    this.graph = graph
    this.goal = goal
  }

  /** Leaves out the paths whose TTL is not known, as all are from a source without an agent. */
  listPaths(source: FlowEndpoint, version: 4 | 6): CountedPaths[] {
    if (source.name !== undefined) return []
    const start = this.nodes.getState(source, version)
    this.selectSource(source.ip)
    start.node.rows.markRead()
    return this.listEdges(start, source.ip).flatMap((edge) => {
      const { nextHop } = edge
      const ttl = nextHop && findSentTtl(this.nodes.network, source.hostname, nextHop, version)
      const count = ttl === undefined ? undefined : this.countBeyond(edge, source.ip)
      return count ? { ...count, interface: nextHop!.interface, ttl: ttl! } : []
    })
  }

  /** Counts for a source without an agent, from the node at which its packets enter. */
  countFromEntry(source: FlowEndpoint, version: 4 | 6): RouterCount | undefined {
    this.selectSource(source.ip)
    return this.countBeyond({ to: this.nodes.getState(source, version) }, source.ip)
  }

  private selectSource(source: string): void {
    if (this.boundSource === undefined || this.boundSource === source) return
    this.counts = new Map()
    this.boundSource = undefined
  }

  private listEdges(state: State, source: string): readonly Edge[] {
    state.node.markRead()
    if (this.nodes.getFacts(state.node).ruleset?.ttlSetters.length) {
      const filter = this.nodes.network.getFilter(state.node.hostname)!
      this.boundSource = source
      if (filter.maySetTtl(source, this.graph.destination.ip)) return []
    }
    const decision = this.graph.decide(state)
    if (decision.kind !== 'rules') return decision.edges
    this.boundSource = source
    return this.graph.decide(state, { source, destination: this.graph.destination.ip }).edges
  }

  /** Returns undefined if no path past an edge gets to the goal. A tunnel counts as one link. */
  private countBeyond({ to }: Pick<Edge, 'to'>, source: string): RouterCount | undefined {
    const routers = this.goal(to)
    if (routers !== undefined) return { fewest: routers, most: routers }
    if (!(to instanceof State)) return undefined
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
}
