/** The CSV export. Scripts read it, so its heads, their order and its values do not follow the screen. */

import { formatCsv } from '../../../src/base/text/format/csv.ts'
import { formatIsoSeconds } from '../../../src/base/text/parse/time.ts'
import { type ApiRow, type FieldSchemas, isTimestampField } from './columns.ts'

const LEADING_FIELDS = ['hostname', 'state']
const EMPTY_TEXT = '-'

const isEmpty = (value: unknown) =>
  value === undefined || value === null || value === '' || (Array.isArray(value) && value.length === 0)

/**
 * Lists the fields that have a value in some record. Those that have the same one in all come last. A SQL
 * result has no declared fields, and keeps its own order.
 * @param selected the fields to keep, unless the records have none of them
 */
export function listCsvHeads(
  fields: FieldSchemas,
  records: readonly ApiRow[],
  selected: readonly string[],
): string[] {
  const rank = (field: string) => {
    if (LEADING_FIELDS.includes(field)) return LEADING_FIELDS.indexOf(field)
    const isConstant = records.length > 1 && records.every((record) => record[field] === records[0]![field])
    return LEADING_FIELDS.length + Number(isConstant)
  }
  const filled = Object.keys(fields).filter((field) => records.some((record) => !isEmpty(record[field])))
  const ranks = new Map(filled.map((field) => [field, rank(field)]))
  const heads =
    Object.keys(fields).length === 0
      ? Object.keys(records[0] ?? {})
      : filled.sort((a, b) => ranks.get(a)! - ranks.get(b)!)
  const kept = heads.filter((head) => selected.includes(head))
  return kept.length > 0 ? kept : heads
}

function formatValue(value: unknown): string {
  if (isEmpty(value)) return EMPTY_TEXT
  if (typeof value === 'boolean') return value ? 'yes' : 'no'
  if (Array.isArray(value)) return value.map(formatValue).join(', ')
  return typeof value === 'object' ? JSON.stringify(value) : String(value)
}

/** Formats records as RFC 4180 CSV, with ISO 8601 timestamps. */
export function formatTableCsv(
  fields: FieldSchemas,
  heads: readonly string[],
  records: readonly ApiRow[],
): string {
  const toCell = (field: string, value: unknown) => {
    if (typeof value === 'number' && isTimestampField(fields[field] ?? {}))
      return formatIsoSeconds(value * 1000)
    const text = formatValue(value)
    return text === EMPTY_TEXT ? null : text
  }
  const cells = records.map((record) => heads.map((head) => toCell(head, record[head])))
  return formatCsv(heads, cells, { lineEnd: '\r\n', quotesEveryCell: true })
}
