import { defineScriptSource, type ExecSource } from '../../../tables/core/source-definitions.ts'
import { getNumber } from '../core/json-getters.ts'
import type { LinuxLink } from '../link/interface-source.ts'

/** Later directories override earlier ones. */
export const IPROUTE_CONFIG_DIRS = ['usr/lib/iproute2', 'usr/share/iproute2', 'etc/iproute2']
/** The table names that are compiled into `ip`. */
export const BUILTIN_ROUTE_TABLES = { default: 253, main: 254, local: 255 }

/** Prints the files from which `ip` names tables. `ip -N` would print IDs, but needs iproute2 5.3. */
export const defineTableNameSource = (name: string, triggers: readonly string[]): ExecSource =>
  defineScriptSource(
    name,
    `for folder in ${IPROUTE_CONFIG_DIRS.map((path) => `/${path}`).join(' ')}; do
  set -- "$@" $folder/rt_tables $folder/rt_tables.d/*.conf
done
grep -ash . "$@"
[ $? -le 2 ]`,
    { triggers, isEventDriven: true },
  )

/** Parses a file such as `rt_tables` or `rt_protos`. */
export function parseIprouteNames(text: string): [id: number, name: string][] {
  return [...text.matchAll(/^[ \t]*(\d+|0x[\da-f]+)[ \t]+(\S+)/gim)].map(([, id, name]) => [
    Number(id),
    name!,
  ])
}

export interface RouteTable {
  /** `default` for the main and local tables. Undefined for a policy routing table. */
  readonly vrf: string | undefined
  /** The name or ID that `ip` printed, unless that is not the name of the table's VRF, or that of another. */
  readonly name: string
}

/**
 * Creates a lookup of the tables that `ip` prints. The table ID decides on the VRF.
 * @param tableNames the output of the source from `defineTableNameSource`
 */
export function createRouteTableLookup(
  interfaces: readonly LinuxLink[],
  tableNames = '',
): (printed: string) => RouteTable {
  const vrfs = interfaces.filter(({ kind }) => kind === 'vrf')
  const builtin = Object.entries(BUILTIN_ROUTE_TABLES).map(([name, id]) => [id, name] as const)
  const entries = Map.groupBy([...builtin, ...parseIprouteNames(tableNames)], ([, name]) => name)
  const resolve = (printed: string): RouteTable => {
    const isId = /^\d+$/.test(printed)
    const ids = entries.get(printed)?.map(([id]) => id) ?? (isId ? [Number(printed)] : [])
    if (ids.includes(BUILTIN_ROUTE_TABLES.main)) return { vrf: 'default', name: 'main' }
    if (ids.includes(BUILTIN_ROUTE_TABLES.local)) return { vrf: 'default', name: 'local' }
    const namesake = vrfs.find(({ name }) => name === printed)
    const owners = vrfs.filter(({ data }) => ids.includes(getNumber(data, 'table') ?? -1))
    // A name may have several IDs, or none while ifupdown2 rewrites its file. The VRF's name then decides.
    const owner = namesake && (ids.length === 0 || owners.includes(namesake)) ? namesake : owners[0]
    if (owner) return { vrf: owner.name, name: isId ? printed : owner.name }
    return { vrf: undefined, name: namesake ? String(ids.at(-1)) : printed }
  }
  const tables = new Map<string, RouteTable>()
  return (printed) => tables.get(printed) ?? tables.set(printed, resolve(printed)).get(printed)!
}
