import { formatIp, toNetworkAddress } from '../../base/text/net/ip.ts'
import type { ForwardingView } from '../forwarding/forwarding-view.ts'
import { getIpVersion } from '../forwarding/packet.ts'
import type { RoutingTables } from '../forwarding/route-lookup.ts'
import type { RouteAction, RoutePrefix } from '../forwarding/route-registry.ts'
import { Input } from '../memo/memo.ts'
import { AddressIndex, toBits } from './address-index.ts'
import { Decider } from './decider.ts'
import type { Decision, Destination, GraphNode, State } from './elements.ts'
import type { Endpoints, FlowEndpoint } from './endpoints.ts'
import { FilterGuards } from './filter-guards.ts'
import type { FlowSolver } from './flow-solver.ts'
import { ForwardingGraph } from './forwarding-graph.ts'
import { HopCache, type HopQuery } from './hop-cache.ts'
import { NodeIndex } from './node-index.ts'
import type { PacketKind } from './packet-kinds.ts'
import { PING, PING_REPLY } from './packet-kinds.ts'
import { SolverPool } from './solver-pool.ts'
import type { SourceList } from './source-list.ts'
import type { SortingContext } from './source-sorter.ts'
import { TunnelUnderlay } from './tunnel-underlay.ts'

/** A graph that nothing has asked for in this many updates is dropped. */
const MAX_IDLE_GRAPH_UPDATES = 1000

/** The graphs of an address: its own, and that of a prefix that it stands for. */
interface AddressGraphs {
  readonly ip: string
  readonly version: 4 | 6
  readonly bits: bigint
  readonly graphs: (ForwardingGraph | undefined)[]
  /** The subnet whose graph the address shares; null if it shares none. Undefined until that is needed. */
  subnet?: RoutePrefix | null
  /** Stands for all routes to the address, once a result has needed that. */
  routes?: Input
  lastUpdate: number
}

/** The routes that differ from those of the last snapshot. */
export interface RouteChanges {
  /** The nodes on which the route for each prefix has changed. */
  readonly nodesByPrefix: ReadonlyMap<RoutePrefix, readonly GraphNode[]>
  /** The earlier routes of those nodes, if both they and the current ones are known. */
  readonly before: ReadonlyMap<GraphNode, RoutingTables>
}

/** Keeps the graphs, and what they are made of. A change drops only the decisions that it touches. */
export class GraphStore implements SortingContext {
  readonly nodes: NodeIndex
  readonly hops: HopCache
  readonly decider: Decider
  readonly guards: FilterGuards
  hasFilters = false
  private vteps: readonly FlowEndpoint[] = []
  /** Counts the changes that may make a node forward a packet in another way. */
  changeCount = 0
  private readonly underlay: TunnelUnderlay
  private readonly addresses = new Map<string, AddressGraphs>()
  private readonly hostRoutes = new Set<RoutePrefix>()
  /** The nodes that have had a whole subnet as local. Their decisions depend on who else has an address. */
  private readonly subnetTakers = new Set<GraphNode>()
  private indexes: Partial<Record<4 | 6, AddressIndex<AddressGraphs>>> = {}
  private readonly solvers = new SolverPool(this)
  private vtepSolvers: Partial<Record<4 | 6, FlowSolver>> = {}
  private updateCount = 0

  constructor(network: ForwardingView) {
    this.nodes = new NodeIndex(network)
    this.underlay = new TunnelUnderlay(this)
    this.hops = new HopCache(this.nodes, this.underlay.route.bind(this.underlay))
    this.decider = new Decider(this.nodes, this.hops)
    this.guards = new FilterGuards(this.nodes)
  }

  getGraph(ip: string, isPrefix = false): ForwardingGraph {
    const entry = this.watch(ip)
    const { graphs, version } = entry
    if (!graphs[Number(isPrefix)]) {
      const source = isPrefix
        ? this.decider
        : { decide: this.decide, findSubnetGraph: () => this.findSubnetGraph(entry) }
      graphs[Number(isPrefix)] = new ForwardingGraph({ ip, isPrefix }, source, this.nodes.slots[version])
    }
    return graphs[Number(isPrefix)]!
  }

  private readonly decide: Decider['decide'] = (state, destination, packet) =>
    this.decider.decide(state, destination, packet)

  watchRoutes(ip: string): Input {
    const entry = this.watch(ip)
    entry.routes ??= new Input()
    return entry.routes
  }

  /** The class of an address is the longest prefix that covers it, apart from its owner's local route. */
  private findSubnet(ip: string): RoutePrefix | null {
    const covering = this.nodes.network.routes.registry.listCovering(ip)
    const subnet = covering.find((prefix) => !prefix.isHost || this.hostRoutes.has(prefix))
    return !subnet || subnet.isHost ? null : subnet
  }

  private findSubnetGraph(entry: AddressGraphs): ForwardingGraph | undefined {
    if (entry.subnet === undefined) entry.subnet = this.findSubnet(entry.ip)
    const { subnet } = entry
    if (!subnet) return undefined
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
    if (action?.hasHopLimit) this.nodes.noteLowTtl(node)
    if (!prefix.isHost && action?.type === 'local') this.subnetTakers.add(node)
    if (!prefix.isHost || !action || this.hostRoutes.has(prefix)) return
    if (action.type !== 'local' || !this.nodes.getFacts(node).addresses.has(formatIp(prefix)))
      this.hostRoutes.add(prefix)
  }

  /** Makes sure that a change of the routes to an address or a subnet is noticed. */
  private watch(key: string, subnet?: RoutePrefix): AddressGraphs {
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

  getSolver(sources: readonly FlowEndpoint[], version: 4 | 6): FlowSolver {
    return this.solvers.get(sources, version)
  }

  /** @param sources all of this IP version. Equal ones get the same list, and share its results. */
  getSourceList(sources: readonly FlowEndpoint[], version: 4 | 6): SourceList {
    return this.getSolver(sources, version).list
  }

  findSolver(list: SourceList): FlowSolver {
    return this.solvers.find(list)
  }

  /** Without a packet filter, a reply fares like a request, and the two share their results. */
  get pingReply(): PacketKind {
    return this.hasFilters ? PING_REPLY : PING
  }

  getVtepList(version: 4 | 6): SourceList {
    return this.getVtepSolver(version).list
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
    this.nodes.round++
    this.updateCount++
    this.vtepSolvers = {}
    this.solvers.beginUpdate()
  }

  /** Frees the results for the lists of sources that other endpoints have replaced. */
  dropSupersededLists(): void {
    this.solvers.dropSuperseded()
    // A result that is kept by revision must ask for its list again.
    this.changeCount++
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
        graph?.invalidate(byVersion.get(version) ?? [], this.nodes.round, isOutdated)
  }

  /** Drops the decisions that another route may change. */
  changeRoutes({ nodesByPrefix, before }: RouteChanges): void {
    const tests = new Map<State, (destination: Destination) => boolean>()
    const isRerouted = (state: State, destination: Destination) => {
      const tables = before.get(state.node)
      if (!tables) return true
      if (!tests.has(state)) tests.set(state, this.decider.createRerouteTest(state, tables))
      return tests.get(state)!(destination)
    }
    for (const [prefix, nodes] of nodesByPrefix) {
      const { version } = prefix
      const hosts = nodes.filter(({ isRouter }) => !isRouter)
      for (const node of nodes) this.decider.forgetRoutes(node)
      for (const node of hosts) node.markChanged()
      this.indexes[version] ??= new AddressIndex(
        this.addresses.values().filter((entry) => entry.version === version),
        ({ bits }) => bits,
      )
      const { any: states = [], default: defaulting = [] } = Object.groupBy(
        listStates(nodes, version),
        (state) => {
          const tables = before.get(state.node)
          return tables ? this.decider.assessRouteChange(state, tables, prefix) : 'any'
        },
      )
      const takers = prefix.isHost ? listStates([...this.subnetTakers], version) : []
      // A host with a route of its own for an address no longer sends to it like the rest of its group.
      const isSingledOut = hosts.length > 0 && prefix.length > 0
      for (const entry of this.indexes[version].listWithin(prefix)) {
        const isReclassified = entry.subnet !== undefined && entry.subnet !== this.findSubnet(entry.ip)
        if (isReclassified) delete entry.subnet
        entry.routes?.markChanged()
        this.changeCount++
        for (const graph of entry.graphs) {
          graph?.invalidate(states, this.nodes.round, (_, state) => isRerouted(state, graph.destination))
          graph?.invalidate(defaulting, this.nodes.round, ({ kind, isDefaultRoute }, state) =>
            kind === 'forward' ? isDefaultRoute : isRerouted(state, graph.destination),
          )
          graph?.invalidate(takers, this.nodes.round)
          if (isReclassified || isSingledOut) graph?.markChanged()
        }
      }
      const validators = nodes.flatMap(({ reverseRoutes }) => reverseRoutes ?? [])
      if (validators.length > 0 && this.solvers.hasSourceWithin(prefix))
        for (const routes of validators) this.markChanged(routes)
    }
  }

  /**
   * Resolves the hops that read a changed input again. A tunnel's hop follows its underlay in a later round.
   */
  refreshHops(): void {
    this.dropIdleGraphs()
    do {
      const hops = this.hops.refresh()
      this.nodes.round++
      this.changeHops(hops)
      this.underlay.markChangedTunnels()
    } while (this.hops.hasOutdatedHops)
  }

  private changeHops(hops: readonly HopQuery[]): void {
    const nodes = new Set(hops.flatMap(({ node, ip }) => (node && ip === undefined ? node : [])))
    this.changeNodes(nodes, createGatewayTest(hops.filter(({ node, ip }) => node && ip === undefined)))
    for (const { node, ip } of hops) {
      const entry = ip === undefined ? undefined : this.addresses.get(ip)
      if (entry) this.changeAddress(entry, node!)
    }
    const shared = hops.filter(({ node }) => !node)
    if (shared.length === 0) return
    this.decider.forgetVnis()
    this.changeCount++
    const isOutdated = createGatewayTest(shared)
    for (const { version, graphs } of this.addresses.values())
      graphs[1]?.invalidate(this.nodes.slots[version], this.nodes.round, isOutdated)
  }

  /** A graph does not keep the decisions of the hosts that only send, so it changes in any case. */
  private changeAddress({ version, graphs }: AddressGraphs, node: GraphNode): void {
    const states = listStates([node], version)
    for (const graph of graphs) {
      graph?.invalidate(states, this.nodes.round)
      if (graph) this.markChanged(graph)
    }
  }

  private markChanged(input: Input): void {
    input.markChanged()
    this.changeCount++
  }

  private dropIdleGraphs(): void {
    if (this.updateCount % MAX_IDLE_GRAPH_UPDATES !== 0) return
    const dropped = new Set<string>()
    for (const [key, { ip, graphs, routes, lastUpdate }] of this.addresses) {
      // The addresses of a subnet use its graph without asking for it.
      if (this.updateCount - lastUpdate < MAX_IDLE_GRAPH_UPDATES || key !== ip) continue
      this.addresses.delete(key)
      this.indexes = {}
      dropped.add(ip)
      for (const input of [...graphs, routes]) input?.markChanged()
    }
    this.hops.forget(dropped)
  }
}

const listStates = (nodes: readonly GraphNode[], version: 4 | 6): State[] =>
  nodes.flatMap((node) => [...node.states.values()].filter((state) => state.version === version))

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
