import type { StoredRow, Table } from '../../tables/core/table.ts'
import { macTable } from '../../tables/l2/mac.ts'
import { addressTable } from '../../tables/l3/address.ts'
import { ipRuleTable } from '../../tables/l3/ip-rule.ts'
import { neighborTable } from '../../tables/l3/neighbor.ts'
import { probeTable } from '../../tables/l3/probe.ts'
import { routeTable } from '../../tables/l3/route.ts'
import { rulesetTable } from '../../tables/l3/ruleset.ts'
import { wireguardTable } from '../../tables/l3/wireguard.ts'
import { linkTable } from '../../tables/link/link.ts'
import type { ForwardingView } from '../forwarding/forwarding-view.ts'
import { PER_NODE_TABLES } from '../forwarding/network-tables.ts'
import { getIpVersion } from '../forwarding/packet.ts'
import type { RoutingTables } from '../forwarding/route-lookup.ts'
import type { RoutePrefix, RouteRegistry } from '../forwarding/route-registry.ts'
import { ChangeTracker } from '../state/change-tracker.ts'
import type { NetworkState } from '../state/network-state.ts'
import { POLLED_LINK_TABLES } from '../state/polled-tables.ts'
import { type Endpoints, type FlowEndpoint, findEndpoints } from './endpoints.ts'
import type { FlowOutcome, SolverContext } from './flow-solver.ts'
import { type GatewayHop, HopCache } from './hop-cache.ts'
import { viewLoadedNetwork } from './loaded-network.ts'
import { PathSolver, TOPOLOGY_INPUT, toSolverInput } from './path-solver.ts'
import { InputRecorder, TrackedCache } from './tracked-cache.ts'
import { createTunnelUnderlay } from './tunnel-underlay.ts'

/** A host's name, as an input, stands for these tables of it. Its routes are tracked by prefix. */
const HOST_TABLES = [...PER_NODE_TABLES.filter((table) => table !== probeTable), neighborTable, macTable]
/** The input of a search through the tables of all hosts. */
const SEARCH_INPUT = '*search'
const toRouteInput = (ip: string) => `>${ip}`
const toOwnerInput = (address: string) => `@${address}`
/** Results that are no longer requested are not noticed, so the model starts over at this many. */
const MAX_RESULTS = 300_000
const MAX_IDLE_UPDATES = 20

interface SeenNode {
  /** What the solver's states depend on. */
  readonly routing: string
  readonly rules: readonly StoredRow[]
  readonly addresses: readonly StoredRow[]
  readonly links: readonly StoredRow[]
}

/** The paths through the network of one snapshot. It is valid until the model sees another. */
export interface NetworkPaths extends Pick<SolverContext, 'network' | 'hops'> {
  readonly endpoints: Endpoints
  /** @param sources all of this IP version */
  createSolver(sources: readonly FlowEndpoint[], version: 4 | 6): PathSolver
}

/** Returns the paths of a snapshot to which `selectReachabilityRows` has added the rows that they need. */
export const findPaths = (snapshot: NetworkState): NetworkPaths => snapshot.keep(PathModel).find(snapshot)

/**
 * Keeps the resolved gateways and the outcome for each destination, with what they read. A changed route
 * invalidates the destinations that it covers. A changed host invalidates the gateways that read it, and
 * only if one of them then leads elsewhere are all destinations solved again.
 */
class PathModel {
  private readonly tracker = new ChangeTracker(HOST_TABLES)
  private readonly polledTracker = new ChangeTracker(POLLED_LINK_TABLES)
  private readonly recorder = new InputRecorder()
  private readonly gateways = new TrackedCache<GatewayHop>(this.recorder)
  private readonly outcomes = new TrackedCache<FlowOutcome>(this.recorder)
  private readonly nodes = new Map<string, SeenNode>()
  private readonly routes = new Map<string, RoutingTables | undefined>()
  /** By list of sources. */
  private readonly solvers = new Map<string, { readonly id: number; lastUpdate: number }>()
  private solverCount = 0
  private updateCount = 0
  /** The addresses whose routes a result has read. */
  private readonly routedIps = new Set<string>()
  /** For each node with `rp_filter`, the sources that it has looked up, by solver. */
  private readonly reverseLookups = new Map<string, Map<number, readonly FlowEndpoint[]>>()
  private registry: RouteRegistry | undefined
  private vtepText = ''
  private last: { readonly state: object; readonly paths: NetworkPaths } | undefined

  find(snapshot: NetworkState): NetworkPaths {
    // The reused results depend on all of these.
    snapshot.noteReads([...HOST_TABLES, routeTable])
    for (const hostname of snapshot.polledHostnames)
      for (const table of POLLED_LINK_TABLES) snapshot.noteRead(table, hostname)
    const state = snapshot.identifyState('all')
    if (this.last?.state !== state) this.last = { state, paths: this.update(snapshot) }
    return this.last.paths
  }

  private update(snapshot: NetworkState): NetworkPaths {
    const paths = this.createPaths(snapshot)
    const { network, hops, endpoints } = paths
    const changes = this.tracker.update(snapshot)
    const polledChanges = snapshot.polledHostnames.length > 0 && this.polledTracker.update(snapshot)
    const isDetailChanged = (name: string) =>
      polledChanges !== false && snapshot.isPolled(name) && polledChanges?.has(name) !== false
    const { registry } = network.routes
    const isFull = this.gateways.size + this.outcomes.size + this.routedIps.size > MAX_RESULTS
    if (!changes || registry !== this.registry || isFull) this.reset(registry)
    const changed = new Set<string>()
    for (const hostname of snapshot.hostnames)
      if (!this.nodes.has(hostname) || changes?.has(hostname) || isDetailChanged(hostname))
        this.compareNode(snapshot, network, hostname, changed)
    this.compareRoutes(snapshot, network, changed)
    const vtepText = formatSources(listVteps(endpoints))
    if (vtepText !== this.vtepText) changed.add(TOPOLOGY_INPUT)
    this.vtepText = vtepText
    this.outcomes.invalidate(changed.union(this.dropIdleSolvers()))
    const leadsElsewhere = ({ hostname, nextHop, fingerprint }: GatewayHop) =>
      !snapshot.rows(linkTable, hostname) ||
      snapshot.explainStale([neighborTable], hostname) !== undefined ||
      hops.resolveGateway(hostname, nextHop).fingerprint !== fingerprint
    const outdated = this.gateways.invalidate(changed)
    if (!changed.has(TOPOLOGY_INPUT) && !outdated.some(leadsElsewhere)) return paths
    this.outcomes.clear()
    this.solvers.clear()
    this.reverseLookups.clear()
    this.gateways.invalidate(new Set([TOPOLOGY_INPUT]))
    // The solvers of the first view may have used a gateway that was not compared yet.
    return this.createPaths(snapshot)
  }

  /** Each new address of a source makes a new solver. Returns the inputs of those that are no longer used. */
  private dropIdleSolvers(): Set<string> {
    const inputs = new Set<string>()
    this.updateCount++
    for (const [text, { id, lastUpdate }] of this.solvers) {
      if (this.updateCount - lastUpdate <= MAX_IDLE_UPDATES) continue
      this.solvers.delete(text)
      for (const lookups of this.reverseLookups.values()) lookups.delete(id)
      inputs.add(toSolverInput(id))
    }
    return inputs
  }

  private reset(registry: RouteRegistry): void {
    for (const memory of [this.gateways, this.outcomes, this.nodes, this.routes, this.routedIps])
      memory.clear()
    this.registry = registry
  }

  private createPaths(snapshot: NetworkState): NetworkPaths {
    const { recorder } = this
    const watchRoutes = (ip: string) => {
      this.routedIps.add(ip)
      recorder.record(toRouteInput(ip))
    }
    const network = viewLoadedNetwork(snapshot.with({ onRead: (_, hostname) => recorder.record(hostname) }), {
      onNode: recorder.record,
      onRoutes: watchRoutes,
      onSearch: () => recorder.record(SEARCH_INPUT),
      onOwnerLookup: (address) => recorder.record(toOwnerInput(address)),
    })
    const endpoints = findEndpoints(snapshot)
    const createSolver = (sources: readonly FlowEndpoint[], version: 4 | 6, isUnderlay = false) => {
      const text = `${version} ${isUnderlay}\n${formatSources(sources)}`
      const id = this.solvers.get(text)?.id ?? this.solverCount++
      this.solvers.set(text, { id, lastUpdate: isUnderlay ? Infinity : this.updateCount })
      const onReverseLookup = (hostname: string) =>
        this.reverseLookups.set(hostname, (this.reverseLookups.get(hostname) ?? new Map()).set(id, sources))
      const context: SolverContext = { network, hops, recorder, onReverseLookup, watchRoutes }
      return new PathSolver(context, this.outcomes, id, sources, version)
    }
    const underlays: Partial<Record<4 | 6, PathSolver>> = {}
    const underlay = createTunnelUnderlay(network, (version) => {
      underlays[version] ??= createSolver(
        listVteps(endpoints).filter(({ ip }) => getIpVersion(ip) === version),
        version,
        true,
      )
      return underlays[version]
    })
    const hops = new HopCache(network, underlay, recorder, this.gateways)
    return { network, hops, endpoints, createSolver }
  }

  /** Adds the inputs of a changed node: its name, and the addresses that it had or has. */
  private compareNode(
    snapshot: NetworkState,
    network: ForwardingView,
    hostname: string,
    changed: Set<string>,
  ): void {
    const before = this.nodes.get(hostname)
    const readRows = (table: Table) => snapshot.rows(table, hostname) ?? []
    const node = {
      routing: describeRouting(snapshot, network, hostname),
      rules: readRows(rulesetTable),
      addresses: readRows(addressTable),
      links: readRows(linkTable),
    }
    this.nodes.set(hostname, node)
    if (node.routing !== before?.routing) changed.add(TOPOLOGY_INPUT)
    if (!before) return
    if (node.rules !== before.rules && node.rules.length + before.rules.length > 0)
      changed.add(TOPOLOGY_INPUT)
    changed.add(hostname).add(SEARCH_INPUT)
    for (const { addresses, links } of [before, node]) {
      for (const { row } of addresses) changed.add(toOwnerInput(String(row.address).split('/')[0]!))
      for (const { row } of links) changed.add(toOwnerInput(String(row.macAddress)))
    }
  }

  /** Adds the addresses that a changed route covers. */
  private compareRoutes(snapshot: NetworkState, network: ForwardingView, changed: Set<string>): void {
    const { registry } = network.routes
    const all = new Set<RoutePrefix>()
    const covers = (prefixes: ReadonlySet<RoutePrefix>, ip: string) =>
      registry.listCovering(ip).some((prefix) => prefixes.has(prefix))
    for (const hostname of snapshot.hostnames) {
      const [before, tables] = [this.routes.get(hostname), network.getRoutes(hostname)]
      if (tables === before) continue
      this.routes.set(hostname, tables)
      if (!tables || !before) {
        changed.add(TOPOLOGY_INPUT).add(hostname)
        continue
      }
      const prefixes = new Set<RoutePrefix>()
      tables.forEachDifference(before, (_, prefix) => all.add(prefix) && prefixes.add(prefix))
      for (const sources of changed.has(TOPOLOGY_INPUT)
        ? []
        : (this.reverseLookups.get(hostname)?.values() ?? []))
        if (sources.some(({ ip }) => covers(prefixes, ip))) changed.add(TOPOLOGY_INPUT)
    }
    for (const ip of all.size > 0 ? this.routedIps : []) if (covers(all, ip)) changed.add(toRouteInput(ip))
  }
}

const listVteps = ({ routers }: Endpoints) => routers.filter(({ vnis }) => vnis.length > 0)

const formatSources = (sources: readonly FlowEndpoint[]) =>
  sources.map(({ hostname, vrf, ip }) => `${hostname} ${vrf} ${ip}`).join('\n')

/** Describes how a node selects its routes. The settings of an ingress belong to the hop that ends there. */
function describeRouting(snapshot: NetworkState, network: ForwardingView, hostname: string): string {
  const blocker = network.findRoutingBlocker('', hostname)
  if (blocker) return blocker.code
  const vrfs = snapshot
    .findRows(linkTable, hostname, 'type', 'vrf')
    .map(({ row }) => [row.interface, row.tableId])
  const rules = snapshot.rows(ipRuleTable, hostname)?.map(({ row }) => row)
  const wireguard = new Set(snapshot.rows(wireguardTable, hostname)?.map(({ row }) => row.interface))
  return JSON.stringify([vrfs, rules, [...wireguard].sort(), network.settings.mayMarkPackets(hostname)])
}
