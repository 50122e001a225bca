import { containsSubnet, parsePrefix } from '../../text/net/ip.ts'
import type { ForwardingView } from '../forwarding/forwarding-view.ts'
import type { SourceCheck } from '../forwarding/ip-tunnel.ts'
import type { NodeFilter } from '../forwarding/node-filter.ts'
import type { Packet, RoutingPoint } from '../forwarding/packet.ts'
import { toDrop, toUnknown } from '../forwarding/path-outcomes.ts'
import { selectsOn } from '../forwarding/policy-rules.ts'
import type { RouteAction } from '../forwarding/route-registry.ts'
import type { ReverseRoute, Router } from '../forwarding/router.ts'
import type { FlowEndpoint } from './endpoints.ts'
import { FilterGuards, type Guard } from './filter-guards.ts'
import type { FlowEnd, HopArrival, HopCache } from './hop-cache.ts'
import { SourceSet } from './source-set.ts'
import type { InputRecorder } from './tracked-cache.ts'

/** Where the packets of all sources to one destination end. With ECMP, a source can have several ends. */
export interface FlowOutcome {
  readonly ends: ReadonlyMap<FlowEnd, SourceSet>
  /** The sources that have a route for exactly this address. */
  readonly hostRouted: SourceSet
}

export interface SolverContext {
  readonly network: ForwardingView
  readonly hops: HopCache
  readonly recorder: InputRecorder
  /** Called when a node's routes to the sources decide which packets it accepts. */
  onReverseLookup(hostname: string): void
  /** Makes the running computation depend on the routes of all nodes to an address. */
  watchRoutes(ip: string): void
}

/** Returns `base` plus the sources that have a delivered path or, if `isStrict`, only such paths. */
export function collectDelivered({ ends }: FlowOutcome, base: SourceSet, isStrict = false): SourceSet {
  const [delivered, stopped] = [base.clone(), base.subtract(base)]
  for (const [{ stop }, sources] of ends) (stop ? stopped : delivered).addAll(sources)
  return isStrict ? delivered.subtract(stopped).addAll(base) : delivered
}

/** One routing decision: a node and VRF and, only where it matters, the ingress interface. */
interface State {
  readonly at: RoutingPoint
  /** Undefined if the node's data is not current; `final` then reports that. */
  readonly router: Router | undefined
  /** Set if the node has rules. `guard` applies those before the route lookup. */
  readonly filter: NodeFilter | undefined
  readonly guard: Guard | undefined
  /** The edge to the end at this node. */
  readonly final: readonly Edge[]
  /** The sources that the node's rules tell apart, each with a sample address. */
  readonly classes: readonly SourceClass[]
  readonly edgesByAction: Map<RouteAction, readonly Edge[]>
  /** Finds the decision for a destination if it is the same for all sources, and leads to gateways. */
  readonly findCommonDecision: ((destination: string) => Decision | undefined) | undefined
  /** The rest belongs to the current destination. */
  readonly arriving: SourceSet
  pass: number
  isOnStack: boolean
  branches: readonly Branch[]
  hasHostRoute: boolean
}

interface Decision {
  readonly branches: readonly Branch[]
  readonly hasHostRoute: boolean
}

interface SourceClass {
  readonly sample: string | undefined
  /** Undefined for all sources. */
  readonly members?: SourceSet | undefined
}

interface Branch {
  readonly members: SourceSet | undefined
  readonly edges: readonly Edge[]
}

interface Edge {
  /** Exactly one of `to` and `end` is set. */
  readonly to: State | undefined
  readonly end: FlowEnd | undefined
  /** The sources that `rp_filter` rejects on arrival, and where. */
  readonly filter: { readonly at: RoutingPoint; readonly rejected: SourceSet } | undefined
  /** The sources that the far end of a tunnel does not accept. */
  readonly gate?: { readonly hostname: string; readonly check: SourceCheck; readonly refused: SourceSet }
  /** The packet filters on the path, in order. */
  readonly guards: readonly Guard[] | undefined
}

const toEndEdge = (end: FlowEnd): Edge => ({ to: undefined, end, filter: undefined, guards: undefined })

const addGuard = (edge: Edge, guard: Guard | undefined): Edge =>
  guard ? { ...edge, guards: [guard, ...(edge.guards ?? [])] } : edge

const ALL_SOURCES: readonly SourceClass[] = [{ sample: undefined }]
/** No packet survives more routing decisions. */
const MAX_TTL = 255

/**
 * Follows all sources to one destination at once. The routing decisions for a destination form a graph, and
 * sets of sources flow along its edges, so each decision is made once however many pairs depend on it.
 */
export class FlowSolver {
  private readonly network: ForwardingView
  private readonly hops: HopCache
  private readonly recorder: InputRecorder
  private readonly onReverseLookup: SolverContext['onReverseLookup']
  readonly sources: readonly FlowEndpoint[]
  private readonly version: 4 | 6
  private readonly allIndexes: readonly number[]
  private readonly states = new Map<string, State>()
  private readonly reverseRoutes = new Map<string, ReadonlyMap<ReverseRoute, SourceSet>>()
  private readonly refusedSources = new Map<SourceCheck, SourceSet>()
  private readonly guards: FilterGuards
  private starts: readonly State[] | undefined
  private pass = 0
  isBusy = false

  /** @param sources all of this IP version */
  constructor(
    { network, hops, recorder, onReverseLookup }: SolverContext,
    sources: readonly FlowEndpoint[],
    version: 4 | 6,
  ) {
    this.recorder = recorder
    this.onReverseLookup = onReverseLookup
    this.network = network
    this.hops = hops
    this.sources = sources
    this.version = version
    this.guards = new FilterGuards(network, sources)
    this.allIndexes = [...sources.keys()]
  }

  /** @param only restricts the sources */
  solve(destination: string, only?: SourceSet, udpPort?: number): FlowOutcome {
    this.isBusy = true
    const packet = { destination, source: undefined, ...(udpPort === undefined ? {} : { udpPort }) }
    // States are shared by all destinations. `PathModel` watches what they depend on.
    this.starts ??= this.recorder.isolate(() =>
      this.sources.map(({ hostname, vrf }) => this.getState({ hostname, vrf })),
    )
    const outcome = { ends: new Map<FlowEnd, SourceSet>(), hostRouted: this.createSet() }
    const indexes = only ? this.allIndexes.filter((i) => only.has(i)) : this.allIndexes
    // Rules can send different sources around a cycle in which none of them loops.
    if (!this.propagate(packet, indexes, outcome))
      for (const i of indexes) this.propagate(packet, [i], outcome)
    this.isBusy = false
    return outcome
  }

  /** Returns false, and changes nothing, if the sources have to be followed one by one. */
  private propagate(packet: Packet, indexes: readonly number[], outcome: FlowOutcome): boolean {
    const order: State[] = []
    const only = indexes.length === 1 ? indexes[0] : undefined
    const search: Search = { packet, order, only, hasLoop: false, end: undefined, isUniform: true }
    const owners = new Set(this.network.findPortsByIp(packet.destination).map(({ hostname }) => hostname))
    this.pass++
    for (const i of indexes) this.visit(this.starts![i]!, search, owners, 0)
    if (search.hasLoop && search.only === undefined && order.some(({ classes }) => classes.length > 1))
      return false
    for (const i of indexes) if (this.starts![i]!.hasHostRoute) outcome.hostRouted.add(i)
    const ends = outcome.ends as Map<FlowEnd, SourceSet>
    // In a healthy network all paths usually have the same end, and then no set has to flow.
    if (search.isUniform && search.end && !search.hasLoop) {
      const sources = ends.get(search.end) ?? this.createSet()
      for (const i of indexes) sources.add(i)
      ends.set(search.end, sources)
      return true
    }
    for (const { arriving } of order) arriving.clear()
    for (const i of indexes) this.starts![i]!.arriving.add(i)
    for (let i = order.length - 1; i >= 0; i--) {
      const { arriving, branches, guard } = order[i]!
      const routed = guard ? guard(packet, arriving, ends) : arriving
      for (const { members, edges } of branches) {
        const leaving = members ? routed.intersect(members) : routed
        for (const edge of edges) this.follow(edge, packet, leaving, ends)
      }
    }
    return true
  }

  private passGate({ gate }: Edge, sources: SourceSet, ends: Map<FlowEnd, SourceSet>): SourceSet {
    const refused = gate && sources.intersect(gate.refused)
    const first = refused?.findFirst()
    if (!gate || first === undefined) return sources
    ends.set({ hostname: gate.hostname, stop: gate.check(this.sources[first]!.ip)! }, refused!)
    return sources.subtract(gate.refused)
  }

  private follow(edge: Edge, packet: Packet, sources: SourceSet, ends: Map<FlowEnd, SourceSet>): void {
    const { to, end, filter, guards } = edge
    let passing = sources
    if (guards) for (const guard of guards) passing = guard(packet, passing, ends)
    // A tunnel sees the source after NAT, so translated sources are gone by now.
    passing = this.passGate(edge, passing, ends)
    const rejected = filter && passing.intersect(filter.rejected)
    const first = rejected?.findFirst()
    if (filter && first !== undefined) {
      const { hostname, ingress = '' } = filter.at
      const stop = toDrop('rp-filter', { hostname, interface: ingress, ip: this.sources[first]!.ip })
      ends.set({ hostname, stop }, rejected!)
      passing = passing.subtract(filter.rejected)
    }
    if (to) to.arriving.addAll(passing)
    else ends.set(end!, (ends.get(end!) ?? this.createSet()).addAll(passing))
  }

  /** Orders the states depth-first, and turns each edge that closes a cycle into a routing loop. */
  private visit(state: State, search: Search, owners: ReadonlySet<string>, depth: number): void {
    if (state.pass === this.pass) return
    state.pass = this.pass
    state.isOnStack = true
    state.branches = this.decide(state, search, owners)
    if (state.guard) search.isUniform = false
    for (const branch of state.branches) {
      search.isUniform &&= branch.edges.length > 0
      for (const edge of branch.edges) {
        const { to, end, filter } = edge
        search.end ??= end
        if (filter || edge.gate || edge.guards || (end && end !== search.end)) search.isUniform = false
        if (!to || (to.pass === this.pass && !to.isOnStack)) continue
        if (!to.isOnStack && depth < MAX_TTL) {
          this.visit(to, search, owners, depth + 1)
          continue
        }
        const { hostname, vrf } = to.at
        const loop = {
          ...toEndEdge({ hostname, stop: toDrop('routing-loop', { hostname, vrf }) }),
          guards: edge.guards,
        }
        // Other destinations share these branches.
        state.branches = state.branches.map(({ members, edges }) => ({
          members,
          edges: edges.map((other) => (other === edge ? loop : other)),
        }))
        search.hasLoop = true
      }
    }
    state.isOnStack = false
    search.order.push(state)
  }

  private decide(state: State, { packet, only }: Search, owners: ReadonlySet<string>): readonly Branch[] {
    const { at, router, classes, final } = state
    state.hasHostRoute = false
    if (!router) return [{ members: undefined, edges: final }]
    const common = owners.has(at.hostname) ? undefined : state.findCommonDecision!(packet.destination)
    if (common) {
      state.hasHostRoute = common.hasHostRoute
      return common.branches
    }
    const branches: Branch[] = []
    for (const { sample, members } of classes) {
      if (only !== undefined && members && !members.has(only)) continue
      const sent = sample === undefined ? packet : { ...packet, source: sample }
      const route = this.recorder.isolate(() => router.selectRoute(at, sent))
      const action = 'action' in route ? route.action : undefined
      // An address and its local route are not reported at the same instant.
      const isLocal =
        action?.type === 'local' || (owners.has(at.hostname) && this.owns(at, packet.destination))
      if (isLocal) branches.push({ members, edges: final })
      else if ('action' in route) {
        state.hasHostRoute ||= route.prefix.isHost
        branches.push({ members, edges: this.listEdges(state, route.action, packet.destination) })
      } else branches.push({ members, edges: [toEndEdge({ hostname: at.hostname, stop: route })] })
    }
    return branches
  }

  private owns({ hostname, vrf }: RoutingPoint, ip: string): boolean {
    const ports = this.network.findPortsByIp(ip).filter((port) => port.hostname === hostname)
    return ports.some((port) => this.network.findInterface(port)?.vrf === vrf)
  }

  private listEdges(
    { at, edgesByAction, filter }: State,
    action: RouteAction,
    destination: string,
  ): readonly Edge[] {
    const cached = edgesByAction.get(action)
    if (cached) return cached
    const edges = action.nextHops.flatMap((nextHop) => {
      const guard = filter && this.recorder.isolate(() => this.guards.guardDeparture(filter, at, nextHop))
      return this.hops
        .resolve(at, nextHop, destination)
        .map((result) =>
          addGuard(
            'stop' in result
              ? toEndEdge(result)
              : this.recorder.isolate(() => this.addGate(this.createEdge(result), result)),
            guard,
          ),
        )
    })
    if (this.isFixed(at, action)) edgesByAction.set(action, edges)
    return edges
  }

  /** The edges of such a route do not depend on the destination. */
  private isFixed({ hostname }: RoutingPoint, { nextHops }: RouteAction): boolean {
    return nextHops.every((hop) => this.hops.isFixed(hostname, hop))
  }

  private addGate(edge: Edge, { hostname, checkSource: check }: HopArrival): Edge {
    if (!check) return edge
    const refused =
      this.refusedSources.get(check) ?? SourceSet.of(this.sources, ({ ip }) => check(ip) !== undefined)
    this.refusedSources.set(check, refused)
    return { ...edge, gate: { hostname, check, refused } }
  }

  private createEdge(at: HopArrival): Edge {
    const to = this.getState(at)
    const guards = at.ports && this.guards.guardPorts(at.ports)
    if (this.version === 6 || !to.router?.validatesSources(at))
      return { to, end: undefined, filter: undefined, guards }
    const rejected = this.createSet()
    for (const [route, sources] of this.groupByReverseRoute(to.router, at))
      if (!to.router.acceptsReverseRoute(at, route)) rejected.addAll(sources)
    return { to, end: undefined, filter: { at, rejected }, guards }
  }

  private groupByReverseRoute(router: Router, at: RoutingPoint): ReadonlyMap<ReverseRoute, SourceSet> {
    const key = `${at.hostname} ${at.vrf}`
    const cached = this.reverseRoutes.get(key)
    if (cached) return cached
    this.onReverseLookup(at.hostname)
    const groups = new Map<ReverseRoute, SourceSet>()
    for (const [i, { ip }] of this.sources.entries()) {
      const route = router.findReverseRoute(at, ip, undefined)
      const group = groups.get(route) ?? groups.set(route, this.createSet()).get(route)!
      group.add(i)
    }
    this.reverseRoutes.set(key, groups)
    return groups
  }

  private getState(point: RoutingPoint): State {
    const { hostname, vrf } = point
    const blocker = this.network.findRoutingBlocker('', hostname)
    const router = blocker ? undefined : this.network.getRouter(hostname)
    const filter = router && this.network.getFilter(hostname)
    const isSpecific =
      router && (filter || router.dependsOnIngress(this.version) || !router.isForwarding(point, this.version))
    const at = { hostname, vrf, ingress: isSpecific ? point.ingress : undefined }
    const key = `${hostname} ${vrf} ${at.ingress ?? ''}`
    const state: State = this.states.get(key) ?? {
      at,
      router,
      filter,
      guard: filter && this.guards.guardArrival(filter, at),
      final: [
        addGuard(
          toEndEdge(blocker ? { hostname, stop: toUnknown(blocker) } : { hostname }),
          filter && this.guards.guardDelivery(filter, at),
        ),
      ],
      classes: router ? this.classifySources(router) : ALL_SOURCES,
      edgesByAction: new Map(),
      findCommonDecision: router?.createShortcut(at, this.version, (action, hasHostRoute, ip) =>
        action.type === 'unicast' && this.isFixed(at, action)
          ? { hasHostRoute, branches: [{ members: undefined, edges: this.listEdges(state, action, ip) }] }
          : undefined,
      ),
      arriving: this.createSet(),
      pass: 0,
      isOnStack: false,
      branches: [],
      hasHostRoute: false,
    }
    this.states.set(key, state)
    return state
  }

  /** Groups the sources by the `from` selectors that they match. */
  private classifySources(router: Router): readonly SourceClass[] {
    const rules = router.rules[this.version]
    if (!selectsOn(rules, 'from')) return ALL_SOURCES
    const prefixes = rules.flatMap(({ selectors }) =>
      selectors.flatMap(({ field, prefix }) => (field === 'from' && prefix ? prefix : [])),
    )
    const signatures = this.sources.map(({ ip }) => {
      const address = parsePrefix(ip)!
      return prefixes.map((prefix) => Number(containsSubnet(prefix, address))).join('')
    })
    return [...new Set(signatures)].map((signature) => ({
      sample: this.sources[signatures.indexOf(signature)]!.ip,
      members: SourceSet.of(signatures, (other) => other === signature),
    }))
  }

  private createSet(): SourceSet {
    return new SourceSet(this.sources.length)
  }
}

interface Search {
  readonly packet: Packet
  /** The visited states, each after all those that it leads to. */
  readonly order: State[]
  /** Set if there is a single source. */
  readonly only: number | undefined
  hasLoop: boolean
  /** The first end found, and whether every packet reaches it. */
  end: FlowEnd | undefined
  isUniform: boolean
}
