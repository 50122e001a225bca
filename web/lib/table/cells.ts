import { formatAge } from '../../../src/base/text/format/duration.ts'
import { getDisplayValue } from '../display-value.ts'
import { type ApiRow, type FieldSchema, type FieldSchemas, HOST_FIELDS, isEmptyValue } from './columns.ts'
import { humanizeField } from './labels.ts'
import { type CellLevel, findLevel, findProblemLevel } from './status.ts'
import { EMPTY_TEXT, formatValue, getFormat, isDate, type TimeContext } from './value-text.ts'

export interface TableCell {
  readonly text: string
  readonly sortKey: string | number
  /** The tooltip is this time, in epoch milliseconds. */
  readonly time?: number
  readonly level?: CellLevel
  /** The text is a hostname, and links to its node page. */
  readonly isHost?: boolean
  readonly link?: { readonly path: string; readonly params?: Readonly<Record<string, string>> }
  /** The text is a placeholder for a missing value. */
  readonly isEmpty?: boolean
}

/** Builds the cells of a row on demand, because few of 50,000 rows are ever displayed. */
export interface LazyTableRow {
  (column: number): TableCell
  /** The record that the row shows, if it comes from the API. */
  record?: ApiRow
}

/** The fields that name a port, with the field that names its host. */
const HOST_FIELD_BY_PORT_FIELD = new Map([
  ['interface', 'hostname'],
  ['egressPort', 'hostname'],
  ['rootPort', 'hostname'],
  ['peerInterface', 'peerHostname'],
])
const TIME_FORMATS: readonly unknown[] = ['age', 'uptime', 'time']

export function buildLazyRows(
  fields: FieldSchemas,
  headers: readonly string[],
  records: readonly ApiRow[],
  times: TimeContext,
): LazyTableRow[] {
  return records.map((record) => {
    const row: LazyTableRow = (column) => buildCell(fields, headers[column]!, record, times)
    row.record = record
    return row
  })
}

export const findRowLevel = ({ record }: LazyTableRow): CellLevel | undefined =>
  record && findProblemLevel(record)

function buildCell(fields: FieldSchemas, field: string, row: ApiRow, times: TimeContext): TableCell {
  const schema = fields[field] ?? {}
  const isOtherColumn = field === 'after' && schema.position !== undefined
  const value = isOtherColumn ? describeChange(schema, row, times) : getDisplayValue(row, field)
  if (isEmptyValue(value)) return { text: schema.placeholder ?? EMPTY_TEXT, sortKey: '', isEmpty: true }
  if (schema.span) {
    const [from, to] = schema.span.map((end) => Number(row[end]) * 1000) as [number, number]
    return { text: formatAge(to - from), sortKey: to - from, time: Number(value) * 1000 }
  }
  const text = formatValue(value, schema, row, times)
  if (typeof value === 'number') {
    const isTime = TIME_FORMATS.includes(getFormat(schema)) && isDate(value)
    // A poll found the change, which happened at some time since the poll before.
    const mark = field === 'lastChanged' && row.sampled === true ? '~' : ''
    return { text: mark + text, sortKey: value, ...(isTime && { time: value * 1000 }) }
  }
  const level = findLevel(row, field)
  const link = findLink(field, schema, row)
  const isHost = HOST_FIELDS.includes(field) && isSingleName(value)
  return { text, sortKey: text, isHost, ...(level && { level }), ...(link && { link }) }
}

/** A field may list several peers, and a peer's port may be a description. */
const isSingleName = (value: unknown): value is string =>
  typeof value === 'string' && value !== '' && !value.includes(', ')

function findLink(field: string, schema: FieldSchema, row: ApiRow): TableCell['link'] {
  const value = row[field]
  if (getFormat(schema) === 'alert-id') return { path: `/alerts/${encodeURIComponent(String(value))}` }
  const hostField = HOST_FIELD_BY_PORT_FIELD.get(field)
  const hostname = hostField && row[hostField]
  if (!isSingleName(hostname) || !isSingleName(value)) return undefined
  return { path: '/node', params: { hostname, interface: value } }
}

/** Lists the fields that an update changed: `State: up -> down`. */
function describeChange({ properties = {} }: FieldSchema, row: ApiRow, times: TimeContext): string {
  const before = row.before as ApiRow | null | undefined
  const after = row.after as ApiRow | null | undefined
  if (!before || !after) return ''
  const format = (side: ApiRow, field: string) =>
    isEmptyValue(side[field]) ? 'none' : formatValue(side[field], properties[field] ?? {}, side, times)
  return Object.keys({ ...before, ...after })
    .filter((field) => JSON.stringify(before[field]) !== JSON.stringify(after[field]))
    .map((field) => `${humanizeField(field)}: ${format(before, field)} -> ${format(after, field)}`)
    .join(', ')
}
