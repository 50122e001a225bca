import type { IndexedTable, QueryArguments, Table, TableQuerySpec } from './core/table.ts'
import { configOrderTable, configTable } from './host/config.ts'
import { containerdTable } from './host/containerd.ts'
import { dockerTables } from './host/docker.ts'
import { inventoryTables } from './host/inventory.ts'
import { ntpTable } from './host/ntp.ts'
import { sensorsTable } from './host/sensors.ts'
import { servicesTable } from './host/services.ts'
import { socketTable } from './host/socket.ts'
import { clagTable } from './l2/clag.ts'
import { macTable } from './l2/mac.ts'
import { stpTable } from './l2/stp.ts'
import { vlanTable } from './l2/vlan.ts'
import { vxlanTable } from './l2/vxlan.ts'
import { addressTable } from './l3/address.ts'
import { forwardingTable } from './l3/forwarding.ts'
import { ipRuleTable } from './l3/ip-rule.ts'
import { kubeServiceTable } from './l3/kube-service.ts'
import { connectionLimitTable, kernelLimitTable } from './l3/limit.ts'
import { neighborStateTable, neighborTable } from './l3/neighbor.ts'
import { packetFilterTable } from './l3/packet-filter.ts'
import { flowProbeTable, probeTable } from './l3/probe.ts'
import { retransmissionTable } from './l3/retransmission.ts'
import { routeTable } from './l3/route.ts'
import { rulesetTable } from './l3/ruleset.ts'
import { tunnelTable } from './l3/tunnel.ts'
import { wireguardTable } from './l3/wireguard.ts'
import { cableBalanceTable } from './link/cable-balance.ts'
import { carrierTable } from './link/carrier.ts'
import { linkTable } from './link/link.ts'
import { linkDetailsTable } from './link/link-details.ts'
import { lldpTable } from './link/lldp.ts'
import { physicalPortTable } from './link/port.ts'
import { bfdTable } from './routing/bfd.ts'
import { bgpDetailsTable, bgpPrefixesTable, bgpRangesTable, bgpTable } from './routing/bgp.ts'
import { evpnTable } from './routing/evpn.ts'
import { isisTable } from './routing/isis.ts'
import { ospfTable } from './routing/ospf.ts'
import { ripTable } from './routing/rip.ts'
import { vrrpTable } from './routing/vrrp.ts'

/** All network tables. */
export const tables: readonly Table[] = [
  ...[linkTable, physicalPortTable, addressTable, routeTable, ipRuleTable, neighborTable, macTable, stpTable],
  ...[clagTable, vlanTable, vxlanTable, lldpTable, bgpTable, bgpPrefixesTable, bgpDetailsTable, ospfTable],
  ...[isisTable, ripTable, bgpRangesTable],
  ...[bfdTable, evpnTable, servicesTable, sensorsTable, ntpTable, ...dockerTables, containerdTable],
  ...inventoryTables,
  ...[tunnelTable, wireguardTable],
  vrrpTable,
  ...[forwardingTable, packetFilterTable, rulesetTable, kubeServiceTable],
  ...[probeTable, configTable, configOrderTable],
  ...[neighborStateTable, linkDetailsTable, cableBalanceTable],
  ...[socketTable, flowProbeTable, retransmissionTable],
  ...[carrierTable, kernelLimitTable, connectionLimitTable],
]

export const publicTables: readonly Table[] = tables.filter(({ isInternal }) => !isInternal)

const byName = new Map(tables.map((table) => [table.name, table]))
/** Maps each joined table to the first table that joins it. */
const parentByJoinedTable = new Map(
  tables
    .flatMap(({ name, shows }) =>
      shows.flatMap(({ joins = [] }) => joins.map((joined) => [joined.name, name] as const)),
    )
    .reverse(),
)

/** Returns the name that operators see for a table. A joined table uses the name of its parent. */
export function getTableTitle(name: string): string {
  return parentByJoinedTable.get(name) ?? findTable(name)?.title ?? name
}

/** The tables with their own queries, except those that follow traffic or pods rather than the network. */
export const queryableTables: readonly Table[] = tables.filter(
  (one) => one.shows.length > 0 && ![socketTable, retransmissionTable, kubeServiceTable].includes(one),
)

export const queryableTableTitles: readonly string[] = [
  ...new Set(queryableTables.map(({ name, title = name }) => title)),
]

export function findTable(name: string): Table | undefined {
  return byName.get(name)
}

/** Returns the query spec with this name and its table, or undefined if it is not a table query. */
export function findTableQuery(queryName: string): { table: Table; show: TableQuerySpec } | undefined {
  for (const table of tables) {
    const show = table.shows.find(({ name }) => name === queryName)
    if (show) return { table, show }
  }
  return undefined
}

/** Returns the tables whose title is a keyword in the arguments, or all visible tables if there is none. */
export function selectTables(args: QueryArguments): readonly Table[] {
  const title = queryableTableTitles.find((name) => args[name] === true)
  return queryableTables.filter(({ name }) => title === undefined || getTableTitle(name) === title)
}

export const indexedTables = tables.filter((table): table is IndexedTable => table.index !== undefined)
