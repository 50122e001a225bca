import type { Arguments, Show, Table } from './core/table.ts'
import { containerd } from './host/containerd.ts'
import { docker } from './host/docker.ts'
import { inventory } from './host/inventory.ts'
import { ntp } from './host/ntp.ts'
import { sensors } from './host/sensors.ts'
import { services } from './host/services.ts'
import { clag } from './l2/clag.ts'
import { mac } from './l2/mac.ts'
import { stp } from './l2/stp.ts'
import { vlan } from './l2/vlan.ts'
import { vxlan } from './l2/vxlan.ts'
import { address } from './l3/address.ts'
import { neighbor } from './l3/neighbor.ts'
import { route } from './l3/route.ts'
import { rule } from './l3/rule.ts'
import { link } from './link/link.ts'
import { lldp } from './link/lldp.ts'
import { port } from './link/port.ts'
import { bfd } from './routing/bfd.ts'
import { bgp, bgpPrefixes } from './routing/bgp.ts'
import { bgpDetails } from './routing/bgp-details.ts'
import { evpn } from './routing/evpn.ts'
import { ospf } from './routing/ospf.ts'

/** Every table there is: the agent collects them, the store keeps them, the command shows them. */
export const tables: readonly Table[] = [
  link,
  port,
  address,
  route,
  rule,
  neighbor,
  mac,
  stp,
  clag,
  vlan,
  vxlan,
  lldp,
  bgp,
  bgpPrefixes,
  bgpDetails,
  ospf,
  bfd,
  evpn,
  services,
  sensors,
  ntp,
  ...docker,
  containerd,
  ...inventory,
]

const byName = new Map(tables.map((table) => [table.name, table]))
/** The first table whose rows each of these completes. */
const completing = new Map(
  tables
    .flatMap(({ name, shows }) =>
      shows.flatMap(({ completedBy = [] }) => completedBy.map((one) => [one.name, name] as const)),
    )
    .reverse(),
)

/**
 * The name by which operators know a table: its title, if it has one; one that only completes another table's
 * rows goes by that one's.
 */
export function shownAs(name: string): string {
  return completing.get(name) ?? tableNamed(name)?.title ?? name
}

/**
 * The tables that are shown by themselves. Those that only complete others, as received prefixes do, change
 * all the time.
 */
export const shownTables: readonly Table[] = tables.filter(({ shows }) => shows.length > 0)

/** What operators call them. */
export const shownNames: readonly string[] = [...new Set(shownTables.map(({ name, title = name }) => title))]

/** The table of this name, or undefined if there is none. */
export function tableNamed(name: string): Table | undefined {
  return byName.get(name)
}

/**
 * The table whose rows answer the question of this name, and the show that says how; undefined: no table's
 * rows do.
 */
export function tableOf(question: string): { readonly table: Table; readonly show: Show } | undefined {
  for (const table of tables) {
    const show = table.shows.find(({ name }) => name === question)
    if (show) return { table, show }
  }
  return undefined
}

/** The tables that a question names by one of `shownNames`; all, where it names none. */
export function tablesAsked(args: Arguments): readonly Table[] {
  const named = shownNames.find((name) => args[name] === true)
  return shownTables.filter(({ name }) => named === undefined || shownAs(name) === named)
}
