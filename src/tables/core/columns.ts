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
  return { header: header, cell: ({ row }) => formatCell(row[field]) || placeholder }
}

export function formatCell(value: FieldValue | undefined): string {
  if (value === true) return 'yes'
  if (value === false) return 'no'
  if (Array.isArray(value)) return value.join(', ')
  return String(value ?? '')
}
