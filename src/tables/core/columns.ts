import { formatAge } from '../../text/format/duration.ts'
import type { Column, FieldValue } from './table.ts'

export const hostnameColumn: Column = { header: 'Hostname', cell: (stored) => stored.hostname }

/** Shows the time since the row last changed. */
export const lastChangedColumn: Column = {
  header: 'Last Changed',
  cell: ({ agentTime }, now) => formatAge(now - agentTime),
}

/** Creates a column that shows one field, or `placeholder` if the field is empty. */
export function fieldColumn(header: string, field: string, placeholder = ''): Column {
  return { header, cell: ({ row }) => formatCell(row[field]) || placeholder }
}

export function formatCell(value: FieldValue | undefined): string {
  if (value === true) return 'yes'
  if (value === false) return 'no'
  if (Array.isArray(value)) return value.join(', ')
  return String(value ?? '')
}

/** Creates one column per header, for the field of that name in camelCase: `Peer ASN` shows `peerAsn`. */
export function fieldColumns(...headers: string[]): Column[] {
  return headers.map((header) => fieldColumn(header, toFieldName(header)))
}

/** Like `fieldColumns`, but shows `-` for an empty field. */
export function optionalColumns(...headers: string[]): Column[] {
  return headers.map((header) => fieldColumn(header, toFieldName(header), '-'))
}

const toFieldName = (header: string) =>
  header.toLowerCase().replace(/ (\w)/g, (_, c: string) => c.toUpperCase())
