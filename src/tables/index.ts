import type { QueryArguments, Table, TableQuerySpec } from './core/table.ts'
import { containerdTable } from './host/containerd.ts'
import { dockerTables } from './host/docker.ts'
import { inventoryTables } from './host/inventory.ts'
import { ntpTable } from './host/ntp.ts'
import { sensorsTable } from './host/sensors.ts'
import { servicesTable } from './host/services.ts'
import { clagTable } from './l2/clag.ts'
import { macTable } from './l2/mac.ts'
import { stpTable } from './l2/stp.ts'
import { vlanTable } from './l2/vlan.ts'
import { vxlanTable } from './l2/vxlan.ts'
import { addressTable } from './l3/address.ts'
import { neighborTable } from './l3/neighbor.ts'
import { routeTable } from './l3/route.ts'
import { ruleTable } from './l3/rule.ts'
import { linkTable } from './link/link.ts'
import { lldpTable } from './link/lldp.ts'
import { portTable } from './link/port.ts'
import { bfdTable } from './routing/bfd.ts'
import { bgpPrefixesTable, bgpTable } from './routing/bgp.ts'
import { bgpDetailsTable } from './routing/bgp-details.ts'
import { evpnTable } from './routing/evpn.ts'
import { ospfTable } from './routing/ospf.ts'

/** Every table there is: the agent collects them, the store keeps them, the command shows them. */
export const tables: readonly Table[] = [
  linkTable,
  portTable,
  addressTable,
  routeTable,
  ruleTable,
  neighborTable,
  macTable,
  stpTable,
  clagTable,
  vlanTable,
  vxlanTable,
  lldpTable,
  bgpTable,
  bgpPrefixesTable,
  bgpDetailsTable,
  ospfTable,
  bfdTable,
  evpnTable,
  servicesTable,
  sensorsTable,
  ntpTable,
  ...dockerTables,
  containerdTable,
  ...inventoryTables,
]

const byName = new Map(tables.map((table) => [table.name, table]))
/** The first table whose rows each of these completes. */
const parentByJoinedTable = new Map(
  tables
    .flatMap(({ name, shows }) =>
      shows.flatMap(({ joins = [] }) => joins.map((joined) => [joined.name, name] as const)),
    )
    .reverse(),
)

/**
 * The name by which operators know a table: its title, if it has one; one that only completes another table's
 * rows goes by that one's.
 */
export function getTableTitle(name: string): string {
  return parentByJoinedTable.get(name) ?? findTable(name)?.title ?? name
}

/**
 * The tables that are shown by themselves. Those that only complete others, as received prefixes do, change
 * all the time.
 */
export const visibleTables: readonly Table[] = tables.filter(({ shows }) => shows.length > 0)

/** What operators call them. */
export const visibleTableTitles: readonly string[] = [
  ...new Set(visibleTables.map(({ name, title = name }) => title)),
]

/** The table of this name, or undefined if there is none. */
export function findTable(name: string): Table | undefined {
  return byName.get(name)
}

/**
 * The table whose rows answer the question of this name, and the show that says how; undefined: no table's
 * rows do.
 */
export function findTableQuery(
  queryName: string,
): { readonly table: Table; readonly show: TableQuerySpec } | undefined {
  for (const table of tables) {
    const show = table.shows.find(({ name }) => name === queryName)
    if (show) return { table, show }
  }
  return undefined
}

/** The tables that a question names by one of `shownNames`; all, where it names none. */
export function selectTables(args: QueryArguments): readonly Table[] {
  const title = visibleTableTitles.find((name) => args[name] === true)
  return visibleTables.filter(({ name }) => title === undefined || getTableTitle(name) === title)
}
