import { containsSubnet, isLinkLocal, parsePrefix } from '../../base/text/net/ip.ts'
import { type Row, type Table, toListItems } from '../../tables/core/table.ts'
import { addressTable } from '../../tables/l3/address.ts'
import { lldpTable } from '../../tables/link/lldp.ts'
import { bgpRangesTable, bgpTable } from '../../tables/routing/bgp.ts'
import { isisTable, isOpenFabric, listIsisAdjacencies } from '../../tables/routing/isis.ts'
import { ospfTable } from '../../tables/routing/ospf.ts'
import { ripTable } from '../../tables/routing/rip.ts'
import type { NetworkState } from '../state/network-state.ts'

interface RoutingNeighbor {
  /** Identifies it on its port: the router ID in OSPF, and otherwise the address. */
  readonly id: string
  readonly address: string
}

/** An interface on which a routing protocol looks for neighbors, and so no passive one. */
export interface RoutingPort {
  /** Such as `OSPFv3` or `IS-IS/L2`. It is stored in the baseline, and has no space. */
  readonly protocol: string
  readonly interface: string
  /** The neighbors whose adjacency is up. */
  readonly neighbors: readonly RoutingNeighbor[]
  /** Returns false for a neighbor that the port no longer waits for. */
  expects?(id: string): boolean
}

/** Describes the adjacencies of one table in terms that all protocols share. */
export interface AdjacencySource {
  readonly table: Table
  readonly protocols: readonly string[]
  listPorts(snapshot: NetworkState, hostname: string): readonly RoutingPort[]
}

const readRows = (snapshot: NetworkState, table: Table, hostname: string): Row[] =>
  (snapshot.rows(table, hostname) ?? []).map(({ row }) => row)

const isActive = ({ type, passive }: Row) => type !== 'Loopback' && passive !== true

/** A point-to-point link has room for one neighbor, so a new one replaces the old one. */
function toPort(protocol: string, row: Row, neighbors: readonly RoutingNeighbor[]): RoutingPort {
  const expects = () => row.type !== 'Point-to-point' || neighbors.length === 0
  return { protocol, interface: String(row.interface), neighbors, expects }
}

/** Lists the states of an OSPF interface's neighbors. Vendors spell the stable ones in several ways. */
export const listNeighborStates = ({ neighborStates }: Row): string[] =>
  toListItems(neighborStates).map((state) =>
    /^full$/i.test(state) ? 'Full' : /^(2|two)[- ]?ways?$/i.test(state) ? '2-Way' : state,
  )

export const getOspfProtocol = ({ daemon }: Row): string =>
  String(daemon).endsWith('ospf6d') ? 'OSPFv3' : 'OSPF'

export const ospfAdjacencies: AdjacencySource = {
  table: ospfTable,
  protocols: ['OSPF', 'OSPFv3'],
  listPorts: (snapshot, hostname) =>
    readRows(snapshot, ospfTable, hostname)
      .filter(isActive)
      .map((row) => {
        const states = listNeighborStates(row)
        const addresses = toListItems(row.neighborAddresses)
        // An election moves a neighbor between these two states.
        const neighbors = toListItems(row.neighbors).flatMap((id, i) =>
          states[i] === 'Full' || states[i] === '2-Way' ? { id, address: addresses[i] ?? '' } : [],
        )
        return toPort(getOspfProtocol(row), row, neighbors)
      }),
}

export const isisAdjacencies: AdjacencySource = {
  table: isisTable,
  protocols: ['IS-IS/L1', 'IS-IS/L2', 'OpenFabric'],
  listPorts: (snapshot, hostname) =>
    readRows(snapshot, isisTable, hostname)
      .filter(isActive)
      .flatMap((row) =>
        ['L1', 'L2']
          .filter((level) => String(row.level).includes(level))
          .map((level) => {
            const up = listIsisAdjacencies(row).filter((entry) => entry.isUp && entry.level.includes(level))
            const neighbors = up.map(({ id }) => ({ id, address: id }))
            return toPort(isOpenFabric(row) ? 'OpenFabric' : `IS-IS/${level}`, row, neighbors)
          }),
      ),
}

export const ripAdjacencies: AdjacencySource = {
  table: ripTable,
  protocols: ['RIP', 'RIPng'],
  listPorts: (snapshot, hostname) =>
    readRows(snapshot, ripTable, hostname).flatMap((row) => {
      const interfaces = toListItems(row.interfaces)
      const heard = toListItems(row.neighbors)
      const isOnlyPort =
        [...interfaces, ...toListItems(row.passiveInterfaces)].filter((name) => name !== 'lo').length === 1
      return interfaces.map((name) => {
        const isBehind = (address: string) =>
          isLinkLocal(address)
            ? name !== 'lo' && (isOnlyPort || isCabledTo(snapshot, hostname, name, address))
            : isOnSubnet(snapshot, hostname, name, address)
        return {
          protocol: String(row.protocol),
          interface: name,
          neighbors: heard.filter(isBehind).map((address) => ({ id: address, address })),
          // A link-local neighbor is still reachable if only LLDP has lost it.
          expects: (id: string) => !heard.includes(id) && (isLinkLocal(id) || isBehind(id)),
        }
      })
    }),
}

/**
 * The sessions that a listen range accepts, because they leave no row when they end. A configured session
 * keeps its row, and so needs no memory.
 */
export const dynamicBgpAdjacencies: AdjacencySource = {
  table: bgpTable,
  protocols: ['BGP'],
  listPorts(snapshot, hostname) {
    const ranges = readRows(snapshot, bgpRangesTable, hostname)
    if (ranges.length === 0) return []
    const sessions = readRows(snapshot, bgpTable, hostname)
    const byInterface = Map.groupBy(readRows(snapshot, addressTable, hostname), (row) =>
      String(row.interface),
    )
    return [...byInterface].map(([name, addresses]) => {
      const { vrf } = addresses[0]!
      const isAccepted = (peerName: string) => {
        // BIRD appends the interface to a link-local address.
        const peer = peerName.endsWith(`%${name}`) ? peerName.split('%')[0]! : peerName
        return (
          addresses.some(({ address }) => covers(address, peer)) &&
          ranges.some((range) => range.vrf === vrf && covers(range.prefix, peer))
        )
      }
      const own = sessions.filter((session) => session.vrf === vrf)
      const peers = own.flatMap(({ state, peerName }) => (state === 'established' ? String(peerName) : []))
      return {
        protocol: 'BGP',
        interface: name,
        neighbors: peers.filter(isAccepted).map((address) => ({ id: address, address })),
        expects: (id: string) => isAccepted(id) && !own.some(({ peerName }) => peerName === id),
      }
    })
  },
}

function covers(prefixText: unknown, address: string): boolean {
  const prefix = parsePrefix(String(prefixText))
  const host = parsePrefix(address)
  return prefix !== undefined && host !== undefined && containsSubnet(prefix, host)
}

function isOnSubnet(snapshot: NetworkState, hostname: string, port: string, address: string): boolean {
  return snapshot
    .findRows(addressTable, hostname, 'interface', port)
    .some(({ row }) => covers(row.address, address))
}

/** True if LLDP shows a port with this address at the other end. */
function isCabledTo(snapshot: NetworkState, hostname: string, port: string, address: string): boolean {
  return snapshot.findRows(lldpTable, hostname, 'interface', port).some(({ row }) => {
    const peer = snapshot.resolvePeerPort(row, hostname)
    const rows = peer ? snapshot.findRows(addressTable, peer.hostname, 'interface', peer.interface) : []
    return rows.some((stored) => toBareAddress(stored.row) === address)
  })
}

export const toBareAddress = ({ address }: Row): string => String(address).split('/')[0]!
