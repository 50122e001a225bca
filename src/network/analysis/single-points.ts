import { isMissingData } from '../forwarding/stop-traits.ts'
import { type Decision, type Edge, type HopLeg, State } from '../graph/elements.ts'
import type { Flow } from '../graph/flow.ts'
import type { ForwardingGraph } from '../graph/forwarding-graph.ts'
import type { NetworkPaths } from '../graph/path-model.ts'
import { partition } from '../graph/source-set.ts'
import { StateMap } from '../graph/state-map.ts'
import { formatPort, type Port, type PortMap } from './port-map.ts'

/** A node by its hostname, or a cable by the first of its ends. */
export type SinglePoint = string | Port

/** What all installed paths cross, from the source on. */
export type Dependence = readonly SinglePoint[] | 'dropped' | 'unknown'

/** Where packets start, and their position in a list of sources if they have an address. */
export interface PointSource {
  readonly state: State
  readonly index: number | undefined
}

interface PointWay {
  readonly points: readonly SinglePoint[]
  /** `end` if the packet is not followed further, because it has arrived or leaves the monitored network. */
  readonly to: State | 'end' | 'dropped' | 'unknown'
}

const NONE: readonly SinglePoint[] = []
const NO_NODES: ReadonlySet<string> = new Set()
const hasPoints = (result: Dependence) => typeof result !== 'string' && result.length > 0

/** Finds the dominators in a forwarding graph: the nodes and cables that all working paths have in common. */
export class SinglePointFinder {
  private readonly ports: PortMap
  private readonly paths: NetworkPaths
  private readonly hidingNodes: ReadonlySet<string>
  private readonly ways = new Map<Decision, readonly PointWay[]>()
  /** By the ID of a state, which takes the same route to most destinations. */
  private readonly lastDecisions: (Decision | undefined)[] = []
  private readonly lastWays: (readonly PointWay[] | undefined)[] = []

  /** @param hidingNodes those that may have more next hops than they show */
  constructor(paths: NetworkPaths, ports: PortMap, hidingNodes: ReadonlySet<string>) {
    this.hidingNodes = hidingNodes
    this.paths = paths
    this.ports = ports
  }

  /** @param owner the only node that has the address, which is then no single point */
  find(
    graph: ForwardingGraph,
    crossings: Flow['crossings'],
    sources: readonly PointSource[],
    owner?: string,
  ): Dependence[] {
    // The sources that the same edges stop have the same graph.
    const stopped = [...crossings].flatMap(([state, { arrived, passed }]) =>
      listEdges(graph, crossings, state).map((edge) =>
        passed.has(edge) ? arrived.subtract(passed.get(edge)!) : arrived,
      ),
    )
    const groups = partition(stopped.filter(({ isEmpty }) => !isEmpty))
    const findUnstopped = this.createFinder(graph, crossings, undefined, owner)
    const finders = groups.map((group) => this.createFinder(graph, crossings, group.findFirst(), owner))
    return sources.map(({ state, index }) => {
      const position =
        index === undefined || groups.length === 0 ? -1 : groups.findIndex((group) => group.has(index))
      return (position < 0 ? findUnstopped : finders[position]!)(state)
    })
  }

  /** Follows a packet only as far as the next router. */
  findFirstHop(graph: ForwardingGraph, state: State): Dependence {
    const result = intersectWays(this.listWays(state, graph.decide(state)), () => NONE)
    return hasPoints(result) && this.hidingNodes.has(state.node.hostname) ? 'unknown' : result
  }

  private createFinder(
    graph: ForwardingGraph,
    crossings: Flow['crossings'],
    sample: number | undefined,
    owner?: string,
  ) {
    const listOpenWays = (state: State) => {
      const decision = graph.decide(state)
      const crossing = crossings.size > 0 ? crossings.get(state) : undefined
      const isAffected = decision.kind === 'rules' || (sample !== undefined && crossing?.arrived.has(sample))
      if (!crossing || !isAffected) return this.listWays(state, decision)
      const isOpen = (edge: Edge) => sample === undefined || crossing.passed.get(edge)?.has(sample)
      return listEdges(graph, crossings, state)
        .filter(isOpen)
        .map((edge) => this.toWay(state, edge))
    }
    /** @param redundantNodes those from which on nothing counts as a single point */
    const createVisitor = (redundantNodes: ReadonlySet<string>) => {
      // Neighboring routers often send to one VTEP with the same decision.
      let lastWays: readonly PointWay[] | undefined
      let lastResult: Dependence | undefined
      const known = new StateMap<Dependence>(graph.slots)
      return function visit(state: State): Dependence {
        const found = known.get(state)
        if (found) return found
        // A packet that comes back here is in a loop.
        known.set(state, 'dropped')
        const ways = listOpenWays(state)
        const all = ways === lastWays ? lastResult! : intersectWays(ways, visit, owner)
        lastWays = ways
        lastResult = all
        const result =
          redundantNodes.size > 0 && hasPoints(all) && redundantNodes.has(state.node.hostname) ? NONE : all
        known.set(state, result)
        return result
      }
    }
    const findShown = createVisitor(NO_NODES)
    const findCertain = createVisitor(this.hidingNodes)
    return (state: State): Dependence => {
      const shown = findShown(state)
      if (this.hidingNodes.size === 0 || !hasPoints(shown)) return shown
      // A point is certain only if it would remain, had those nodes any number of other paths.
      return hasPoints(findCertain(state)) ? findCertain(state) : 'unknown'
    }
  }

  private listWays(state: State, decision: Decision): readonly PointWay[] {
    if (this.lastDecisions[state.id] === decision) return this.lastWays[state.id]!
    if (decision.kind === 'rules') return [{ points: NONE, to: 'unknown' }]
    let ways = this.ways.get(decision)
    if (!ways) {
      ways = decision.edges.map((edge) => this.toWay(state, edge))
      this.ways.set(decision, ways)
    }
    while (this.lastWays.length < state.id) this.lastDecisions[this.lastWays.push(undefined) - 1] = undefined
    this.lastDecisions[state.id] = decision
    this.lastWays[state.id] = ways
    return ways
  }

  private toWay({ node: { hostname } }: State, { nextHop, legs, to, vtep }: Edge): PointWay {
    // The underlay of a tunnel is a pair of its own.
    if (vtep) return { points: [vtep.hostname], to: 'end' }
    const stop = to instanceof State ? undefined : to.stop
    if (!nextHop) return { points: NONE, to: stop?.verdict ?? 'end' }
    const name = nextHop.interface
    if (this.ports.find({ hostname, interface: name })[0]?.isManagement)
      return { points: NONE, to: 'dropped' }
    const { type, macAddress } = this.paths.network.links(hostname).get(name) ?? {}
    if (nextHop.gateway === undefined && type !== 'vrf')
      return { points: NONE, to: macAddress ? 'end' : 'unknown' }
    const own = legs.length === 0 ? [{ from: hostname, outPort: name, to: undefined }] : legs
    const crossed = own.map((leg) => this.listPoints(leg))
    const points = crossed.flatMap((found) => found ?? [])
    const isUnknown = stop?.verdict === 'unknown'
    // A path of which nothing is known must not be learned as redundant.
    if (crossed.includes(undefined) || (isUnknown && (points.length === 0 || isMissingData(stop))))
      return { points: NONE, to: 'unknown' }
    return { points, to: to instanceof State ? to : isUnknown ? 'end' : 'dropped' }
  }

  private listPoints({
    from,
    outPort,
    to,
  }: Pick<HopLeg, 'from' | 'outPort' | 'to'>): SinglePoint[] | undefined {
    const [port] = this.ports.find({ hostname: from, interface: outPort ?? '' })
    const members = port ? this.ports.listBundle(port) : []
    const nodes = to === undefined ? [] : [to]
    // Without LLDP, the members of a bond may lead to different switches.
    if (members.length !== 1) return members.every(({ peer }) => peer) ? nodes : undefined
    const [only] = members as [Port]
    return [only.peer && formatPort(only.peer) < formatPort(only) ? only.peer : only, ...nodes]
  }
}

/** A decision by rules has the edges that the sources took. */
function listEdges(graph: ForwardingGraph, crossings: Flow['crossings'], state: State): Edge[] {
  return [...new Set([...graph.decide(state).edges, ...crossings.get(state)!.passed.keys()])]
}

/** It runs a million times for 1,000 nodes, so it allocates only if there is a single point. */
function intersectWays(
  ways: readonly PointWay[],
  visit: (state: State) => Dependence,
  owner?: string,
): Dependence {
  let near: readonly SinglePoint[] | undefined
  let far = NONE
  let isUnknown = false
  for (const { points, to } of ways) {
    const rest = to === 'end' ? NONE : typeof to === 'string' ? to : visit(to)
    isUnknown ||= rest === 'unknown'
    if (typeof rest === 'string') continue
    far = near ? keepCommon(far, points, rest, owner) : rest
    near = near ? keepCommon(near, points, rest, owner) : points
    if (near.length + far.length === 0) return NONE
  }
  if (isUnknown) return 'unknown'
  if (!near) return 'dropped'
  return near.length === 0 ? far : near.filter((point) => point !== owner).concat(far)
}

function keepCommon(
  candidates: readonly SinglePoint[],
  near: readonly SinglePoint[],
  far: readonly SinglePoint[],
  owner: string | undefined,
): readonly SinglePoint[] {
  let common = NONE
  for (const point of candidates)
    if (point !== owner && (near.includes(point) || far.includes(point))) common = [...common, point]
  return common
}
