import { truncatePrintable } from '../../base/text/format/table.ts'
import { formatIsoSeconds } from '../../base/text/parse/time.ts'
import type { ParsedChange } from '../../history/read/parsed-change.ts'
import { formatCell } from '../../tables/core/columns.ts'
import { identifyRow, joinValues, nameRow, withLabel } from '../../tables/core/row-names.ts'
import type { Row, Table } from '../../tables/core/table.ts'
import { listForwardingDetails } from '../../tables/l3/forwarding.ts'
import { formatFieldChanges, humanizeFieldName } from './field-diff.ts'

/** Limits on the text that describes an added or removed row, and a line of configuration. */
const MAX_ROW_TEXT_LENGTH = 80
const MAX_LINE_LENGTH = 200
export const TEXT_ACTIONS = { added: 'added', removed: 'removed' }

/** Returns the display name of the object that a row describes. */
export const formatRowName = ({ table, before, after }: ParsedChange): string =>
  nameRow(table, (after ?? before)!.row)

/** Returns the name by which scripts know the object. */
export const formatRowId = ({ table, before, after }: ParsedChange): string =>
  identifyRow(table, (after ?? before)!.row)

/** Describes a change to any table in one self-contained line. */
export function summarizeChange({ table, before, after }: ParsedChange, actions = TEXT_ACTIONS): string {
  const isConfig = table.name === 'config'
  if (before && after && !isConfig) {
    const oldRow = withIsoTimes(table, before.row)
    const newRow = withIsoTimes(table, after.row)
    return formatFieldChanges(oldRow, newRow, [...table.fields, ...(table.flags ?? [])]).join(', ')
  }
  // A line of configuration is its own key, so only its position can change.
  const action = before && after ? 'moved' : after ? actions.added : actions.removed
  const maxLength = isConfig ? MAX_LINE_LENGTH : MAX_ROW_TEXT_LENGTH
  const rowText = truncatePrintable(
    summarizeRow(table, withIsoTimes(table, (after ?? before)!.row)),
    maxLength,
  )
  return rowText === '' ? action : `${action}: ${rowText}`
}

/** Replaces epoch seconds, such as the start of a service. An agent can report any number as a time. */
function withIsoTimes({ formats = {} }: Table, row: Row): Row {
  const times = Object.entries(formats).flatMap(([field, format]) => {
    const value = row[field]
    const time = typeof value === 'number' && (format === 'age' || format === 'uptime') ? value * 1000 : NaN
    return Number.isNaN(new Date(time).getTime()) ? [] : [[field, formatIsoSeconds(time)] as const]
  })
  return { ...row, ...Object.fromEntries(times) }
}

/** By table name, for rows whose bare values would not say what matters. */
const ROW_SUMMARIES: Readonly<Record<string, (row: Row) => string>> = {
  config: (row) => formatCell(row.line),
  route({ type, nexthops, protocol, origin }) {
    const target = type === 'unicast' ? withLabel(origin ? 'connected to' : 'via', nexthops) : type
    // `boot` is what `ip route add` leaves, and `unspec` what other programs do.
    const source = protocol === 'boot' || protocol === 'unspec' ? 'static' : protocol
    return joinValues([target, source && source !== 'kernel' && `(${source})`], ' ')
  },
  link: (row) =>
    joinValues([
      row.type,
      row.state,
      withLabel('MTU', row.mtu),
      withLabel('master', row.master),
      withLabel('VNI', row.vni),
    ]),
  mac: (row) => joinValues([withLabel('on', row.egressPort), withLabel('VTEP', row.vtep)]),
  neighbor: (row) => joinValues([row.macAddress, row.vrf !== 'default' && row.vrf]),
  vxlan: (row) =>
    joinValues([
      withLabel('VTEP', row.vtepIp),
      withLabel('VLAN', row.vlan),
      withLabel('floods to', row.replicationList),
    ]),
  evpn: (row) => joinValues([row.type, withLabel('VTEP', row.vtepIp), withLabel('import', row.importRt)]),
  services: (row) => joinValues([row.status, withLabel('PID', row.pid)]),
  bgp: (row) => joinValues([row.state, withLabel('AS', row.asn), withLabel('peer AS', row.peerAsn)]),
  filter: ({ drops }) => (drops === 'some' || drops === 'all' ? `drops ${drops} packets` : ''),
  forwarding: (row) => joinValues([withLabel('port state', row.portState), ...listForwardingDetails(row)]),
  // The key says it all.
  rule: () => '',
  lldp: () => '',
}

/** Lists the non-key values of a row with their names, unless its table has a better summary. */
function summarizeRow(table: Table, row: Row): string {
  if (Object.hasOwn(ROW_SUMMARIES, table.name)) return ROW_SUMMARIES[table.name]!(row)
  return table.fields
    .filter((field) => !table.keys.includes(field) && typeof row[field] !== 'boolean')
    .filter((field) => !['', 'default'].includes(formatCell(row[field])))
    .map((field) => withLabel(humanizeFieldName(field), row[field]))
    .join(', ')
}
