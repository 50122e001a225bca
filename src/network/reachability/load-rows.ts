import type { StoredRow, Table } from '../../tables/core/table.ts'
import { toListItems } from '../../tables/core/table.ts'
import { macTable } from '../../tables/l2/mac.ts'
import { neighborTable } from '../../tables/l3/neighbor.ts'
import { type Nexthop, parseNexthop, routeTable } from '../../tables/l3/route.ts'
import { linkTable } from '../../tables/link/link.ts'
import { memoizeText } from '../../text/text-cache.ts'
import type { PortRef } from '../cabling/ports.ts'
import { NetworkSnapshot } from '../forwarding/snapshot.ts'
import type { KeySelector, PartialTableLoader } from '../state/network-model.ts'
import { createRouteFilter } from '../state/route-filter.ts'
import type { CheckSnapshot } from '../state/snapshot.ts'
import { findEndpoints, hasTooManyRoutes } from './endpoints.ts'

/** Returns a view of a snapshot to which `selectReachabilityRows` has added all the rows that are needed. */
export function viewLoadedNetwork(snapshot: CheckSnapshot): NetworkSnapshot {
  const indexes = new Map<string, ReadonlyMap<unknown, readonly StoredRow[]>>()
  const searchRows = (table: Table, field: string, value: string) => {
    const key = `${table.name} ${field}`
    const index = indexes.get(key) ?? Map.groupBy(snapshot.allRows(table), ({ row }) => row[field])
    indexes.set(key, index)
    return index.get(value) ?? []
  }
  const isLoaded = () => true
  return new NetworkSnapshot(snapshot, {
    hasNode: isLoaded,
    hasRoutes: isLoaded,
    hasFdbEntries: isLoaded,
    hasTables: isLoaded,
    searchRows,
  })
}

/**
 * Loads the routes that cover an endpoint, the neighbors that they lead to, and the FDB entries of those that
 * may be behind a bridge. That is a small part of the tables of a large fabric.
 */
export const selectReachabilityRows: PartialTableLoader = async (small, loadRows) => {
  const network = viewLoadedNetwork(small)
  const { routers, hosts } = findEndpoints(small, network)
  const ips = [...routers, ...hosts].map(({ ip }) => ip)
  if (ips.length === 0 || hasTooManyRoutes({ routers, hosts })) return small
  const routed = await loadRows(small, routeTable, small.hostnames, {
    id: toFilterId(ips),
    isWanted: createRouteFilter(ips),
  })
  const lists = [...routed.listValues(routeTable, 'nexthops')]
  const nextHops = [...new Set(lists.flatMap(toListItems))].flatMap((text) => parseNexthop(text) ?? [])
  const resolved = await loadRows(routed, neighborTable, small.hostnames, createNeighborFilter(nextHops, ips))
  const macs = listBridgedMacs(resolved, network, [
    ...ips,
    ...nextHops.flatMap(({ gateway }) => gateway ?? []),
  ])
  const bridges = small.hostnames.filter(
    (name) => small.findRows(linkTable, name, 'type', 'bridge').length > 0,
  )
  if (macs.size === 0) return resolved
  return loadRows(resolved, macTable, bridges, {
    id: toFilterId(macs),
    isWanted: (key) => macs.has(key.slice(0, key.indexOf(' '))),
  })
}

const toFilterId = (...sets: Iterable<string>[]) =>
  sets.map((set) => [...new Set(set)].sort().join()).join('\n')

/** Selects the `neighbor` keys of the gateways, and of the endpoints on directly connected interfaces. */
function createNeighborFilter(nextHops: readonly Nexthop[], ips: readonly string[]): KeySelector {
  const gateways = new Set(nextHops.map((hop) => `${hop.gateway} ${hop.interface}`))
  const connected = new Set(nextHops.flatMap((hop) => (hop.gateway === undefined ? hop.interface : [])))
  const endpoints = new Set(ips)
  const isWanted = memoizeText((key) => {
    const split = key.indexOf(' ')
    return gateways.has(key) || (connected.has(key.slice(split + 1)) && endpoints.has(key.slice(0, split)))
  })
  return { id: toFilterId(gateways, connected, endpoints), isWanted }
}

/** Lists the MAC addresses of the neighbors and owners of these addresses, except on routed links. */
function listBridgedMacs(
  snapshot: CheckSnapshot,
  network: NetworkSnapshot,
  ips: readonly string[],
): Set<string> {
  const isRoutedPort = (port: PortRef) => {
    const device = network.findInterface(port)
    return device?.master === null && device.parent === null && device.type !== 'bridge'
  }
  const isRoutedLink = (port: PortRef) => {
    const peers = network.cabling.listLldpPeers(port)
    return peers.length > 0 && [port, ...peers].every(isRoutedPort)
  }
  const macs = new Set<string>()
  for (const hostname of snapshot.hostnames)
    for (const { row } of snapshot.rows(neighborTable, hostname) ?? [])
      if (!isRoutedLink({ hostname, interface: String(row.interface) })) macs.add(String(row.macAddress))
  for (const port of [...new Set(ips)].flatMap((ip) => network.findPortsByIp(ip))) {
    const mac = network.findInterface(port)?.macAddress
    if (mac && !isRoutedLink(port)) macs.add(mac)
  }
  return macs
}
