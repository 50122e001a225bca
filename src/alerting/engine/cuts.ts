import type { RouteGap } from '../../contracts/alerts/diagnosis.ts'
import { formatEdge, type NetworkGraph } from './network-graph.ts'
import {
  CONVERGENCE_MS,
  getDiagnosis,
  getKind,
  isOpen,
  TABLES_LAG_MS,
  type TrackedCondition,
} from './tracked-condition.ts'

/** Two neighbors between which a link or a session has failed, or has only just recovered. */
export interface FailedEdge {
  readonly id: string
  readonly ends: readonly [string, string]
  readonly failedAt: number
  readonly isOpen: boolean
  /** True while routing may still be converging on its failure or its repair. */
  readonly isFresh: boolean
  /** True until the routes of polled devices must have followed. */
  readonly isFreshForPolls: boolean
  /** True if every cable between the two is down. */
  readonly isSevered: boolean
  /** True if it is silenced or accepted. */
  readonly isQuiet: boolean
}

/** The failed edges that lie between two nodes. */
export interface Cut {
  /** The one to blame comes first: one that may page, and then the latest. */
  readonly edges: readonly FailedEdge[]
  /** False if the edges failed long ago and leave a detour, so that a new loss has another cause. */
  readonly explainsNewLoss: boolean
}

/** The shortest paths from one node to another. */
interface Route {
  readonly hops: number
  /** The failed edges on those paths. */
  failed: ReadonlySet<FailedEdge>
  isIntact: boolean
}

interface Island {
  readonly size: number
  readonly boundary: readonly FailedEdge[]
}

/** Bounds the memory: a search has an entry for every node. */
const MAX_CACHED_SEARCHES = 100
/** Bounds the searches for a gap between two large sets of nodes. */
const MAX_SEARCHED_ORIGINS = 16
const NO_EDGES: ReadonlySet<FailedEdge> = new Set()

export function listFailedEdges(
  members: Iterable<TrackedCondition>,
  graph: NetworkGraph,
  isQuiet: (member: TrackedCondition) => boolean,
  now: number,
): FailedEdge[] {
  const isFresh = ({ detectedAt, clearedAt = detectedAt }: TrackedCondition) =>
    now - clearedAt <= CONVERGENCE_MS
  const reports = [...members].flatMap((member) => {
    const peer = isOpen(member) || isFresh(member) ? graph.findCutPeer(member.condition) : undefined
    return peer === undefined ? [] : { member, ends: [member.condition.hostname, peer] as const }
  })
  return [...Map.groupBy(reports, ({ ends }) => formatEdge(...ends))].map(([id, group]) => {
    const [{ ends }, own] = [group[0]!, group.map(({ member }) => member)]
    const downPorts = own
      .filter((member) => isOpen(member) && getKind(member) === 'link-down')
      .map(({ condition }) =>
        condition.hostname === ends[0] ? condition.interface : getDiagnosis(condition).peerInterface,
      )
    const hasOtherCable = graph
      .getPorts(ends[0])
      .entries()
      .some(([port, { peer }]) => peer === ends[1] && !downPorts.includes(port))
    return {
      id,
      ends,
      failedAt: Math.max(...own.map(({ detectedAt }) => detectedAt)),
      isOpen: own.some(isOpen),
      isFresh: own.some(isFresh),
      isFreshForPolls: own.some(({ detectedAt }) => now - detectedAt <= CONVERGENCE_MS + TABLES_LAG_MS),
      isSevered: downPorts.length > 0 && !hasOtherCable,
      isQuiet: own.every(isQuiet),
    }
  })
}

/**
 * Determines which failed links and sessions can have taken a route away. netq does not model routing policy,
 * so a detour may or may not be used: the edges count if every shortest path crosses one of them.
 */
export class CutFinder {
  readonly graph: NetworkGraph
  readonly edges: readonly FailedEdge[]
  private readonly failedByNode = new Map<string, Map<string, FailedEdge>>()
  private readonly searches = new Map<string, ReadonlyMap<string, Route>>()
  private readonly islands = new Map<string, Island>()
  private settled: CutFinder | undefined

  constructor(graph: NetworkGraph, edges: readonly FailedEdge[]) {
    this.graph = graph
    this.edges = edges
    for (const edge of edges)
      for (const [i, node] of edge.ends.entries())
        this.failedByNode.set(node, (this.failedByNode.get(node) ?? new Map()).set(edge.ends[1 - i]!, edge))
  }

  /** Returns the graph as it will be once routing has converged on the repairs. */
  withoutRepaired(): CutFinder {
    this.settled ??= this.edges.every((edge) => edge.isOpen)
      ? this
      : new CutFinder(
          this.graph,
          this.edges.filter((edge) => edge.isOpen),
        )
    return this.settled
  }

  /** @param center the search starts here, and is reused for other calls */
  find(center: string, other: string): Cut | undefined {
    if (this.edges.length === 0) return undefined
    const [near, far] = [this.findIsland(center), this.findIsland(other)]
    const [{ boundary }, larger] = far.size < near.size ? [far, near] : [near, far]
    // Most cuts leave a few nodes beside the rest, which takes no search.
    if (near === far || !boundary.some(({ ends }) => ends.some((end) => this.islands.get(end) === larger))) {
      const route = this.search(center).get(other)
      if (!route || route.isIntact) return undefined
      if (near === far) return toCut([...route.failed])
    }
    const isCertain = boundary.every(({ isSevered }) => isSevered)
    return toCut(boundary, isCertain)
  }

  /** A node should have a route for as long as it reaches any of its origins. */
  findToOrigins(node: string, { nodes, origins }: RouteGap): Cut | undefined {
    const cuts = origins
      .slice(0, MAX_SEARCHED_ORIGINS)
      .map((origin) => (nodes.length < origins.length ? this.find(node, origin) : this.find(origin, node)))
    if (cuts.length === 0 || !cuts.every((cut) => cut !== undefined)) return undefined
    const isCertain = cuts.every(({ explainsNewLoss }) => explainsNewLoss)
    return cuts.length === 1
      ? cuts[0]
      : toCut(
          cuts.flatMap(({ edges }) => edges),
          isCertain,
        )
  }

  /** Finds what took a prefix from its own origins: the link between them, or one that leads outside. */
  findAtOrigins({ origins, isSubnet }: RouteGap): Cut | undefined {
    const { routers, endHosts } = this.graph
    const mayCarry = (peer: string) =>
      origins.includes(peer) || (!routers.has(peer) && (isSubnet || !endHosts.has(peer)))
    const byOrigin = origins.map((origin) =>
      [...(this.failedByNode.get(origin) ?? [])].flatMap(([peer, edge]) => (mayCarry(peer) ? edge : [])),
    )
    return byOrigin.every((edges) => edges.length > 0) ? toCut(byOrigin.flat()) : undefined
  }

  /** Returns the edges of a node that has lost all of them. */
  listIsolating(hostname: string): readonly FailedEdge[] {
    const island = this.failedByNode.has(hostname) ? this.findIsland(hostname) : undefined
    return island?.size === 1 ? island.boundary : []
  }

  /** Returns the length of the shortest path, as if nothing had failed. */
  countHops(center: string, other: string): number | undefined {
    return this.search(center).get(other)?.hops
  }

  private search(center: string): ReadonlyMap<string, Route> {
    const known = this.searches.get(center)
    if (known) return known
    const routes = new Map<string, Route>([[center, { hops: 0, failed: NO_EDGES, isIntact: true }]])
    // A map iterates over the entries that are added meanwhile, which makes this breadth-first.
    for (const [node, { hops, failed, isIntact }] of routes) {
      if (node !== center && this.graph.endHosts.has(node)) continue
      const edges = this.failedByNode.get(node)
      for (const peer of [...this.graph.listNeighbors(node), ...(edges?.keys() ?? [])]) {
        const route = routes.get(peer) ?? { hops: hops + 1, failed: NO_EDGES, isIntact: false }
        if (route.hops <= hops) continue
        routes.set(peer, route)
        const edge = edges?.get(peer)
        route.isIntact ||= isIntact && !edge
        route.failed = route.isIntact
          ? NO_EDGES
          : unite(route.failed, edge ? unite(failed, new Set([edge])) : failed)
      }
    }
    if (this.searches.size >= MAX_CACHED_SEARCHES) this.searches.clear()
    this.searches.set(center, routes)
    return routes
  }

  private findIsland(start: string): Island {
    const known = this.islands.get(start)
    if (known) return known
    const nodes = new Set([start])
    for (const node of nodes)
      for (const peer of this.graph.listNeighbors(node))
        if (!this.failedByNode.get(node)?.has(peer)) nodes.add(peer)
    const crossing = [...nodes].flatMap((node) =>
      [...(this.failedByNode.get(node) ?? [])].flatMap(([peer, edge]) =>
        nodes.has(peer) ? [] : { peer, edge },
      ),
    )
    // The cable to a server leads no further, and so does not cut its switch off.
    const onward = crossing.filter(({ peer }) => this.graph.routers.has(peer))
    const island = {
      size: nodes.size,
      boundary: (onward.length > 0 ? onward : crossing).map(({ edge }) => edge),
    }
    for (const node of nodes) this.islands.set(node, island)
    return island
  }
}

const unite = <T>(a: ReadonlySet<T>, b: ReadonlySet<T>): ReadonlySet<T> =>
  a === b || b.isSubsetOf(a) ? a : a.size === 0 ? b : a.union(b)

function toCut(edges: readonly FailedEdge[], isCertain = false): Cut {
  return {
    edges: edges.toSorted((a, b) => Number(a.isQuiet) - Number(b.isQuiet) || b.failedAt - a.failedAt),
    explainsNewLoss: isCertain || edges.some(({ isFresh }) => isFresh),
  }
}
