import type { RouteGap } from '../protocol/alerts/diagnosis.ts'
import { CONVERGENCE_MS } from '../protocol/alerts/timing.ts'
import { collectNodes, formatEdge, isSubnet, type NetworkGraph } from './network-graph.ts'
import { getDiagnosis, getKind, isOpen, type TrackedCondition } from './tracked-condition.ts'
import { getMaxLagMs } from './watermarks.ts'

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
  /** True if every cable between the two is down, or passes nothing. */
  readonly isSevered: boolean
  /** True if it is silenced or accepted. */
  readonly isExemptFromPaging: boolean
}

/** The failed edges that lie between two nodes. */
export interface Cut {
  /** The one to blame comes first: one that may page, and then the latest. */
  readonly edges: readonly FailedEdge[]
  /** False if the edges failed long ago and leave a detour, so that a new loss has another cause. */
  readonly explainsNewLoss: boolean
}

/** Nodes that reach each other without a failed edge. */
interface Island {
  readonly nodes: ReadonlySet<string>
  readonly boundary: readonly FailedEdge[]
}

const isCableDead = (member: TrackedCondition): boolean =>
  getKind(member) === 'link-down' || getDiagnosis(member.condition).isSevered === true

export function listFailedEdges(
  members: Iterable<TrackedCondition>,
  graph: NetworkGraph,
  isExemptFromPaging: (member: TrackedCondition) => boolean,
  now: number,
): FailedEdge[] {
  const isFresh = ({ detectedAt, clearedAt = detectedAt }: TrackedCondition) =>
    now - clearedAt <= CONVERGENCE_MS
  const reports = [...members].flatMap((member) => {
    const peer = isOpen(member) || isFresh(member) ? graph.findCutPeer(member.condition) : undefined
    return peer === undefined ? [] : { member, ends: [member.condition.hostname, peer] as const }
  })
  return [...Map.groupBy(reports, ({ ends }) => formatEdge(...ends))].map(([id, group]) => {
    const { ends } = group[0]!
    const own = group.map(({ member }) => member)
    const downPorts = own
      .filter((member) => isOpen(member) && isCableDead(member))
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
      isFreshForPolls: own.some(
        ({ detectedAt }) => now - detectedAt <= CONVERGENCE_MS + getMaxLagMs('tables'),
      ),
      isSevered: downPorts.length > 0 && !hasOtherCable,
      isExemptFromPaging: own.every(isExemptFromPaging),
    }
  })
}

/** Determines which failed links and sessions have taken a route away. */
export class CutFinder {
  readonly graph: NetworkGraph
  readonly edges: readonly FailedEdge[]
  /** The missing routes to the addresses of nodes. */
  readonly gaps: readonly RouteGap[]
  private readonly failedByNode = new Map<string, Map<string, FailedEdge>>()
  private readonly islands = new Map<string, Island>()
  /** The nodes that each node would reach if nothing had failed. */
  private readonly components = new Map<string, ReadonlySet<string>>()
  private settled: CutFinder | undefined

  constructor(graph: NetworkGraph, edges: readonly FailedEdge[], gaps: readonly RouteGap[] = []) {
    this.graph = graph
    this.edges = edges
    this.gaps = gaps
    for (const edge of edges)
      for (const [i, node] of edge.ends.entries())
        this.failedByNode.set(node, (this.failedByNode.get(node) ?? new Map()).set(edge.ends[1 - i]!, edge))
  }

  /** Returns the graph as it will be once routing has converged on the repairs. */
  withoutRepaired(): CutFinder {
    const open = () => this.edges.filter((edge) => edge.isOpen)
    this.settled ??= this.edges.every((edge) => edge.isOpen) ? this : new CutFinder(this.graph, open())
    return this.settled
  }

  /** Finds what separates two nodes: by the cables, or by a route to one of them that the other has lost. */
  find(a: string, b: string): Cut | undefined {
    const follow = (node: string, origin: string) => {
      const gap = this.gaps.find(({ nodes, origins }) => origins.includes(origin) && nodes.includes(node))
      return gap && this.followLastPaths(gap)(node)
    }
    return this.findByCables(a, b) ?? follow(a, b) ?? follow(b, a)
  }

  /** Goes by the cables alone. A node should have a route for as long as it reaches any of its origins. */
  findToOrigins(node: string, { origins }: RouteGap): Cut | undefined {
    const cuts: Cut[] = []
    for (const origin of origins) {
      const cut = this.findByCables(origin, node)
      if (!cut) return undefined
      cuts.push(cut)
    }
    const isCertain = cuts.every(({ explainsNewLoss }) => explainsNewLoss)
    return cuts.length > 1
      ? toCut(
          cuts.flatMap(({ edges }) => edges),
          isCertain,
        )
      : cuts[0]
  }

  /**
   * Returns a function that finds the failed edges, if every path that a node last used crosses one. A node
   * at which no loss begins is further upstream, and may have used any of the gap's hops.
   */
  followLastPaths(gap: RouteGap): (node: string) => Cut | undefined {
    const edges = gap.edges ?? []
    const users = new Set(gap.edgeUsers)
    const hops = Map.groupBy(edges, ([from]) => from)
    const follow = (starts: Iterable<string>) => {
      const failed: FailedEdge[] = []
      for (const start of starts) {
        const reached = new Set([start])
        for (const node of reached) {
          // A node that has lost its own edge to the origin may still show its routes, until its next poll.
          const beyond = hops.has(node) ? [] : this.findToOrigins(node, gap)?.edges
          if (!beyond) return undefined
          failed.push(...beyond)
          for (const [, next] of hops.get(node) ?? []) {
            // A session across a bridge is an edge between the routers.
            const edge = this.findEdge(node, next) ?? this.findEdge(start, next)
            if (edge) failed.push(edge)
            else reached.add(next)
          }
        }
      }
      return failed.length > 0 ? toCut(failed) : undefined
    }
    const upstream = follow(new Set(hops.keys()).difference(new Set(edges.map(([, to]) => to))))
    return (node) => (hops.has(node) ? follow([node]) : users.has(node) ? upstream : undefined)
  }

  /** Finds what took a prefix from its own origins: the link between them, or one that leads outside. */
  findAtOrigins(gap: RouteGap): Cut | undefined {
    const { origins } = gap
    const { routers, endHosts } = this.graph
    const mayCarry = (peer: string) =>
      origins.includes(peer) || (!routers.has(peer) && (gap.isSubnet || !endHosts.has(peer)))
    const byOrigin = origins.map((origin) =>
      [...(this.failedByNode.get(origin) ?? [])].flatMap(([peer, edge]) => (mayCarry(peer) ? edge : [])),
    )
    return byOrigin.every((edges) => edges.length > 0) ? toCut(byOrigin.flat()) : undefined
  }

  /** Returns the edges of a node that has lost all of them. */
  listIsolating(hostname: string): readonly FailedEdge[] {
    const isAlone = this.failedByNode.has(hostname) && this.listIntact(hostname).length === 0
    return isAlone ? this.findIsland(hostname).boundary : []
  }

  /** Finds the boundary of the smaller of two nodes' islands, or else the edge between the two. */
  private findByCables(a: string, b: string): Cut | undefined {
    if (this.edges.length === 0) return undefined
    const near = this.listIslands(a)
    const far = this.listIslands(b)
    if (near.some(({ nodes }) => nodes.has(b)) || !this.findComponent(a).has(b)) {
      const edge = this.findEdge(a, b)
      return edge && toCut([edge])
    }
    const smaller = far[0]!.nodes.size < near[0]!.nodes.size ? far : near
    const boundary = smaller.flatMap((island) => island.boundary)
    const isCertain = boundary.every(({ isSevered }) => isSevered)
    return boundary.length > 0 ? toCut(boundary, isCertain) : undefined
  }

  /** Returns the failed edge between two neighbors, or between one of them and the LAN that they share. */
  private findEdge(a: string, b: string): FailedEdge | undefined {
    const findToLan = (node: string, other: string) =>
      this.failedByNode
        .get(node)
        ?.entries()
        .find(([peer]) => isSubnet(peer) && this.graph.listNeighbors(other).includes(peer))?.[1]
    return this.failedByNode.get(a)?.get(b) ?? findToLan(a, b) ?? findToLan(b, a)
  }

  private listIntact(node: string): string[] {
    return this.graph.listNeighbors(node).filter((peer) => !this.failedByNode.get(node)?.has(peer))
  }

  /** An end host is part of the island of each of its switches, and does not join them. */
  private listIslands(node: string): Island[] {
    const { endHosts } = this.graph
    const switches = endHosts.has(node) ? this.listIntact(node).filter((peer) => !endHosts.has(peer)) : []
    return (switches.length > 0 ? switches : [node]).map((start) => this.findIsland(start))
  }

  private findIsland(start: string): Island {
    const known = this.islands.get(start)
    if (known) return known
    const isInner = (node: string) => node === start || !this.graph.endHosts.has(node)
    const nodes = collectNodes(start, (node) => (isInner(node) ? this.listIntact(node) : []))
    const inner = [...nodes].filter(isInner)
    const crossing = inner.flatMap((node) =>
      [...(this.failedByNode.get(node) ?? [])].filter(([peer]) => !nodes.has(peer)),
    )
    // The cable to a server leads no further, and so does not cut its switch off.
    const onward = crossing.filter(([peer]) => this.graph.routers.has(peer))
    const island = { nodes, boundary: (onward.length > 0 ? onward : crossing).map(([, edge]) => edge) }
    for (const node of inner) this.islands.set(node, island)
    return island
  }

  private findComponent(start: string): ReadonlySet<string> {
    if (!this.components.has(start)) {
      const listAll = (node: string) => [
        ...this.graph.listNeighbors(node),
        ...(this.failedByNode.get(node)?.keys() ?? []),
      ]
      const nodes = collectNodes(start, listAll)
      for (const node of nodes) this.components.set(node, nodes)
    }
    return this.components.get(start)!
  }
}

function toCut(edges: readonly FailedEdge[], isCertain = false): Cut {
  return {
    edges: edges.toSorted(
      (a, b) => Number(a.isExemptFromPaging) - Number(b.isExemptFromPaging) || b.failedAt - a.failedAt,
    ),
    explainsNewLoss: isCertain || edges.some(({ isFresh }) => isFresh),
  }
}
