import { formatShortList } from '../../base/text/format/short-list.ts'
import { toListItems } from '../../tables/core/table.ts'
import { linkTable } from '../../tables/link/link.ts'
import { linkDetailsTable } from '../../tables/link/link-details.ts'
import type { NetworkState } from '../state/network-state.ts'
import { IMPLICIT_BRIDGE } from '../state/polled-links.ts'
import type { TraceHop } from './path.ts'
import { type PathWarning, pathWarnings } from './path-outcomes.ts'

/** Warns of the access lists that a packet meets on a polled device. None of them is evaluated. */
export function findAccessListWarning(snapshot: NetworkState, hop: TraceHop): PathWarning | undefined {
  const { hostname } = hop
  const details = snapshot.rows(linkDetailsTable, hostname)
  if (!details) return pathWarnings.create('acl-unknown', { hostname })
  const listOn = (names: ReadonlySet<unknown>, field: 'aclIn' | 'aclOut') =>
    details.flatMap(({ row }) =>
      row[field] && names.has(row.interface) ? `access list ${row[field]} on ${row.interface}` : [],
    )
  const inbound = listCrossed(snapshot, hostname, hop.inPort, hop.inVlan, hop.inRouterIf, hop.inTunnel)
  const outbound = listCrossed(snapshot, hostname, hop.outPort, hop.outVlan, hop.outRouterIf, hop.outTunnel)
  // A filter on a loopback guards the device itself.
  const isOwnTraffic = hop.outPort === null && hop.outTunnel === null
  const isSender = hop.inPort === null && hop.inTunnel === null && hop.inRouterIf === null
  for (const { row } of snapshot.findRows(linkTable, hostname, 'type', 'loopback')) {
    if (isOwnTraffic) inbound.add(row.interface)
    if (isSender) outbound.add(row.interface)
  }
  const filters = [...new Set([...listOn(inbound, 'aclIn'), ...listOn(outbound, 'aclOut')])]
  if (filters.length === 0) return undefined
  return pathWarnings.create('filter-present', { hostname, filters: formatShortList(filters) })
}

/** Lists the interfaces on one side of a hop. The routed interface of a tunnel's outer packet is implied. */
function listCrossed(
  snapshot: NetworkState,
  hostname: string,
  port: string | null,
  tag: number | null,
  routerInterface: string | null,
  vni: number | null,
): Set<unknown> {
  const link = snapshot.findLink(hostname, port)
  const bond = link?.master === IMPLICIT_BRIDGE ? undefined : snapshot.findLink(hostname, link?.master)
  const top = bond ?? link
  const names = new Set<unknown>([port, top?.interface, routerInterface])
  if (vni !== null)
    for (const { row } of snapshot.findRows(linkTable, hostname, 'type', 'vxlan')) names.add(row.interface)
  const addChildren = (parent: string, vlan: unknown) => {
    for (const { row } of snapshot.findRows(linkTable, hostname, 'parent', parent))
      if ([undefined, String(vlan)].includes(toListItems(row.vlans)[0])) names.add(row.interface)
  }
  if (top) addChildren(String(top.interface), tag)
  if (top?.master === IMPLICIT_BRIDGE && vni !== null) addChildren(IMPLICIT_BRIDGE, tag ?? top.pvid)
  return names
}
