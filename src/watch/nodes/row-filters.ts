import type { KernelLink } from '../../agent/sources/netlink-requests.ts'
import { type Row, toListItems } from '../../tables/core/table.ts'
import type { Cable } from './cabling.ts'

/** Removes rows of a table. All routes of one prefix are passed together. */
export type RowFilter = (tableName: string, rows: Row[]) => Row[]

/** The fields in which the tables name an interface or a VRF. */
const INTERFACE_FIELDS = ['interface', 'egressPort', 'bridge', 'vrf']

/** Hides the management interface, and its VRF unless another interface is in that too. */
export function createManagementFilter(links: readonly KernelLink[], managementInterface: string): RowFilter {
  const hidden = new Set<unknown>([managementInterface])
  const masterIndex = links.find(({ name }) => name === managementInterface)?.masterIndex
  const vrf = links.find(({ index, kind }) => index === masterIndex && kind === 'vrf')
  if (vrf && links.filter((link) => link.masterIndex === masterIndex).length === 1) hidden.add(vrf.name)
  return (tableName, rows) => {
    const shown = rows.filter((row) => !INTERFACE_FIELDS.some((field) => hidden.has(row[field])))
    if (tableName === 'route') return shown.flatMap((row) => removeHops(row, shown, managementInterface))
    if (tableName !== 'link') return shown
    return shown.map((row) => ({
      ...row,
      members: toListItems(row.members).filter((one) => !hidden.has(one)),
    }))
  }
}

/**
 * A route that has only management hops disappears, unless it keeps traffic from another route. The kernel
 * still uses it, so that traffic is lost to the lab.
 */
function removeHops(route: Row, routes: readonly Row[], managementInterface: string): Row[] {
  const hops = toListItems(route.nexthops)
  const nexthops = hops.filter((hop) => getHopInterface(String(hop)) !== managementInterface)
  if (nexthops.length === hops.length) return [route]
  if (nexthops.length > 0) return [{ ...route, nexthops }]
  const isOverridden = ({ vrf, prefix, metric }: Row) =>
    vrf === route.vrf && prefix === route.prefix && Number(metric) > Number(route.metric)
  const isDefault = String(route.prefix).endsWith('/0')
  if (route.origin === true || (isDefault && !routes.some(isOverridden))) return []
  return [{ ...route, type: 'unreachable', nexthops }]
}

/** A hop is `10.9.2.2: swp2` or `swp2`, followed by any attributes in parentheses. */
const getHopInterface = (hop: string) => hop.split(' (')[0]!.split(': ').at(-1)

/** Keeps what describes one bridge of this machine as a switch, and the firewall that its frames pass. */
export function createBridgeFilter(
  links: readonly KernelLink[],
  bridge: string,
  cables: readonly Cable[],
): RowFilter {
  const index = links.find(({ name }) => name === bridge)?.index
  const ports = links.filter(({ masterIndex }) => index !== undefined && masterIndex === index)
  const shown = new Set<unknown>([bridge, ...ports.map(({ name }) => name)])
  const toPort = (row: Row): Row => {
    const cable = cables.find((one) => one.interface === row.interface)
    if (!cable) return row
    // Labs leave the bridge's end at 9,500 bytes. That is no mismatch, since the smaller end decides.
    return { ...row, type: 'eth', mtu: Math.min(Number(row.mtu), cable.peerMtu ?? Infinity) }
  }
  return (tableName, rows) => {
    if (tableName === 'ruleset' || tableName === 'kube-service') return rows
    // The ruleset lacks the chains of legacy ebtables.
    const own = rows.filter((row) => shown.has(row.interface ?? row.bridge) || row.kind === 'ebtables')
    return tableName === 'link' ? own.map((row) => ({ ...toPort(row), vrf: 'default' })) : own
  }
}
