import { isDeepStrictEqual } from 'node:util'
import type { StoredRow, Table } from '../../tables/core/table.ts'
import { macTable } from '../../tables/l2/mac.ts'
import { addressTable } from '../../tables/l3/address.ts'
import { kubeServiceTable } from '../../tables/l3/kube-service.ts'
import { neighborTable } from '../../tables/l3/neighbor.ts'
import { probeTable } from '../../tables/l3/probe.ts'
import { routeTable } from '../../tables/l3/route.ts'
import { linkTable } from '../../tables/link/link.ts'
import type { ForwardingView } from '../forwarding/forwarding-view.ts'
import { PER_NODE_TABLES } from '../forwarding/network-tables.ts'
import type { RoutingTables } from '../forwarding/route-lookup.ts'
import type { RoutePrefix, RouteRegistry } from '../forwarding/route-registry.ts'
import { isSubscribing } from '../memo/memo.ts'
import { NamedInputs } from '../memo/named-inputs.ts'
import { ChangeTracker } from '../state/change-tracker.ts'
import type { EdgeMemory } from '../state/edge-memory.ts'
import { toStoredRows } from '../state/host-tables.ts'
import { ANY_ADDRESS } from '../state/load-state.ts'
import type { NetworkState } from '../state/network-state.ts'
import type { HeldRows } from '../state/packed-rows.ts'
import { POLLED_LINK_TABLES } from '../state/polled-tables.ts'
import type { GraphNode } from './elements.ts'
import { type Endpoints, findEndpoints } from './endpoints.ts'
import type { RouteChanges } from './graph-store.ts'
import { GraphStore } from './graph-store.ts'
import type { HopCache } from './hop-cache.ts'
import { viewLoadedNetwork } from './loaded-network.ts'
import { type NodeFacts, readNodeFacts } from './node-index.ts'

/** `GraphNode.rows` stands for these tables. Routes are tracked by prefix. */
const HOST_TABLES = [
  ...PER_NODE_TABLES.filter((table) => table !== probeTable),
  neighborTable,
  macTable,
  kubeServiceTable,
]
/** The graphs keep the states of a node that has left, so they start over once this share of nodes has. */
const MAX_DEPARTED_SHARE = 0.25

interface SeenNode {
  readonly agent: string
  readonly addresses: readonly StoredRow[]
  readonly links: readonly StoredRow[]
  /** Its addresses and links, even if they are stale. No host without an agent is taken to have them. */
  readonly lastKnown: readonly (readonly StoredRow[])[]
  /** In the order of `HOST_TABLES`. */
  readonly pages: readonly (readonly HeldRows[] | undefined)[]
}

const UNSEEN_NODE: SeenNode = { agent: '', addresses: [], links: [], lastKnown: [], pages: [] }

/** The paths through the network of one snapshot. It is valid until the model sees another. */
export interface NetworkPaths {
  readonly network: ForwardingView
  readonly endpoints: Endpoints
  readonly graphs: GraphStore
  readonly hops: HopCache
  /** Stays the same for as long as the model sees no change of a path that it has followed. */
  readonly revision: number
}

/** Returns the paths of a snapshot to which `selectReachabilityRows` has added the rows that they need. */
export const findPaths = (snapshot: NetworkState): NetworkPaths => snapshot.keep(PathModel).find(snapshot)

/** Compares each snapshot with the last one, and tells the graphs what differs. */
class PathModel {
  private readonly tracker = new ChangeTracker(HOST_TABLES)
  private readonly polledTracker = new ChangeTracker(POLLED_LINK_TABLES)
  /** By value, the searches through the tables of all hosts. */
  private searches = new NamedInputs()
  /** By IP address, MAC address or hostname, which node has it. */
  private owners = new NamedInputs()
  private readonly seen = new Map<string, SeenNode>()
  private readonly routes = new Map<string, RoutingTables | undefined>()
  /** The fields in which the tables of all hosts have been searched. */
  private readonly searched = new Map<Table, Set<string>>()
  private graphs: GraphStore | undefined
  private registry: RouteRegistry | undefined
  private memory: EdgeMemory | undefined
  private revision = 0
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
    const network = this.viewNetwork(snapshot)
    const endpoints = findEndpoints(snapshot)
    const changes = this.tracker.update(snapshot)
    const departed = [...changes.keys()].filter((name) => !snapshot.hasAgent(name))
    const polledChanges = snapshot.polledHostnames.length > 0 && this.polledTracker.update(snapshot)
    const isDetailChanged = (name: string) =>
      polledChanges !== false && snapshot.isPolled(name) && polledChanges.has(name)
    const hasManyDeparted = snapshot.hostCount < (1 - MAX_DEPARTED_SHARE) * this.seen.size
    const isReset = !this.graphs || hasManyDeparted || network.routes.registry !== this.registry
    const hostnames = isReset ? snapshot.hostnames : [...snapshot.hostnames, ...departed]
    const graphs = isReset ? this.reset(network) : this.graphs!
    // If the update fails halfway, the next one starts over.
    this.registry = undefined
    const { changeCount } = graphs
    graphs.begin(network)
    const hasNewEndpoints = endpoints !== this.last?.paths.endpoints
    if (hasNewEndpoints || isReset) graphs.setEndpoints(endpoints)
    const nodes = new Set<GraphNode>()
    for (const hostname of hostnames)
      if (isReset || changes.has(hostname) || isDetailChanged(hostname))
        this.compareNode(snapshot, hostname, isReset, nodes)
    const memory = network.recall()
    const moved = memory.listDifferences(this.memory ?? memory)
    for (const address of moved) this.owners.markChanged(address)
    if (hasNewEndpoints || moved.length > 0) graphs.dropSupersededLists()
    this.memory = memory
    const routes = this.compareRoutes(hostnames, isReset, nodes)
    if (!isReset) {
      graphs.changeNodes(nodes)
      graphs.changeRoutes(routes)
      graphs.refreshHops()
    }
    if (nodes.size > 0) graphs.hasFilters = graphs.nodes.facts.values().some(({ ruleset }) => ruleset)
    if (isReset || graphs.changeCount !== changeCount) this.revision++
    this.registry = network.routes.registry
    const getRevision = () => this.revision
    return {
      network,
      endpoints,
      graphs,
      hops: graphs.hops,
      get revision() {
        return getRevision()
      },
    }
  }

  private reset(network: ForwardingView): GraphStore {
    this.seen.clear()
    this.routes.clear()
    this.searches = new NamedInputs()
    this.owners = new NamedInputs()
    this.graphs = new GraphStore(network)
    return this.graphs
  }

  /** Only hops subscribe to the rows that they read. All other results depend on nodes and graphs. */
  private viewNetwork(snapshot: NetworkState): ForwardingView {
    const onNode = (hostname: string) => {
      if (isSubscribing()) this.graphs!.nodes.getNode(hostname).rows.markRead()
    }
    return viewLoadedNetwork(snapshot.with({ onRead: (_, hostname) => onNode(hostname) }), {
      onNode,
      onRoutes: (ip) => {
        if (ip !== '' && isSubscribing()) this.graphs!.watchRoutes(ip).markRead()
      },
      onSearch: (table, field, value) => {
        if (!isSubscribing()) return
        this.searched.set(table, (this.searched.get(table) ?? new Set<string>()).add(field))
        this.searches.markRead(value)
      },
      onOwnerLookup: (address) => {
        if (isSubscribing()) this.owners.markRead(address)
      },
    })
  }

  /** Marks the inputs of a changed node: its rows, and the values for which a search found or finds it. */
  private compareNode(
    snapshot: NetworkState,
    hostname: string,
    isReset: boolean,
    changed: Set<GraphNode>,
  ): void {
    const { nodes } = this.graphs!
    const readRows = (table: Table) => snapshot.rows(table, hostname) ?? []
    const before = this.seen.get(hostname) ?? UNSEEN_NODE
    const seen = {
      agent: snapshot.hasAgent(hostname) ? snapshot.identifyAgent(hostname) : '',
      addresses: readRows(addressTable),
      links: readRows(linkTable),
      lastKnown: [addressTable, linkTable].map((table) => snapshot.getLastKnownRows(table, hostname)),
      pages: HOST_TABLES.map((table) => snapshot.identifyRows(table, hostname)),
    }
    const node = nodes.getNode(hostname)
    const facts = readNodeFacts(nodes.network, hostname)
    this.seen.set(hostname, seen)
    // Rules also see the ports beneath an interface, and NAT the subnets on it.
    const isRewired = facts.ruleset && (seen.links !== before.links || seen.addresses !== before.addresses)
    const hasNewReason = facts.blocker && seen.agent !== before.agent
    if (isRewired || hasNewReason || !areSame(facts, nodes.facts.get(node))) {
      nodes.setFacts(node, facts)
      changed.add(node)
    }
    if (isReset) return
    node.rows.markChanged()
    for (const [table, fields] of this.searched) {
      const old = before.pages[HOST_TABLES.indexOf(table)] ?? []
      const current = seen.pages[HOST_TABLES.indexOf(table)] ?? []
      for (const { row } of old === current ? [] : toStoredRows([...old, ...current]))
        for (const field of fields) this.searches.markChanged(String(row[field]))
    }
    if (seen.addresses !== before.addresses) this.owners.markChanged(ANY_ADDRESS)
    this.owners.markChanged(hostname)
    for (const { lastKnown } of [before, seen]) {
      const [addresses = [], links = []] = lastKnown
      for (const { row } of addresses) this.owners.markChanged(String(row.address).split('/')[0]!)
      for (const { row } of links) this.owners.markChanged(String(row.macAddress))
    }
  }

  private compareRoutes(
    hostnames: readonly string[],
    isReset: boolean,
    changed: Set<GraphNode>,
  ): RouteChanges {
    const { nodes } = this.graphs!
    const nodesByPrefix = new Map<RoutePrefix, GraphNode[]>()
    const earlierRoutes = new Map<GraphNode, RoutingTables>()
    for (const hostname of hostnames) {
      const before = this.routes.get(hostname)
      const tables = nodes.network.getRoutes(hostname)
      if (tables === before) continue
      const node = nodes.getNode(hostname)
      this.routes.set(hostname, tables)
      tables?.forEachDifference(before, (_, prefix, action) => {
        this.graphs!.noteRoute(node, prefix, action)
        if (!isReset) (nodesByPrefix.get(prefix) ?? nodesByPrefix.set(prefix, []).get(prefix)!).push(node)
      })
      if (tables && before) earlierRoutes.set(node, before)
      else if (!isReset) {
        nodes.setFacts(node, readNodeFacts(nodes.network, hostname))
        changed.add(node)
        node.rows.markChanged()
      }
    }
    return { nodesByPrefix, before: earlierRoutes }
  }
}

/** Leaves out the age of stale data. */
function areSame(facts: NodeFacts, before: NodeFacts | undefined): boolean {
  const toComparable = ({ blocker: _, ruleset: __, ...others }: NodeFacts) => others
  return (
    facts.ruleset === before?.ruleset &&
    before !== undefined &&
    isDeepStrictEqual(toComparable(facts), toComparable(before))
  )
}
