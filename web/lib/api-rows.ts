import { formatCsv } from '../../src/text/format/csv.ts'
import { formatAge } from '../../src/text/format/duration.ts'
import { formatIsoSeconds } from '../../src/text/parse/time.ts'
import type { StatusLevel } from '../components/common.tsx'
import type { LazyTableRow, TableCell } from '../components/table.tsx'
import { getDisplayValue } from './display-value.ts'
import { type ApiNote, listNoteTexts } from './notes.ts'
import { type FieldSchemas, isTimestampField } from './query-catalog.ts'

export type ApiRow = Readonly<Record<string, unknown>>

/** A REST API response: result arrays plus optional warnings. */
export interface ApiResponse extends ApiRow {
  readonly notes?: readonly ApiNote[]
}

export const getResponseRows = (response: ApiResponse, list: string) =>
  (response[list] ?? []) as readonly ApiRow[]

/** Returns the notes to pass to `WarningBanner`. They are the same whether or not a time is selected. */
export const getResponseWarnings = ({ notes = [] }: ApiResponse, _around?: string): string[] =>
  listNoteTexts(notes)

/**
 * Returns the time of a historical response in epoch milliseconds. Only the server can resolve snapshot
 * names.
 */
export function getResponseTime({ notes = [] }: ApiResponse): number | undefined {
  const time = notes.find(({ code }) => code === 'as-of')?.facts?.time
  return typeof time === 'string' ? Date.parse(time) : undefined
}

/** Status values of agents, checks and sessions. */
const STATUS_LEVELS: Readonly<Record<string, StatusLevel>> = {
  Fresh: 'good',
  Waiting: 'warning',
  Rotten: 'bad',
  passed: 'good',
  failed: 'bad',
  unknown: 'unknown',
}
const STATUS_FIELDS = ['status', 'verdict', 'state']
const HOST_FIELDS = ['hostname', 'peerHostname']
/** Shown first, because only three columns fit on a phone. */
const LEADING_FIELDS = ['hostname', 'state']

const EMPTY_CELL = '-'
const isEmpty = (value: unknown) =>
  value === undefined || value === null || value === '' || (Array.isArray(value) && value.length === 0)

const formatValue = (value: unknown): string => {
  if (isEmpty(value)) return EMPTY_CELL
  if (typeof value === 'boolean') return value ? 'yes' : 'no'
  if (Array.isArray(value)) return value.map(formatValue).join(', ')
  return typeof value === 'object' ? JSON.stringify(value) : String(value)
}

/**
 * Builds the headers and rows of a table, omitting fields that are empty in every row.
 * @param now epoch milliseconds
 */
export function toTableData(fields: FieldSchemas, rows: readonly ApiRow[], now: number) {
  const headers = chooseColumns(fields, rows)
  return { headers, rows: toLazyRows(fields, headers, rows, now) }
}

export const listNonEmptyFields = (fields: FieldSchemas, rows: readonly ApiRow[]) =>
  Object.keys(fields).filter((field) => rows.some((row) => !isEmpty(row[field])))

/** Chooses and orders the columns. A SQL result has no declared fields, and keeps its own column order. */
export function chooseColumns(fields: FieldSchemas, rows: readonly ApiRow[]): string[] {
  if (Object.keys(fields).length === 0) return Object.keys(rows[0] ?? {})
  return sortColumns(listNonEmptyFields(fields, rows), rows)
}

/** Moves columns that have the same value in every row to the end, because they are the least informative. */
function sortColumns(headers: readonly string[], rows: readonly ApiRow[]): string[] {
  const rank = (field: string) => {
    if (LEADING_FIELDS.includes(field)) return LEADING_FIELDS.indexOf(field)
    const isConstant = rows.length > 1 && rows.every((row) => row[field] === rows[0]![field])
    return LEADING_FIELDS.length + Number(isConstant)
  }
  const ranks = new Map(headers.map((field) => [field, rank(field)]))
  return headers.toSorted((a, b) => ranks.get(a)! - ranks.get(b)!)
}

export function toLazyRows(
  fields: FieldSchemas,
  headers: readonly string[],
  rows: readonly ApiRow[],
  now: number,
): LazyTableRow[] {
  const toCell = (field: string, value: unknown): TableCell => {
    if (typeof value === 'number' && isTimestampField(fields[field] ?? {}))
      return {
        text: `${formatAge(now - value * 1000)} ago`,
        sortKey: value,
        title: formatIsoSeconds(value * 1000),
      }
    const text = formatValue(value)
    const level = STATUS_FIELDS.includes(field) ? STATUS_LEVELS[text] : undefined
    const isHost = HOST_FIELDS.includes(field) && !isEmpty(value)
    return {
      text,
      sortKey: typeof value === 'number' ? value : text,
      ...(level ? { level } : {}),
      isHost,
      isEmpty: isEmpty(value),
    }
  }
  return rows.map(
    (row): LazyTableRow =>
      (column) =>
        toCell(headers[column]!, getDisplayValue(row, headers[column]!)),
  )
}

/** Formats rows as RFC 4180 CSV, with ISO 8601 timestamps. */
export function formatTableCsv(headers: readonly string[], rows: readonly LazyTableRow[]): string {
  const toCsvCell = ({ text, title, isEmpty }: TableCell) => (isEmpty ? null : (title ?? text))
  const cells = rows.map((row) => headers.map((_, i) => toCsvCell(row(i))))
  return formatCsv(headers, cells, { lineEnd: '\r\n', quotesEveryCell: true })
}

export function downloadFile(name: string, type: string, text: string): void {
  const link = document.createElement('a')
  link.href = URL.createObjectURL(new Blob([text], { type }))
  link.download = name
  link.click()
  URL.revokeObjectURL(link.href)
}
