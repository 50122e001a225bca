import { addressTable } from '../../tables/l3/address.ts'
import { parseRouteKeyPrefix, routeTable } from '../../tables/l3/route.ts'
import { linkTable } from '../../tables/link/link.ts'
import { IdentityCache } from '../memo/identity-cache.ts'
import { memoizeByHost } from '../state/host-memo.ts'
import { toStoredRows } from '../state/host-tables.ts'
import type { NetworkState } from '../state/network-state.ts'
import type { HeldRows } from '../state/packed-rows.ts'
import { PatchedRows } from '../state/patched-rows.ts'
import { mayHideNextHops } from '../state/polled-nodes.ts'
import { completePolledRoutes, type LinkFacts } from './polled-routes.ts'
import { RoutingTables } from './route-lookup.ts'
import { RouteRegistry } from './route-registry.ts'

/** A registry never drops a prefix or an action, so it is replaced when churn has added this many. */
const MAX_CHURN_ENTRIES = 50_000

const describeLinks = memoizeByHost([linkTable, addressTable], (snapshot, hostname) => {
  const links = (snapshot.rows(linkTable, hostname) ?? []).map(({ row }) => row)
  const addressed = new Set(snapshot.rows(addressTable, hostname)?.map(({ row }) => row.interface))
  const listAddressed = (field: string, value: string) =>
    links.flatMap((link) =>
      link[field] === value && addressed.has(link.interface) ? String(link.interface) : [],
    )
  const facts: LinkFacts = {
    // Only Linux answers for the address of an interface that is down.
    down: mayHideNextHops(snapshot, hostname) ? [] : listAddressed('state', 'down'),
    loopbacks: listAddressed('type', 'loopback'),
    vrfs: [...new Set(links.map(({ vrf }) => String(vrf ?? 'default')))],
  }
  return { facts, text: JSON.stringify(facts) }
})

/** Keeps parsed routes for as long as their rows are held. After a change, it parses only that prefix. */
export class RoutingTableCache {
  registry = new RouteRegistry()
  private readonly byRows = new IdentityCache<object, RoutingTables>()
  /** The routes of a polled device also follow from its addresses and links. */
  private readonly polled = new IdentityCache<
    object,
    IdentityCache<object, { links: string; tables: RoutingTables }>
  >()
  /** The entries that the first parse of each host added to the registry, and their sum. */
  private readonly parsedHosts = new Map<string, number>()
  private initialEntries = 0

  /** Returns the cache of the snapshot's model. Call it between evaluations only. */
  static of(snapshot: NetworkState): RoutingTableCache {
    const cache = snapshot.keep(RoutingTableCache)
    // The entries of a host that has left are churn too.
    for (const [hostname, entries] of cache.parsedHosts.size > snapshot.hostCount ? cache.parsedHosts : [])
      if (!snapshot.hasAgent(hostname) && cache.parsedHosts.delete(hostname)) cache.initialEntries -= entries
    if (cache.registry.size > 2 * cache.initialEntries + MAX_CHURN_ENTRIES) {
      cache.registry = new RouteRegistry()
      cache.byRows.clear()
      cache.polled.clear()
      cache.parsedHosts.clear()
      cache.initialEntries = 0
    }
    return cache
  }

  /** Returns undefined if the node's routes are not known. */
  get(snapshot: NetworkState, hostname: string): RoutingTables | undefined {
    const pages = snapshot.identifyRows(routeTable, hostname)
    const sizeBefore = this.registry.size
    const tables =
      pages && (snapshot.isPolled(hostname) ? this.parsePolled(snapshot, hostname, pages) : this.parse(pages))
    if (pages?.length && !this.parsedHosts.has(hostname)) {
      this.parsedHosts.set(hostname, this.registry.size - sizeBefore)
      this.initialEntries += this.registry.size - sizeBefore
    }
    return tables
  }

  private parsePolled(snapshot: NetworkState, hostname: string, pages: readonly HeldRows[]) {
    const addresses = snapshot.identifyRows(addressTable, hostname)
    if (!addresses) return undefined
    const byAddresses = this.polled.get(pages, () => new IdentityCache())
    const { facts, text } = describeLinks(snapshot, hostname)
    if (byAddresses.find(addresses)?.links !== text) {
      const rows = completePolledRoutes(toStoredRows(pages), toStoredRows(addresses), facts)
      byAddresses.set(addresses, { links: text, tables: RoutingTables.parse(this.registry, rows) })
    }
    return byAddresses.find(addresses)!.tables
  }

  private parse(pages: readonly HeldRows[]): RoutingTables {
    let tables = this.byRows.find(pages)
    if (tables) return tables
    const patched = PatchedRows.find(pages)
    if (patched) {
      const texts = [...new Set(patched.patch.keys().map(parseRouteKeyPrefix))]
      const prefixes = texts.flatMap((text) => this.registry.register(text) ?? [])
      const rows = texts.flatMap((text) => patched.findRows('prefix', text))
      tables = this.parse(patched.base).replace(prefixes, rows)
    } else tables = RoutingTables.parse(this.registry, toStoredRows(pages))
    this.byRows.set(pages, tables)
    return tables
  }
}
