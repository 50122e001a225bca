import { getIpVersion, type Packet } from '../forwarding/packet.ts'
import { toDrop } from '../forwarding/path-outcomes.ts'
import { isPlainRule, selectsOn } from '../forwarding/policy-rules.ts'
import type { RoutingTables } from '../forwarding/route-lookup.ts'
import type { RouteAction, RoutePrefix } from '../forwarding/route-registry.ts'
import { toBits, toBounds } from './address-index.ts'
import {
  type Decision,
  type Destination,
  type Edge,
  type FlowEnd,
  type GraphNode,
  isGuarded,
  type State,
  toEndDecision,
  withEdges,
} from './elements.ts'
import type { HopCache } from './hop-cache.ts'
import type { NodeFacts, NodeIndex } from './node-index.ts'

/** What is kept of a state, for all destinations. */
interface CompiledState {
  readonly facts: NodeFacts
  readonly isBlocked: boolean
  readonly hasVnis: boolean
  /** The decision for its own addresses or, if its data is not current, for all. */
  readonly final: Decision
  /** The tables that every packet is looked up in first. */
  readonly leadingTables: readonly string[]
  /** True if no other table can have a route for a packet. */
  readonly hasPlainRules: boolean
  readonly dependsOnPacket: boolean
  readonly hasArrivalRules: boolean
  readonly hasDepartureRules: boolean
  /** Returns the code of a route in the leading tables: see `RoutingTables.createLookup`. */
  lookUp: ((ip: string, maxLength?: number) => number) | undefined
  /** By that code, for the routes to gateways. Consecutive addresses mostly take the same one. */
  readonly decisions: Map<number, Decision>
  ownAddresses: readonly bigint[] | undefined
  lastInterface: string | undefined
  lastInterfaceVni: number | undefined
  lastCode: number
  last: Decision | undefined
}

type RouteScope = Pick<Decision, 'isHostRoute' | 'isDefaultRoute'>

const OTHER_ROUTE: RouteScope = { isHostRoute: false, isDefaultRoute: false }
const BY_RULES: Decision = {
  kind: 'rules',
  edges: [],
  slots: undefined,
  isJunction: true,
  ...OTHER_ROUTE,
  isLearned: false,
}

/** Makes the routing decisions. Destinations that take the same route share one object. */
export class Decider {
  private readonly nodes: NodeIndex
  private readonly hops: HopCache
  /** By the ID of a state. */
  private readonly compiled: (CompiledState | undefined)[] = []
  /** The decisions for routes through an L3 VNI, which all VTEPs share. Undefined if it has no exit. */
  private readonly vniDecisions = new Map<RouteAction, Map<number, Decision | undefined>>()
  private lastSubnet: { subnet: RoutePrefix; bounds: readonly [bigint, bigint] } | undefined
  private lastVni: { action: RouteAction; key: number; decision: Decision | undefined } | undefined

  constructor(nodes: NodeIndex, hops: HopCache) {
    this.nodes = nodes
    this.hops = hops
  }

  /** @param packet is needed only to resolve a decision of the kind `rules` */
  decide(state: State, destination: Destination, packet?: Packet): Decision {
    const compiled = this.compile(state)
    const { final } = compiled
    if (compiled.isBlocked) return final
    const { network } = this.nodes
    const { ip, subnet } = destination
    if (subnet) return this.decideForSubnet(state, compiled, destination, subnet)
    // An address and its local route are not reported at the same instant.
    if (
      this.nodes.listOwners(ip).includes(state.node) &&
      compiled.facts.addresses.get(ip)!.includes(state.at.vrf)
    )
      return final
    const code = this.lookUp(state, compiled, ip)
    if (code === compiled.lastCode && !(destination.isPrefix && compiled.hasVnis)) return compiled.last!
    const action = network.routes.registry.actions[code >> 2]
    if (action?.type === 'unicast') return this.followCode(state, compiled, destination, action, code)
    if (compiled.dependsOnPacket && !packet) return BY_RULES
    const router = network.getRouter(state.node.hostname)
    const route = router.selectRoute(state.at, packet ?? { destination: ip, source: undefined })
    if (!packet && !('action' in route) && route.reason.code === 'rule-unknown') return BY_RULES
    if (!('action' in route))
      return toEndDecision({ hostname: state.node.hostname, stop: route }, compiled.hasArrivalRules)
    const hidden = destination.isPrefix ? undefined : router.findHiddenOwner(route, ip)
    if (hidden)
      return toEndDecision(
        { hostname: hidden.hostname, stop: toDrop('taken-locally', hidden) },
        compiled.hasArrivalRules,
      )
    if (route.action.type === 'local') return final
    const { isHost, length } = route.prefix
    return this.follow(state, destination, route.action, {
      isHostRoute: isHost,
      isDefaultRoute: length === 0,
    })
  }

  /** True if a state drops every packet for a destination. Mostly faster than `decide`, which says why. */
  dropsAll(state: State, destination: Destination): boolean {
    const compiled = this.compile(state)
    const { ip } = destination
    if (compiled.isBlocked || compiled.hasArrivalRules || this.nodes.listOwners(ip).includes(state.node))
      return false
    const action = this.nodes.network.routes.registry.actions[this.lookUp(state, compiled, ip) >> 2]
    if (action?.type === 'unicast') return false
    if (!action && compiled.hasPlainRules) return true
    const { kind, edges } = this.decide(state, destination)
    return kind === 'stop' && (edges[0]!.to as FlowEnd).stop!.verdict === 'dropped'
  }

  /** Returns the decision of a unicast route, whether or not the state would select it. */
  follow(state: State, destination: Destination, action: RouteAction, scope = OTHER_ROUTE): Decision {
    const compiled = this.compile(state)
    return (
      (destination.isPrefix ? this.crossVni(state, action, scope.isDefaultRoute) : undefined) ??
      toDecision(
        compiled,
        action.nextHops.flatMap((hop) => this.hops.listEdges(state.node, hop, destination.ip)),
        action,
        scope,
      )
    )
  }

  /** Returns the interface on which a state sends straight to an address, if it does. */
  findDirectInterface(state: State, ip: string): string | undefined {
    const compiled = this.compile(state)
    const action = this.nodes.network.routes.registry.actions[this.lookUp(state, compiled, ip) >> 2]
    const [hop, other] = action?.type === 'unicast' ? action.nextHops : []
    return other || hop?.gateway !== undefined || hop?.encap !== undefined ? undefined : hop?.interface
  }

  dependsOnPacket(state: State): boolean {
    return this.compile(state).dependsOnPacket
  }

  forgetNode(node: GraphNode): void {
    for (const state of node.states.values()) if (this.compiled[state.id]) this.compiled[state.id] = undefined
  }

  forgetRoutes(node: GraphNode): void {
    for (const state of node.states.values()) {
      const compiled = this.compiled[state.id]
      if (compiled) compiled.lookUp = undefined
    }
  }

  /**
   * Tells which decisions of a state a changed route may affect: `none` if the route is in a table that the
   * state does not read, such as that of another VRF. A default route that is replaced or lost affects only
   * those that took the `default`, whereas a new one also hides the tables after its own.
   * @param before the node's routes until now
   */
  assessRouteChange(state: State, before: RoutingTables, prefix: RoutePrefix): 'none' | 'default' | 'any' {
    const { isBlocked, hasPlainRules, leadingTables } = this.compile(state)
    if (isBlocked) return 'none'
    const current = this.nodes.network.getRoutes(state.node.hostname)!
    if (!hasPlainRules) return 'any'
    const tables = leadingTables.filter((name) => before.find(name, prefix) !== current.find(name, prefix))
    if (tables.length === 0) return 'none'
    const isReplaced = tables.every((name) => before.find(name, prefix)?.type === 'unicast')
    return prefix.length === 0 && isReplaced ? 'default' : 'any'
  }

  /**
   * Returns a test of whether a change of a node's routes may change what a state does for a destination. A
   * leaf that gets a route for 10.1.0.0/16 still sends the packets for 10.1.2.0/24 along the route for that
   * prefix.
   * @param before the node's routes until now
   */
  createRerouteTest(state: State, before: RoutingTables): (destination: Destination) => boolean {
    const compiled = this.compile(state)
    const { actions } = this.nodes.network.routes.registry
    const lookUpBefore = before.createLookup(compiled.leadingTables)
    return ({ ip, subnet }) => {
      const code = this.lookUp(state, compiled, ip, subnet?.length)
      if (code !== lookUpBefore(ip, subnet?.length)) return true
      const action = actions[code >> 2]
      if (!action) return !compiled.hasPlainRules
      return action.type !== 'unicast' && !compiled.facts.addresses.get(ip)?.includes(state.at.vrf)
    }
  }

  forgetVnis(): void {
    this.vniDecisions.clear()
    this.lastVni = undefined
  }

  private lookUp({ node }: State, compiled: CompiledState, ip: string, maxLength?: number): number {
    compiled.lookUp ??= this.nodes.network.getRoutes(node.hostname)!.createLookup(compiled.leadingTables)
    return compiled.lookUp(ip, maxLength)
  }

  private decideForSubnet(
    state: State,
    compiled: CompiledState,
    destination: Destination,
    subnet: RoutePrefix,
  ): Decision {
    compiled.ownAddresses ??= [...compiled.facts.addresses.keys()].flatMap((ip) =>
      getIpVersion(ip) === state.version ? toBits(ip) : [],
    )
    if (this.lastSubnet?.subnet !== subnet) this.lastSubnet = { subnet, bounds: toBounds(subnet) }
    const [from, to] = this.lastSubnet.bounds
    if (compiled.ownAddresses.some((bits) => bits >= from && bits < to)) return BY_RULES
    const code = this.lookUp(state, compiled, destination.ip, subnet.length)
    const action = this.nodes.network.routes.registry.actions[code >> 2]
    const isFixed =
      action?.type === 'unicast' && action.nextHops.every((hop) => this.hops.isFixed(state.node, hop))
    return isFixed ? this.followCode(state, compiled, destination, action, code) : BY_RULES
  }

  private followCode(
    state: State,
    compiled: CompiledState,
    destination: Destination,
    action: RouteAction,
    code: number,
  ): Decision {
    const isDefaultRoute = (code & 2) !== 0
    const shared = destination.isPrefix ? this.crossVni(state, action, isDefaultRoute) : undefined
    if (shared) return shared
    let decision = compiled.decisions.get(code)
    if (!decision) {
      const scope = { isHostRoute: (code & 1) !== 0, isDefaultRoute }
      decision = this.follow(state, { ip: destination.ip, isPrefix: false }, action, scope)
      if (!action.nextHops.every((hop) => this.hops.isFixed(state.node, hop))) return decision
      compiled.decisions.set(code, decision)
    }
    compiled.lastCode = code
    compiled.last = decision
    return decision
  }

  /** Returns the decision of a route through an L3 VNI; undefined for any other route. */
  crossVni(state: State, action: RouteAction, isDefaultRoute = false): Decision | undefined {
    const compiled = this.compile(state)
    const { version } = state
    let vni: number | undefined
    for (const hop of action.nextHops) {
      const own =
        hop?.gateway === undefined ? undefined : (hop.overlay?.vni ?? findVni(compiled, hop.interface))
      if (own === undefined || own !== (vni ?? own)) return undefined
      vni = own
    }
    if (vni === undefined) return undefined
    const hasRules = compiled.hasArrivalRules || compiled.hasDepartureRules
    const key = 8 * vni + 4 * Number(isDefaultRoute) + 2 * Number(version === 6) + Number(hasRules)
    // All VTEPs are asked for the same route in a row.
    if (this.lastVni?.action === action && this.lastVni.key === key) return this.lastVni.decision
    const known = this.vniDecisions.get(action) ?? this.vniDecisions.set(action, new Map()).get(action)!
    if (!known.has(key)) {
      const byHop = action.nextHops.map((hop) => this.hops.listVniEdges(hop!, vni, version))
      const isComplete = byHop.every(({ length }) => length > 0)
      const scope = { isHostRoute: false, isDefaultRoute }
      known.set(key, isComplete ? toDecision(compiled, byHop.flat(), action, scope) : undefined)
    }
    this.lastVni = { action, key, decision: known.get(key) }
    return this.lastVni.decision
  }

  private compile(state: State): CompiledState {
    const known = this.compiled[state.id]
    if (known) return known
    const { node, at, version } = state
    const facts = this.nodes.getFacts(node)
    const router = facts.blocker ? undefined : this.nodes.network.getRouter(node.hostname)
    const hasHook = (...hooks: readonly string[]) => hooks.some((hook) => facts.ruleset?.hooks.has(hook))
    const isReceived = at.ingress !== undefined
    const hasArrivalRules = isReceived && hasHook('ingress', 'prerouting')
    const end = { hostname: node.hostname, ...(facts.blocker && { stop: facts.blocker }) }
    const compiled = {
      facts,
      isBlocked: facts.blocker !== undefined,
      hasVnis: facts.routedVnis.size > 0 || this.nodes.network.isPolled(node.hostname),
      final: toEndDecision(end, hasArrivalRules || (isReceived && hasHook('input'))),
      leadingTables: router?.listLeadingTables(at, version) ?? [],
      hasPlainRules: router?.isForwarding(at, version) === true && router.rules[version].every(isPlainRule),
      dependsOnPacket: router !== undefined && selectsOn(router.rules[version], ...PACKET_FIELDS),
      hasArrivalRules,
      hasDepartureRules: hasHook(isReceived ? 'forward' : 'output', 'postrouting', 'egress'),
      lookUp: undefined,
      decisions: new Map(),
      ownAddresses: undefined,
      lastInterface: undefined,
      lastInterfaceVni: undefined,
      lastCode: -1,
      last: undefined,
    }
    while (this.compiled.length < state.id) this.compiled.push(undefined)
    this.compiled[state.id] = compiled
    return compiled
  }
}

function findVni(compiled: CompiledState, name: string): number | undefined {
  if (compiled.lastInterface !== name) compiled.lastInterfaceVni = compiled.facts.routedVnis.get(name)
  compiled.lastInterface = name
  return compiled.lastInterfaceVni
}

const PACKET_FIELDS = ['from', 'ipproto', 'sport', 'dport']

const toDecision = (
  { hasArrivalRules, hasDepartureRules }: CompiledState,
  edges: readonly Edge[],
  { isLearned }: RouteAction,
  scope: RouteScope,
): Decision => {
  const isJunction = hasArrivalRules || hasDepartureRules || edges.some(isGuarded)
  return withEdges({ kind: 'forward', isJunction, ...scope, isLearned }, edges)
}
