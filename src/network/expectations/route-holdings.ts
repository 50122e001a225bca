import { formatIp, isLinkLocal, toNetworkAddress } from '../../base/text/net/ip.ts'
import type { ForwardingView } from '../forwarding/forwarding-view.ts'
import { DISCARD_TYPES } from '../forwarding/policy-rules.ts'
import { LOCAL_TABLE, MAIN_TABLE, type RouteFinder, type RoutingTables } from '../forwarding/route-lookup.ts'
import type { RouteAction, RoutePrefix, RouteRegistry } from '../forwarding/route-registry.ts'
import { findSubnetOwners } from '../graph/endpoints.ts'
import { SourceNames, SourceSet } from '../graph/source-set.ts'
import { IdentityCache } from '../memo/identity-cache.ts'
import type { NetworkState } from '../state/network-state.ts'

/** The nodes that can forward a prefix of one VRF by a route for exactly that prefix. */
export interface RouteHolding {
  readonly holders: ReadonlySet<string>
  /** True if any of them learned it from another router. */
  readonly isLearned: boolean
  /** Filled in by `findExits`. */
  exits?: readonly string[]
}

export interface VrfPrefix {
  readonly vrf: string
  readonly prefix: RoutePrefix
}

/** A node with more gets them from a list of bogons or of attack targets, which changes all the time. */
export const MAX_DISCARDS_PER_NODE = 1000

export const isUsable = (action: RouteAction | undefined): boolean =>
  action?.type === 'unicast' || action?.type === 'local'

/** Returns the lowest address of a prefix. */
export const getFirstAddress = (prefix: RoutePrefix): string =>
  formatIp({ ...prefix, bits: toNetworkAddress(prefix) })

/** Finds a node's route for exactly this prefix, or its own address. */
export const findExactRoute = (
  tables: RoutingTables,
  vrf: string,
  prefix: RoutePrefix,
): RouteAction | undefined =>
  (vrf === MAIN_TABLE ? tables.find(LOCAL_TABLE, prefix) : undefined) ?? tables.find(vrf, prefix)

/** Indexes the routes of all nodes by prefix. A changed route invalidates only its own prefix. */
export class RouteHoldings {
  private network: ForwardingView | undefined
  private registry: RouteRegistry | undefined
  private hostnames: readonly string[] = []
  private tables: (RoutingTables | undefined)[] = []
  /** By VRF, in the order of `tables`. */
  private readonly finders = new Map<string, (RouteFinder | undefined)[]>()
  private names = new SourceNames<string>([])
  /** By VRF: each prefix that a node has learned, and the default routes. */
  private readonly candidates = new Map<string, Set<RoutePrefix>>()
  /** By VRF: each other prefix that a node has had a route for. */
  private readonly configured = new Map<string, Set<RoutePrefix>>()
  private readonly holdings = new Map<string, Map<RoutePrefix, RouteHolding>>()
  /** By hostname, then `<table> <prefix>`. */
  private readonly discards = new Map<string, Map<string, VrfPrefix>>()

  /** These two hold for one view of the network. */
  private nextNodes = new Map<string, Map<RouteAction, readonly string[]>>()
  private podBlocks: ReadonlySet<string> | undefined
  /** The monitored subnets, and which discard routes of a feed are static and within one. */
  private owners: ReadonlyMap<string, unknown> = new Map()
  private readonly isMonitored = new IdentityCache<VrfPrefix, boolean>()

  /** The nodes that have had a learned route. */
  readonly learners = new Set<string>()

  /** Returns the index of the snapshot's model, brought up to date. */
  static of(snapshot: NetworkState, network: ForwardingView): RouteHoldings {
    const index = snapshot.keep(RouteHoldings)
    if (index.network !== network) index.update(snapshot.hostnames.toSorted(), network)
    index.network = network
    const owners = findSubnetOwners(snapshot)
    if (owners !== index.owners) index.isMonitored.clear()
    index.owners = owners
    return index
  }

  private update(hostnames: readonly string[], network: ForwardingView): void {
    const { registry } = network.routes
    this.nextNodes = new Map()
    this.podBlocks = undefined
    if (registry !== this.registry || `${hostnames}` !== `${this.hostnames}`) {
      this.registry = registry
      this.hostnames = hostnames
      this.tables = hostnames.map(() => undefined)
      this.names = new SourceNames(hostnames)
      const { candidates, configured, holdings, discards, learners, finders } = this
      for (const memory of [candidates, configured, holdings, discards, learners, finders]) memory.clear()
    }
    // This drops the sets of holders that no prefix has any more.
    if (this.names.size > 2 * registry.prefixes.length * this.holdings.size)
      this.names = new SourceNames(hostnames)
    for (const [i, hostname] of hostnames.entries()) {
      const before = this.tables[i]
      const tables = network.getRoutes(hostname)
      if (tables === before) continue
      this.tables[i] = tables
      this.finders.clear()
      if (!tables) {
        this.holdings.clear()
        this.discards.delete(hostname)
      }
      const discards = this.discards.get(hostname) ?? new Map<string, VrfPrefix>()
      let isLearner = false
      tables?.forEachDifference(before, (table, prefix, action) => {
        const vrf = table === LOCAL_TABLE ? MAIN_TABLE : table
        this.holdings.get(vrf)?.delete(prefix)
        isLearner ||= action?.isLearned === true
        const index = action?.isLearned || prefix.length === 0 ? this.candidates : this.configured
        if (isUsable(action)) (index.get(vrf) ?? index.set(vrf, new Set()).get(vrf)!).add(prefix)
        if (action && prefix.length > 0 && !isUsable(action) && DISCARD_TYPES.includes(action.type))
          discards.set(`${table} ${prefix.text}`, { vrf, prefix })
        else if (discards.size > 0) discards.delete(`${table} ${prefix.text}`)
      })
      this.discards.set(hostname, discards)
      if (isLearner) this.learners.add(hostname)
    }
  }

  get(vrf: string, prefix: RoutePrefix): RouteHolding {
    const byPrefix = this.holdings.get(vrf) ?? this.holdings.set(vrf, new Map()).get(vrf)!
    const known = byPrefix.get(prefix)
    if (known) return known
    let isLearned = false
    const names = vrf === MAIN_TABLE ? [LOCAL_TABLE, vrf] : [vrf]
    if (!this.finders.has(vrf))
      this.finders.set(
        vrf,
        this.tables.map((tables) => tables?.createFinder(names)),
      )
    const holders = SourceSet.of(this.finders.get(vrf)!, (find) => {
      const action = find?.(prefix)
      isLearned ||= isUsable(action) && action!.isLearned
      return isUsable(action)
    })
    const holding = { holders: this.names.toNames(holders), isLearned }
    byPrefix.set(prefix, holding)
    return holding
  }

  /** Lists, by VRF, the default routes and the prefixes that a node has learned at some time. */
  listCandidates(): ReadonlyMap<string, ReadonlySet<RoutePrefix>> {
    return this.candidates
  }

  /** True if any node has a usable route for exactly this prefix. Asking for others costs no memory. */
  isRouted(vrf: string, prefix: RoutePrefix): boolean {
    const isKnown = this.candidates.get(vrf)?.has(prefix) || this.configured.get(vrf)?.has(prefix)
    return isKnown === true && this.get(vrf, prefix).holders.size > 0
  }

  /** Lists the routes of a node that discard less than everything. */
  listDiscards(hostname: string): Iterable<VrfPrefix> {
    return this.discards.get(hostname)?.values() ?? []
  }

  /** Lists the nodes whose discard routes come from a feed. */
  listFeedNodes(): string[] {
    return [...this.discards].flatMap(([hostname, { size }]) =>
      size > MAX_DISCARDS_PER_NODE ? hostname : [],
    )
  }

  /** Like `listDiscards`. Of a node with a feed, only the static ones within a monitored subnet. */
  listLastingDiscards(hostname: string): VrfPrefix[] {
    const all = [...this.listDiscards(hostname)]
    if (all.length <= MAX_DISCARDS_PER_NODE) return all
    const tables = this.network!.getRoutes(hostname)!
    return all.filter((discard) => {
      const { vrf, prefix } = discard
      return this.isMonitored.get(discard, () => {
        const isOuter = (other: RoutePrefix) => other.length <= prefix.length && this.owners.has(other.text)
        const isStatic = !tables.find(vrf, prefix)?.isLearned
        return isStatic && this.registry!.listCovering(getFirstAddress(prefix)).some(isOuter)
      })
    })
  }

  /** Calico claims and releases such blocks as pods come and go. BIRD installs the discard route of each. */
  isPodBlock(vrf: string, prefix: RoutePrefix): boolean {
    const hasBlockSize = ({ length, version, isHost }: RoutePrefix) =>
      !isHost && length >= (version === 4 ? 26 : 122)
    if (!hasBlockSize(prefix)) return false
    this.podBlocks ??= new Set(
      this.hostnames.flatMap((hostname, i) =>
        [...this.listDiscards(hostname)]
          .filter((one) => hasBlockSize(one.prefix) && this.tables[i]!.find(one.vrf, one.prefix)?.isLearned)
          .map((one) => `${one.vrf} ${one.prefix.text}`),
      ),
    )
    return this.podBlocks.has(`${vrf} ${prefix.text}`)
  }

  /** Lists the monitored nodes to which a node forwards by a learned route. */
  listNextNodes(hostname: string, action: RouteAction): readonly string[] {
    const network = this.network!
    const known = this.nextNodes.get(hostname) ?? this.nextNodes.set(hostname, new Map()).get(hostname)!
    if (!known.has(action)) {
      const peers = (action.isLearned ? action.nextHops : []).flatMap((hop) => {
        if (!hop?.gateway) return []
        const owners = network.findPortsByIp(hop.gateway)
        if (!isLinkLocal(hop.gateway)) return owners
        const cabled = network.cabling.listPeersBelow({ hostname, interface: hop.interface })
        // A link-local address that only one interface has comes from its MAC address.
        return cabled.length === 0 && owners.length === 1 && hop.gateway.includes('ff:fe') ? owners : cabled
      })
      known.set(
        action,
        peers.flatMap((peer) => network.resolveHost(peer.hostname) ?? []),
      )
    }
    return known.get(action)!
  }

  /** Returns the nodes where a prefix's learned routes end: those that announce it, or the last ones. */
  findExits({ vrf, prefix }: VrfPrefix): readonly string[] {
    const holding = this.get(vrf, prefix)
    if (holding.exits) return holding.exits
    const findRoute = (hostname: string) => {
      const tables = this.network!.getRoutes(hostname)
      return tables && findExactRoute(tables, vrf, prefix)
    }
    const reached = new Set([...holding.holders].filter((hostname) => findRoute(hostname)!.isLearned))
    const exits: string[] = []
    for (const hostname of reached) {
      const action = findRoute(hostname)
      const next = action ? this.listNextNodes(hostname, action) : []
      if (next.length === 0) exits.push(hostname)
      for (const peer of next) reached.add(peer)
    }
    holding.exits = exits
    return exits
  }
}
