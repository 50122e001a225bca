/** Sorts the rows of the `diff` query into sections, and folds those that are noise. */

import { subtractList } from '../../../src/base/text/parse/subtract-list.ts'
import { isAgingEntry, isDynamicRoute } from '../../../src/protocol/query/routine-changes.ts'
import { isDate } from '../../lib/table/value-text.ts'
import { formatAbsoluteTime, type TimeZoneChoice } from '../../lib/time-text.ts'

type Row = Readonly<Record<string, unknown>>

export interface Difference {
  readonly hostname: string
  readonly table: string
  readonly what: string
  readonly dbState: 'Add' | 'Del' | 'Update'
  readonly change: string
  readonly before: Row | null
  readonly after: Row | null
  /** Epoch seconds; null for a removed row. */
  readonly lastChanged: number | null
}

export type ChangeKind = 'added' | 'removed' | 'changed'
export type ChangeCounts = Readonly<Record<ChangeKind, number>>

export const CHANGE_KINDS = { Add: 'added', Del: 'removed', Update: 'changed' } as const
/** The sign conveys the kind of change without color. */
export const CHANGE_SIGNS = { added: '+', removed: '−', changed: '~' } as const

/** Tables in which one fault changes many rows. */
export const BULK_TABLES = ['route', 'neighbor', 'mac', 'probe']

const TABLE_TITLES: Readonly<Record<string, string>> = {
  link: 'Interfaces',
  port: 'Ports',
  address: 'Addresses',
  route: 'Routes',
  rule: 'Routing rules',
  neighbor: 'ARP and NDP',
  mac: 'MAC addresses',
  stp: 'Spanning tree',
  clag: 'MLAG',
  vlan: 'VLANs',
  vxlan: 'VXLAN',
  lldp: 'LLDP neighbors',
  bgp: 'BGP sessions',
  ospf: 'OSPF',
  isis: 'IS-IS',
  rip: 'RIP',
  bfd: 'BFD',
  evpn: 'EVPN',
  ntp: 'NTP',
  filter: 'Packet filters',
  probe: 'Probes',
  config: 'Configuration',
}

export const getSectionTitle = (table: string): string =>
  TABLE_TITLES[table] ?? table.replace(/^./, (letter) => letter.toUpperCase()).replaceAll('-', ' ')

/** By table: fields that change on a healthy network. */
const DRIFTING_FIELDS: Readonly<Record<string, readonly string[]>> = {
  probe: ['rttMs'],
  stp: ['topologyChanges'],
  ntp: ['currentServer', 'stratum'],
  sensors: ['message'],
}
/** Up to this many consequences of one kind are easier to read than to unfold. */
const MAX_UNFOLDED_CONSEQUENCES = 10

const FOLDS = {
  routes: { title: 'Dynamic routes', maxUnfolded: MAX_UNFOLDED_CONSEQUENCES },
  probes: { title: 'Probe results', maxUnfolded: MAX_UNFOLDED_CONSEQUENCES },
  aging: { title: 'ARP, NDP and MAC entries learned or aged out', maxUnfolded: 0 },
  drift: { title: 'Counters and measurements', maxUnfolded: 0 },
} as const

function findFold(difference: Difference): keyof typeof FOLDS | undefined {
  const { table, before, after } = difference
  if (isAgingEntry(table, before, after)) return 'aging'
  const fields = listFieldChanges(difference).map(({ field }) => field)
  if (fields.length > 0 && fields.every((field) => DRIFTING_FIELDS[table]?.includes(field))) return 'drift'
  if (table === 'route' && [before, after].every((row) => !row || isDynamicRoute(row))) return 'routes'
  return table === 'probe' ? 'probes' : undefined
}

export interface DifferenceGroup {
  readonly title: string
  readonly rows: readonly Difference[]
}

/**
 * Puts every difference in one section or fold. Configuration comes first, because it is the likeliest cause.
 * @param canFold false lists every row in the section of its table
 */
export function groupDifferences(differences: readonly Difference[], canFold: boolean) {
  const byFold = Map.groupBy(differences, (difference) => (canFold ? findFold(difference) : undefined))
  const folds: DifferenceGroup[] = Object.entries(FOLDS).flatMap(([name, { title, maxUnfolded }]) => {
    const rows = byFold.get(name as keyof typeof FOLDS) ?? []
    return rows.length > maxUnfolded ? [{ title, rows }] : []
  })
  const folded = new Set(folds.flatMap(({ rows }) => rows))
  const byTable = Map.groupBy(
    differences.filter((difference) => !folded.has(difference)),
    ({ table }) => table,
  )
  const sections: DifferenceGroup[] = [...byTable]
    .sort(([a], [b]) => Number(b === 'config') - Number(a === 'config'))
    .map(([table, rows]) => ({ title: getSectionTitle(table), rows }))
  return { sections, folds }
}

export function countChanges(rows: readonly Difference[]): ChangeCounts {
  const counts = { added: 0, removed: 0, changed: 0 }
  for (const { dbState } of rows) counts[CHANGE_KINDS[dbState]]++
  return counts
}

export interface FieldChange {
  readonly field: string
  /** The old value, or the items that left a list. Empty if there are none. */
  readonly removed: string
  readonly added: string
  readonly isList: boolean
}

/** The fields of services and BGP sessions that hold epoch seconds. */
const TIME_FIELDS = ['since', 'lastReset']

function formatValue(value: unknown): string {
  if (typeof value === 'boolean') return value ? 'yes' : 'no'
  return Array.isArray(value) ? value.join(', ') : String(value ?? '')
}

/** Lists the fields that differ in a changed row. An added or removed row has none. */
export function listFieldChanges(
  { before, after }: Pick<Difference, 'before' | 'after'>,
  zone: TimeZoneChoice = 'utc',
): FieldChange[] {
  if (!before || !after) return []
  return Object.keys({ ...before, ...after }).flatMap((field): FieldChange[] => {
    const oldValue = before[field]
    const newValue = after[field]
    const format = (value: unknown) =>
      TIME_FIELDS.includes(field) && typeof value === 'number' && isDate(value)
        ? formatAbsoluteTime(value * 1000, zone)
        : formatValue(value)
    const oldText = format(oldValue)
    const newText = format(newValue)
    if (oldText === newText) return []
    if (Array.isArray(oldValue) && Array.isArray(newValue)) {
      const removed = formatValue(subtractList(oldValue, newValue))
      const added = formatValue(subtractList(newValue, oldValue))
      // A list whose items only changed places is shown whole.
      if (removed + added !== '') return [{ field, removed, added, isList: true }]
    }
    return [{ field, removed: oldText, added: newText, isList: false }]
  })
}

const collator = new Intl.Collator('en', { numeric: true })

/** @param sort a field, prefixed with `-` for descending order; anything else keeps the order */
export function sortDifferences(rows: readonly Difference[], sort: string): Difference[] {
  const field = sort.replace(/^-/, '').replace(/^difference$/, 'dbState') as keyof Difference
  const direction = sort.startsWith('-') ? -1 : 1
  return rows.toSorted((a, b) => direction * collator.compare(String(a[field]), String(b[field])))
}
