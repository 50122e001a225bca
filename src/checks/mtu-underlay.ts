import type { NetworkState } from '../network/state/network-state.ts'
import { IMPLICIT_BRIDGE } from '../network/state/polled-links.ts'
import { findUntaggedUnit } from '../network/state/polled-nodes.ts'
import { trackByHost } from '../network/state/result-cache.ts'
import type { Row } from '../tables/core/table.ts'
import { toListItems } from '../tables/core/table.ts'
import { forwardingTable } from '../tables/l3/forwarding.ts'
import { isBondType, linkTable } from '../tables/link/link.ts'
import { lldpTable } from '../tables/link/lldp.ts'
import { bgpDetailsTable } from '../tables/routing/bgp.ts'
import { ospfTable } from '../tables/routing/ospf.ts'
import { findSessionInterface } from './bgp.ts'
import { toInterfaceSubject } from './engine/link-pairs.ts'
import { evaluateRows } from './engine/row-tests.ts'
import type { CheckTest } from './engine/types.ts'
import { hasEvpnFamily, speaksEvpn } from './evpn-vtep-faults.ts'

/** The inner Ethernet header, and the VXLAN, UDP and outer IP headers. */
const OVERHEAD_BYTES = { ipv4: 50, ipv6: 70 }
/** Assumed for a host whose MTU is unknown. Switches often have jumbo frames on every port by default. */
const DEFAULT_HOST_MTU = 1500
const VLAN_COUNT = 4096

/** Read besides the links, their LLDP neighbors and their addresses. */
export const UNDERLAY_TABLES = [bgpDetailsTable, ospfTable, forwardingTable]

/** The largest packet that enters a tunnel, and the underlay MTU that it needs. */
interface TunnelLoad {
  readonly overlayMtu: number
  readonly underlayMtu: number
}

interface JumboPort {
  readonly port: Row
  readonly mtu: number
}

/** Checks that the links of the underlay have room for the VXLAN headers on a full-size packet. */
export const underlayMtuTest: CheckTest = {
  name: 'VXLAN Underlay',
  needs: [linkTable],
  createEvaluator(snapshot) {
    const getLoad = trackLargestLoad(snapshot)
    const getPorts = trackUnderlayPorts(snapshot)
    const loads = new Map(snapshot.hostnames.map((hostname) => [hostname, getLoad(hostname)]))
    // A transit node may serve only some of the VTEPs, so it must satisfy the least demanding one.
    const [transitLoad] = [...loads]
      .flatMap(([hostname, load]) => (load && speaksEvpn(snapshot, hostname) ? load : []))
      .sort((a, b) => a.underlayMtu - b.underlayMtu)
    return (hostname) => {
      const load = loads.get(hostname) ?? (speaksEvpn(snapshot, hostname) ? transitLoad : undefined)
      if (!load) return { checked: 0, findings: [] }
      return evaluateRows(getPorts(hostname), toInterfaceSubject, ({ row: { mtu } }) =>
        typeof mtu === 'number' && mtu < load.underlayMtu
          ? `MTU ${mtu} is too small for VXLAN: packets of ${load.overlayMtu} bytes need ${load.underlayMtu}`
          : undefined,
      )
    }
  },
}

const trackLargestLoad = trackByHost(findLargestLoad)
const trackUnderlayPorts = trackByHost((snapshot, hostname) =>
  [...listUnderlayPorts(snapshot, hostname)].flatMap((name) =>
    snapshot.findRows(linkTable, hostname, 'interface', name),
  ),
)

function findLargestLoad(snapshot: NetworkState, hostname: string): TunnelLoad | undefined {
  const tunnels = snapshot.findRows(linkTable, hostname, 'type', 'vxlan')
  if (tunnels.length === 0) return undefined
  const jumboPorts = Map.groupBy(listJumboPorts(snapshot, hostname), ({ port }) => port.master)
  let largest: TunnelLoad | undefined
  for (const [bridge, bridged] of Map.groupBy(tunnels, ({ row }) => row.master)) {
    const getHostMtu = indexHostMtus(jumboPorts.get(bridge) ?? [])
    for (const { row } of bridged) {
      // A vendor's VTEP has no MTU of its own.
      const tunnelMtu = row.mtu ?? (row.master === IMPLICIT_BRIDGE ? Infinity : null)
      if (typeof tunnelMtu !== 'number' || row.adminState === 'down') continue
      const overlayMtu = Math.min(tunnelMtu, getHostMtu(row.pvid) || DEFAULT_HOST_MTU)
      const underlayMtu = overlayMtu + OVERHEAD_BYTES[String(row.vtep).includes(':') ? 'ipv6' : 'ipv4']
      if (underlayMtu > (largest?.underlayMtu ?? 0)) largest = { overlayMtu, underlayMtu }
    }
  }
  return largest
}

/** Returns a lookup of the largest MTU behind the ports of one bridge, in a VLAN or else in any. */
function indexHostMtus(ports: readonly JumboPort[]): (vlan: unknown) => number | undefined {
  const sorted = ports.toSorted((a, b) => a.mtu - b.mtu)
  const byVlan = new Uint32Array(ports.length > 0 ? VLAN_COUNT : 0)
  for (const { port, mtu } of sorted)
    for (const range of toListItems(port.vlans)) {
      const [first = 0, last = first] = range.split('-').map(Number)
      byVlan.fill(mtu, first, last + 1)
    }
  return (vlan) => (typeof vlan === 'number' ? byVlan[vlan] : sorted.at(-1)?.mtu)
}

/** Returns the bond that a port belongs to, or else the port. */
function findLogicalPort(snapshot: NetworkState, hostname: string, name: string): Row | undefined {
  const port = snapshot.findLink(hostname, name)
  const master = snapshot.findLink(hostname, port?.master)
  return master && isBondType(master.type) ? master : port
}

/** Lists the bridge ports behind which a host is known to send jumbo frames. */
function listJumboPorts(snapshot: NetworkState, hostname: string): JumboPort[] {
  const isBridged = (host: string, port: Row) => snapshot.findLink(host, port.master)?.type === 'bridge'
  const mtus = new Map<Row, number>()
  for (const { row } of snapshot.rows(lldpTable, hostname) ?? []) {
    const port = findLogicalPort(snapshot, hostname, String(row.interface))
    const peer = port && isBridged(hostname, port) && snapshot.resolvePeerPort(row, hostname)
    const peerPort = peer && findLogicalPort(snapshot, peer.hostname, peer.interface)
    // The MTU of another bridge's port says nothing about the hosts behind it.
    if (!peer || !peerPort || isBridged(peer.hostname, peerPort)) continue
    const mtu = Math.min(Number(port.mtu), Number(peerPort.mtu))
    if (mtu > (mtus.get(port) ?? DEFAULT_HOST_MTU)) mtus.set(port, mtu)
  }
  return [...mtus].map(([port, mtu]) => ({ port, mtu }))
}

/** A VXLAN device alone proves nothing: a Kubernetes node that peers with a leaf has its own overlay. */
function shareOverlay(snapshot: NetworkState, hostname: string, peer: string): boolean {
  if (speaksEvpn(snapshot, hostname) && speaksEvpn(snapshot, peer)) return true
  return snapshot
    .findRows(linkTable, hostname, 'type', 'vxlan')
    .some(({ row: { vni } }) => vni && snapshot.findRows(linkTable, peer, 'vni', vni).length > 0)
}

/**
 * Lists the interfaces that carry tunnels: those that a VXLAN device is bound to, and those with a routing
 * adjacency to another node of the overlay. The routing tables would show that exactly, but are too large to
 * read.
 */
function listUnderlayPorts(snapshot: NetworkState, hostname: string) {
  const facingOverlay = new Set<unknown>()
  const neighbors = snapshot.rows(lldpTable, hostname) ?? []
  for (const [peer, rows] of Map.groupBy(neighbors, ({ row }) => snapshot.peers.resolveHost(row)))
    if (peer !== undefined && shareOverlay(snapshot, hostname, peer))
      for (const { row } of rows)
        facingOverlay.add(findLogicalPort(snapshot, hostname, String(row.interface))?.interface)
  const names = new Set<string>()
  const add = (link: Row | undefined, isKnownUnderlay: boolean) => {
    if (!link || link.type === 'loopback' || link.type === 'dummy') return
    const isUnit = findUntaggedUnit(snapshot, hostname, link.parent) === link.interface
    if (isKnownUnderlay || facingOverlay.has(isUnit ? link.parent : link.interface))
      names.add(String(link.interface))
  }
  for (const session of snapshot.findRows(bgpDetailsTable, hostname, 'vrf', 'default'))
    add(
      findSessionInterface(session, snapshot),
      hasEvpnFamily(session.row.receivedFamilies) && hasEvpnFamily(session.row.sentFamilies),
    )
  for (const { row } of snapshot.findRows(ospfTable, hostname, 'vrf', 'default'))
    if (toListItems(row.neighbors).length > 0) add(snapshot.findLink(hostname, row.interface), false)
  for (const { row } of snapshot.rows(forwardingTable, hostname) ?? [])
    if (typeof row.underlay === 'string') add(snapshot.findLink(hostname, row.underlay), true)
  return names
}
