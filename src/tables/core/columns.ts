import { formatAge } from '../../text/format/duration.ts'
import type { Column, Value } from './table.ts'

export const hostname: Column = { head: 'Hostname', cell: (stored) => stored.hostname }

/** The age of the change. */
export const lastChanged: Column = {
  head: 'Last Changed',
  cell: ({ agentTime }, now) => formatAge(now - agentTime),
}

/** A column that shows a field as it is; `absent` stands where the row has no value. */
export function column(head: string, field: string, absent = ''): Column {
  return { head, cell: ({ row }) => cellOf(row[field]) || absent }
}

/** A value as it is shown. */
export function cellOf(value: Value | undefined): string {
  if (value === true) return 'yes'
  if (value === false) return 'no'
  if (Array.isArray(value)) return value.join(', ')
  return String(value ?? '')
}
