import { formatAge } from '../../base/text/format/duration.ts'
import type { Column, FieldValue } from './table.ts'

export const hostnameColumn: Column = { header: 'Hostname', cell: (stored) => stored.hostname }

/** Shows the time since the row last changed. */
export const lastChangedColumn: Column = {
  header: 'Last Changed',
  cell: ({ agentTime }, now) => formatAge(now - agentTime),
}

/** Creates a column that shows one field, or `placeholder` if the field is empty. */
export function fieldColumn(header: string, field: string, placeholder = ''): Column {
  const meaning = placeholder === '' || placeholder === '-' ? {} : { placeholder }
  return { header, field, ...meaning, cell: ({ row }) => formatCell(row[field]) || placeholder }
}

export function formatCell(value: FieldValue | undefined): string {
  if (value === true) return 'yes'
  if (value === false) return 'no'
  if (Array.isArray(value)) return value.join(', ')
  return String(value ?? '')
}

const COMMON_COLUMNS = new Map([hostnameColumn, lastChangedColumn].map((column) => [column.header, column]))

/**
 * Builds a column list. A header stands for a common column or for the field of that name in camelCase:
 * `Peer ASN` shows `peerAsn`. A trailing `?` marks an optional field, which shows `-` if it is empty.
 */
export function toColumns(...columns: readonly (string | Column)[]): Column[] {
  return columns.map((column) => {
    if (typeof column !== 'string') return column
    const header = column.replace(/\?$/, '')
    const field = header.toLowerCase().replace(/ (\w)/g, (_, letter: string) => letter.toUpperCase())
    return COMMON_COLUMNS.get(header) ?? fieldColumn(header, field, header === column ? '' : '-')
  })
}
