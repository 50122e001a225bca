/** Faults of one VTEP that cut it off. `check evpn` reports them, and `check vxlan` assigns blame by them. */

import type { NetworkState } from '../network/state/network-state.ts'
import { createRowIndex } from '../network/state/row-index.ts'
import { formatRowKey, type Row, toListItems } from '../tables/core/table.ts'
import { addressTable } from '../tables/l3/address.ts'
import { bgpDetailsTable, bgpTable } from '../tables/routing/bgp.ts'
import { evpnTable } from '../tables/routing/evpn.ts'
import { findRouteTargetFaults } from './evpn-route-targets.ts'

/** FRR calls the family `l2VpnEvpn`, and vendors `evpn` or `l2vpn-evpn`. */
export const hasEvpnFamily = (families: Row[string] | undefined): boolean =>
  toListItems(families).some((family) => /evpn$/i.test(family))
export const NO_EVPN_SESSION = 'no BGP session with EVPN is established'
export const NOT_ADVERTISED = 'not advertised: advertise-all-vni is off'

/** True if the host has an established session on which neither end is known to omit the EVPN family. */
export function hasEvpnSession(snapshot: NetworkState, hostname: string): boolean {
  const lacksEvpn = (families: Row[string] | undefined) => Array.isArray(families) && !hasEvpnFamily(families)
  const details = snapshot.rows(bgpDetailsTable, hostname) ?? []
  const nonEvpn = details.filter(({ row }) => lacksEvpn(row.sentFamilies) || lacksEvpn(row.receivedFamilies))
  const nonEvpnKeys = new Set(nonEvpn.map(({ row }) => formatRowKey(bgpTable, row)))
  const established = snapshot.findRows(bgpTable, hostname, 'state', 'established')
  return established.some(({ row }) => !nonEvpnKeys.has(formatRowKey(bgpTable, row)))
}

const findByEvpnFamily = createRowIndex((row) => hasEvpnFamily(row.sentFamilies))

/** True if the host offers the EVPN family to any BGP peer. */
export const speaksEvpn = (snapshot: NetworkState, hostname: string) =>
  findByEvpnFamily(snapshot.rows(bgpDetailsTable, hostname), true).length > 0

/**
 * Without `advertise-all-vni`, zebra reports no VNIs, so only the kernel's devices reveal the fault. A device
 * with a replication list has another control plane.
 * @returns a rule for the rows of the `vxlan` table
 */
export function requireKnownToFrr(snapshot: NetworkState) {
  let evpnVnis: ReadonlySet<unknown> | undefined
  return (row: Row, hostname: string): string | undefined => {
    if (snapshot.isPolled(hostname)) return
    if (row.protocol !== 'EVPN' || snapshot.findRows(evpnTable, hostname, 'inKernel', true).length > 0) return
    if (!snapshot.rows(evpnTable, hostname) || toListItems(row.replicationList).length > 0) return
    if (snapshot.findRows(evpnTable, hostname, 'vni', row.vni).length > 0) return
    evpnVnis ??= new Set(snapshot.allRows(evpnTable).map((other) => other.row.vni))
    const runsBgp = Boolean(snapshot.rows(bgpTable, hostname)?.length)
    if (!speaksEvpn(snapshot, hostname) && !(runsBgp && evpnVnis.has(row.vni))) return
    return 'not advertised: FRR reports no VNIs, so advertise-all-vni is off or zebra is down'
  }
}

const findByAddress = createRowIndex(({ address }) => String(address).split('/')[0])

export const VTEP_ADDRESS_TEST = 'VTEP Address'

/** The kernel keeps a VXLAN device up when its local address is removed, but cannot send from it. */
export function findMissingVtepAddress(row: Row, snapshot: NetworkState, hostname: string) {
  const addresses = snapshot.rows(addressTable, hostname)
  // FRR in a pathspace has its own network namespace, whose addresses the agent does not see.
  if (typeof row.vtepIp !== 'string' || String(row.daemon).includes('/') || !addresses?.length)
    return undefined
  // bgpd falls back to its router ID for a VNI that is not in the kernel.
  if (row.inKernel === false || findByAddress(addresses, row.vtepIp).length > 0) return undefined
  return `VTEP address ${row.vtepIp} is not assigned to any interface`
}

/** Returns a lookup of the fault, if any, that keeps the VNI of a `vxlan` row from the other VTEPs. */
export function createVtepFaultLookup(snapshot: NetworkState) {
  const findUnknownToFrr = requireKnownToFrr(snapshot)
  const hasSession = new Map<string, boolean>()
  let routeTargetFaults: ReadonlyMap<Row, string> | undefined
  return (row: Row, hostname: string): string | undefined => {
    if (snapshot.findLink(hostname, row.interface)?.state === 'down') return `${row.interface} is down`
    const vni = snapshot.findRows(evpnTable, hostname, 'vni', row.vni)[0]?.row
    if (!vni) return findUnknownToFrr(row, hostname)
    if (vni.advertiseAll === false) return NOT_ADVERTISED
    if (!hasSession.has(hostname))
      hasSession.set(
        hostname,
        !snapshot.rows(bgpTable, hostname)?.length || hasEvpnSession(snapshot, hostname),
      )
    if (!hasSession.get(hostname)) return NO_EVPN_SESSION
    routeTargetFaults ??= findRouteTargetFaults(snapshot)
    return findMissingVtepAddress(vni, snapshot, hostname) ?? routeTargetFaults.get(vni)
  }
}
