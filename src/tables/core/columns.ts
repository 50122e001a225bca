import { formatAge } from '../../text/format/duration.ts'
import type { Column, FieldValue } from './table.ts'

export const hostnameColumn: Column = { header: 'Hostname', cell: (stored) => stored.hostname }

/** The age of the change. */
export const lastChangedColumn: Column = {
  header: 'Last Changed',
  cell: ({ agentTime }, now) => formatAge(now - agentTime),
}

/** A column that shows a field as it is; `absent` stands where the row has no value. */
export function fieldColumn(header: string, field: string, placeholder = ''): Column {
  return { header: header, cell: ({ row }) => formatCell(row[field]) || placeholder }
}

/** A value as it is shown. */
export function formatCell(value: FieldValue | undefined): string {
  if (value === true) return 'yes'
  if (value === false) return 'no'
  if (Array.isArray(value)) return value.join(', ')
  return String(value ?? '')
}
