import { address } from './address.ts'
import { bfd } from './bfd.ts'
import { bgp, bgpPrefixes } from './bgp.ts'
import { bgpDetails } from './bgp-details.ts'
import { clag } from './clag.ts'
import { containerd } from './containerd.ts'
import { docker } from './docker.ts'
import { evpn } from './evpn.ts'
import { inventory } from './inventory.ts'
import { link } from './link.ts'
import { lldp } from './lldp.ts'
import { mac } from './mac.ts'
import { neighbor } from './neighbor.ts'
import { ntp } from './ntp.ts'
import { ospf } from './ospf.ts'
import { port } from './port.ts'
import { route } from './route.ts'
import { rule } from './rule.ts'
import { sensors } from './sensors.ts'
import { services } from './services.ts'
import { stp } from './stp.ts'
import type { Arguments, Show, Table } from './table.ts'
import { vlan } from './vlan.ts'
import { vxlan } from './vxlan.ts'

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
