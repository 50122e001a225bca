import { formatIp, toNetworkAddress } from '../../text/net/ip.ts'
import type { ForwardingView } from '../forwarding/forwarding-view.ts'
import { getIpVersion } from '../forwarding/packet.ts'
import type { RouteAction, RoutePrefix } from '../forwarding/route-registry.ts'
import { AddressIndex, toBits } from './address-index.ts'
import { Decider } from './decider.ts'
import type { Decision, GraphNode } from './elements.ts'
import type { Endpoints, FlowEndpoint } from './endpoints.ts'
import { FilterGuards } from './filter-guards.ts'
import { FlowSolver, type SolverContext } from './flow-solver.ts'
import { ForwardingGraph } from './forwarding-graph.ts'
import { HopCache, type HopQuery } from './hop-cache.ts'
import { NodeIndex } from './node-index.ts'
import type { InputRecorder } from './tracked-cache.ts'
import { TunnelUnderlay } from './tunnel-underlay.ts'

/** The input of a hop that has traced a packet to an address. */
export const toRouteInput = (ip: string): string => `>${ip}`

/** A graph or a solver that nothing has asked for in this many updates is dropped. */
const MAX_IDLE_GRAPH_UPDATES = 1000
const MAX_IDLE_SOLVER_UPDATES = 100

/** The graphs of an address: its own, and that of a prefix that it stands for. */
interface AddressGraphs {
  readonly ip: string
  readonly version: 4 | 6
  readonly bits: bigint
  readonly graphs: (ForwardingGraph | undefined)[]
  lastUpdate: number
}

/** Keeps the graphs, and what they are made of. A change drops only the decisions that it touches. */
export class GraphStore implements SolverContext {
  readonly nodes: NodeIndex
  readonly hops: HopCache
  readonly decider: Decider
  readonly guards: FilterGuards
  readonly recorder: InputRecorder
  hasFilters = false
  private vteps: readonly FlowEndpoint[] = []
  /** The last time at which a packet came to be forwarded in another way. */
  changedAt = 0
  private readonly underlay: TunnelUnderlay
  private readonly addresses = new Map<string, AddressGraphs>()
  private readonly hostRoutes = new Set<RoutePrefix>()
  /** The nodes that have had a whole subnet as local. Their decisions depend on who else has an address. */
  private readonly subnetTakers = new Set<GraphNode>()
  private indexes: Partial<Record<4 | 6, AddressIndex<AddressGraphs>>> = {}
  /** By list of sources. */
  private readonly solvers = new Map<string, { readonly solver: FlowSolver; lastUpdate: number }>()
  private vtepSolvers: Partial<Record<4 | 6, FlowSolver>> = {}
  private updateCount = 0

  constructor(network: ForwardingView, recorder: InputRecorder) {
    this.recorder = recorder
    this.nodes = new NodeIndex(network)
    this.underlay = new TunnelUnderlay(this)
    this.hops = new HopCache(this.nodes, this.underlay.route.bind(this.underlay), recorder)
    this.decider = new Decider(this.nodes, this.hops)
    this.guards = new FilterGuards(this.nodes)
  }

  getGraph(ip: string, isPrefix = false): ForwardingGraph {
    const { graphs, version } = this.watch(ip)
    if (!graphs[Number(isPrefix)]) {
      const source = isPrefix
        ? this.decider
        : { decide: this.decide, findSubnetGraph: () => this.findSubnetGraph(ip) }
      graphs[Number(isPrefix)] = new ForwardingGraph({ ip, isPrefix }, source, this.nodes.slots[version])
    }
    return graphs[Number(isPrefix)]!
  }

  private readonly decide: Decider['decide'] = (state, destination, packet) =>
    this.decider.decide(state, destination, packet)

  /** The class of an address is the longest prefix that covers it, apart from its owner's local route. */
  private findSubnetGraph(ip: string): ForwardingGraph | undefined {
    const covering = this.nodes.network.routes.registry.listCovering(ip)
    const subnet = covering.find((prefix) => !prefix.isHost || this.hostRoutes.has(prefix))
    if (!subnet || subnet.isHost) return undefined
    const { graphs, version, ip: first } = this.watch(subnet.text, subnet)
    graphs[0] ??= new ForwardingGraph(
      { ip: first, isPrefix: false, subnet },
      this.decider,
      this.nodes.slots[version],
    )
    return graphs[0]
  }

  /** Notes a route for a single address, unless it is the local one of a node that has the address. */
  noteRoute(node: GraphNode, prefix: RoutePrefix, action: RouteAction | undefined): void {
    if (!prefix.isHost && action?.type === 'local') this.subnetTakers.add(node)
    if (!prefix.isHost || !action || this.hostRoutes.has(prefix)) return
    if (action.type !== 'local' || !this.nodes.getFacts(node).addresses.has(formatIp(prefix)))
      this.hostRoutes.add(prefix)
  }

  /** Makes sure that a change of the routes to an address or a subnet is noticed. */
  watch(key: string, subnet?: RoutePrefix): AddressGraphs {
    let entry = this.addresses.get(key)
    if (!entry) {
      const ip = subnet ? formatIp({ ...subnet, bits: toNetworkAddress(subnet) }) : key
      entry = { ip, version: getIpVersion(ip), bits: toBits(ip), graphs: [], lastUpdate: 0 }
      this.addresses.set(key, entry)
      delete this.indexes[entry.version]
    }
    entry.lastUpdate = this.updateCount
    return entry
  }

  /** @param sources all of this IP version. An equal list gets the same solver. */
  getSolver(sources: readonly FlowEndpoint[], version: 4 | 6): FlowSolver {
    const text = `${version}\n${sources.map(({ hostname, vrf, ip, ingress = '' }) => `${hostname} ${vrf} ${ip} ${ingress}`).join('\n')}`
    const solver = this.solvers.get(text)?.solver ?? new FlowSolver(this, sources, version)
    this.solvers.set(text, { solver, lastUpdate: this.updateCount })
    return solver
  }

  getVtepSolver(version: 4 | 6): FlowSolver {
    this.vtepSolvers[version] ??= this.getSolver(
      this.vteps.filter(({ ip }) => getIpVersion(ip) === version),
      version,
    )
    return this.vtepSolvers[version]
  }

  /** Starts the changes of a new snapshot. */
  begin(network: ForwardingView): void {
    this.nodes.network = network
    this.nodes.clock++
    this.updateCount++
    this.vtepSolvers = {}
    for (const [text, { lastUpdate }] of this.solvers)
      if (this.updateCount - lastUpdate > MAX_IDLE_SOLVER_UPDATES) this.solvers.delete(text)
  }

  setEndpoints({ routers, routerNames }: Endpoints): void {
    this.vteps = routers.filter(({ vnis }) => vnis.length > 0)
    const promoted = [...routerNames]
      .map((name) => this.nodes.getNode(name))
      .filter(({ isRouter }) => !isRouter)
    this.changeNodes(promoted)
    for (const node of promoted) {
      node.isRouter = true
      for (const state of node.states.values()) this.nodes.assignSlot(state)
    }
  }

  /** Drops the decisions of these nodes: all, or those that are outdated. */
  changeNodes(nodes: Iterable<GraphNode>, isOutdated?: (decision: Decision) => boolean): void {
    const states = [...nodes].flatMap((node) => {
      this.markChanged(node)
      this.decider.forgetNode(node)
      return [...node.states.values()]
    })
    const byVersion = Map.groupBy(states, ({ version }) => version)
    for (const { version, graphs } of states.length > 0 ? this.addresses.values() : [])
      for (const graph of graphs)
        graph?.invalidate(byVersion.get(version) ?? [], this.nodes.clock, isOutdated)
  }

  /** Drops the decisions for the addresses in each prefix, and adds the inputs of those addresses. */
  changeRoutes(changes: ReadonlyMap<RoutePrefix, readonly GraphNode[]>, inputs: Set<string>): void {
    for (const [prefix, nodes] of changes) {
      const { version } = prefix
      for (const node of nodes) this.decider.forgetRoutes(node)
      for (const node of nodes) if (!node.isRouter) node.changedAt = this.nodes.clock
      this.indexes[version] ??= new AddressIndex(
        this.addresses.values().filter((entry) => entry.version === version),
        ({ bits }) => bits,
      )
      const covered = this.indexes[version].listWithin(prefix)
      for (const { ip } of covered) inputs.add(toRouteInput(ip))
      const deciders = prefix.isHost && this.subnetTakers.size > 0 ? [...nodes, ...this.subnetTakers] : nodes
      for (const entry of covered) this.changeAddress(entry, deciders)
      const validators = nodes.flatMap(({ reverseRoutes }) => reverseRoutes ?? [])
      const hasSource = ({ solver: { list } }: { solver: FlowSolver }) =>
        list.version === version && list.byAddress.listWithin(prefix).length > 0
      if (validators.length > 0 && this.solvers.values().some(hasSource))
        for (const routes of validators) this.markChanged(routes)
    }
  }

  /**
   * Resolves the hops that read a changed input again. A tunnel's hop follows its underlay in a later round.
   */
  changeInputs(inputs: Iterable<string>): void {
    let changed = [...inputs, ...this.dropIdleGraphs()]
    do {
      const hops = this.hops.refresh(changed)
      this.nodes.clock++
      this.changeHops(hops)
      changed = this.underlay.listChanged()
    } while (changed.length > 0)
  }

  private changeHops(hops: readonly HopQuery[]): void {
    const nodes = new Set(hops.flatMap(({ node, ip }) => (node && ip === undefined ? node : [])))
    this.changeNodes(nodes, createGatewayTest(hops.filter(({ node, ip }) => node && ip === undefined)))
    for (const { node, ip } of hops) {
      const entry = ip === undefined ? undefined : this.addresses.get(ip)
      if (entry) this.changeAddress(entry, [node!])
    }
    const shared = hops.filter(({ node }) => !node)
    if (shared.length === 0) return
    this.decider.forgetVnis()
    this.changedAt = this.nodes.clock
    const isOutdated = createGatewayTest(shared)
    for (const { version, graphs } of this.addresses.values())
      graphs[1]?.invalidate(this.nodes.slots[version], this.nodes.clock, isOutdated)
  }

  /** A graph does not keep the decisions of the hosts that only send, so it changes in any case. */
  private changeAddress({ version, graphs }: AddressGraphs, nodes: readonly GraphNode[]): void {
    const states = nodes.flatMap((node) =>
      [...node.states.values()].filter((state) => state.version === version),
    )
    for (const graph of graphs) {
      graph?.invalidate(states, this.nodes.clock)
      if (graph) this.markChanged(graph)
    }
  }

  private markChanged(dependency: { changedAt: number }): void {
    dependency.changedAt = this.nodes.clock
    this.changedAt = this.nodes.clock
  }

  /** Returns the inputs that stood for their routes, which are no longer watched. */
  private dropIdleGraphs(): string[] {
    if (this.updateCount % MAX_IDLE_GRAPH_UPDATES !== 0) return []
    return [...this.addresses].flatMap(([key, { ip, graphs, lastUpdate }]) => {
      // The addresses of a subnet use its graph without asking for it.
      if (this.updateCount - lastUpdate < MAX_IDLE_GRAPH_UPDATES || key !== ip) return []
      this.addresses.delete(key)
      this.indexes = {}
      this.hops.forget(key)
      for (const graph of graphs) if (graph) graph.changedAt = Infinity
      return toRouteInput(ip)
    })
  }
}

/** Returns a test of whether a decision may use one of these hops. */
function createGatewayTest(hops: readonly HopQuery[]): (decision: Decision) => boolean {
  const gateways = new Set(hops.map(({ nextHop }) => nextHop!.gateway))
  const results = new Map<Decision, boolean>()
  return (decision) => {
    if (!results.has(decision))
      results.set(
        decision,
        decision.kind === 'rules' || decision.edges.some(({ nextHop }) => gateways.has(nextHop?.gateway)),
      )
    return results.get(decision)!
  }
}
