import type { HopLeg } from '../graph/hop-legs.ts'
import type { NetworkPaths } from '../graph/path-model.ts'
import { createVtepLookup, ForwardingGraph, type GraphHop, type GraphState } from './forwarding-graph.ts'
import { formatPort, type Port, type PortMap } from './port-map.ts'

/** A node by its hostname, or a cable by the first of its ends. */
export type SinglePoint = string | Port

/** What all installed paths cross, from the source on. */
export type Dependence = readonly SinglePoint[] | 'dropped' | 'unknown'

export type PointState = GraphState<readonly (readonly PointWay[])[]>

interface PointWay {
  readonly points: readonly SinglePoint[]
  /** `end` if the packet is not followed further, because it has arrived or leaves the monitored network. */
  readonly to: PointState | 'end' | 'dropped' | 'unknown'
}

const NONE: readonly SinglePoint[] = []
const NO_NODES: ReadonlySet<string> = new Set()
const hasPoints = (result: Dependence) => typeof result !== 'string' && result.length > 0
/** No packet survives more routing decisions. */
const MAX_TTL = 255

/** Finds the nodes and cables that all installed paths to a destination have in common. */
export class SinglePointSolver {
  readonly graph: ForwardingGraph<readonly PointWay[]>
  private readonly ports: PortMap
  private readonly paths: NetworkPaths
  private readonly findVteps: ReturnType<typeof createVtepLookup>
  private readonly hidingNodes: ReadonlySet<string>

  /** @param hidingNodes those that may have more next hops than they show */
  constructor(paths: NetworkPaths, ports: PortMap, hidingNodes: ReadonlySet<string>) {
    this.hidingNodes = hidingNodes
    this.paths = paths
    this.ports = ports
    this.findVteps = createVtepLookup(paths)
    this.graph = new ForwardingGraph(paths, (hop) => this.compile(hop))
  }

  /** @param owner the only node that has the address, which is then no single point */
  solve(sources: readonly PointState[], ip: string, owner?: string): Dependence[] {
    const shown = this.follow(sources, ip, owner, NO_NODES)
    if (this.hidingNodes.size === 0 || !shown.some(hasPoints)) return shown
    // A point is certain only if it would remain, had those nodes any number of other paths.
    const certain = this.follow(sources, ip, owner, this.hidingNodes)
    return shown.map((result, i) =>
      hasPoints(result) ? (hasPoints(certain[i]!) ? certain[i]! : 'unknown') : result,
    )
  }

  /** @param redundantNodes those from which on nothing counts as a single point */
  private follow(
    sources: readonly PointState[],
    ip: string,
    owner: string | undefined,
    redundantNodes: ReadonlySet<string>,
  ): Dependence[] {
    const known = new Array<Dependence | undefined>(this.graph.size).fill(undefined)
    let depth = 0
    const visit = (state: PointState): Dependence => {
      if (known[state.id] || depth > MAX_TTL) return known[state.id] ?? 'unknown'
      // A packet that comes back here is in a loop.
      known[state.id] = 'dropped'
      depth++
      known[state.id] = intersectWays(state.decide(ip), visit, owner)
      depth--
      if (hasPoints(known[state.id]!) && redundantNodes.has(state.hostname)) known[state.id] = NONE
      return known[state.id]!
    }
    return sources.map(visit)
  }

  /** Follows a packet only as far as the next router. */
  solveFirstHop(source: PointState, ip: string): Dependence {
    const result = intersectWays(source.decide(ip), () => NONE)
    return hasPoints(result) && this.hidingNodes.has(source.hostname) ? 'unknown' : result
  }

  private compile({ hostname, nextHop, listWays }: GraphHop<readonly (readonly PointWay[])[]>): PointWay[] {
    const name = nextHop?.interface ?? ''
    if (this.ports.find({ hostname, interface: name })[0]?.isManagement)
      return [{ points: NONE, to: 'dropped' }]
    const { type, macAddress } = this.paths.network.links(hostname).get(name) ?? {}
    if (nextHop?.gateway === undefined && type !== 'vrf')
      return [{ points: NONE, to: macAddress ? 'end' : 'unknown' }]
    // The underlay of a tunnel is a pair of its own.
    const vteps = this.findVteps(hostname, nextHop)
    if (vteps) return vteps.map((vtep) => ({ points: [vtep], to: 'end' }))
    return listWays().map(({ legs, to, stop }) => {
      const isStale = stop?.reason.code === 'not-current'
      const own = legs.length === 0 ? [{ from: hostname, outPort: name, to: undefined }] : legs
      const crossed = own.map((leg) => this.listPoints(leg))
      const points = crossed.flatMap((found) => found ?? [])
      // A path of which nothing is known must not be learned as redundant.
      if (isStale || crossed.includes(undefined) || (to === 'unknown' && points.length === 0))
        return { points: NONE, to: 'unknown' }
      return { points, to: to === 'unknown' ? 'end' : to }
    })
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

/** It runs a million times for 1,000 nodes, so it allocates only if there is a single point. */
function intersectWays(
  decision: ReturnType<PointState['decide']>,
  visit: (state: PointState) => Dependence,
  owner?: string,
): Dependence {
  if (typeof decision === 'string') return decision === 'delivered' ? NONE : decision
  let near: readonly SinglePoint[] | undefined
  let far = NONE
  let isUnknown = false
  for (const ways of decision)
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
