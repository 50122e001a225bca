import { formatCell } from './columns.ts'
import type { Row, Table } from './table.ts'

type OptionalValue = Row[string] | undefined

export const joinValues = (values: readonly OptionalValue[], separator = ', ') =>
  values.filter(Boolean).map(formatCell).filter(Boolean).join(separator)
export const withLabel = (label: string, value: OptionalValue) =>
  formatCell(value) && `${label} ${formatCell(value)}`

/** By table name, for keys whose bare values would be a riddle. */
const ROW_NAMES: Readonly<Record<string, (row: Row) => string>> = {
  rule: (row) => `${row.packets} ${row.action} (IPv${row.version}, priority ${row.priority ?? 0})`,
  filter: (row) =>
    joinValues([row.kind, row.name, withLabel('on', row.interface), row.hook && `(${row.hook})`], ' '),
  mac: (row) =>
    joinValues([row.macAddress, row.vlan && `VLAN ${row.vlan}`, withLabel('in', row.bridge)], ' '),
  vxlan: (row) => `${row.interface} (VNI ${row.vni})`,
  lldp: (row) => `${row.interface} to ${row.peerHostname} ${row.peerInterface}`,
  bfd: (row) =>
    joinValues(
      [
        row.peer,
        withLabel('on', row.interface),
        withLabel('from', row.localAddress),
        row.vrf !== 'default' && withLabel('VRF', row.vrf),
        row.multihop && '(multihop)',
      ],
      ' ',
    ),
  vrrp: (row) => `${row.interface} VRID ${row.vrid} (${joinValues([row.family, row.daemon])})`,
}

/** Returns the display name of the object that a row describes. */
export function nameRow(table: Table, row: Row): string {
  return Object.hasOwn(ROW_NAMES, table.name) ? ROW_NAMES[table.name]!(row) : identifyRow(table, row)
}

/** Returns the name by which scripts know the object. */
export function identifyRow(table: Table, row: Row): string {
  if (table.name === 'config') return joinValues([row.source, row.section], ': ')
  if (table.displayName) return table.displayName(row)
  const keyValues = table.keys.map((field) => formatCell(row[field]))
  return keyValues.filter((value) => value !== '' && value !== 'default').join(' ')
}
