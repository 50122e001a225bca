import { formatAge } from '../../src/text/format/duration.ts'
import { formatIsoSeconds } from '../../src/text/parse/time.ts'
import type { StatusLevel } from '../components/common.tsx'
import type { LazyRow, TableCell } from '../components/table.tsx'
import { type FieldSchemas, isTimestampField } from './openapi.ts'

export type ApiRow = Readonly<Record<string, unknown>>

/** What an answer of the REST API has besides its list. */
export interface ApiResponse extends ApiRow {
  readonly notes?: readonly { readonly code: string; readonly facts?: ApiRow; readonly sentence: string }[]
}

/** A list of an answer; empty where there is none. */
export const getResponseRows = (response: ApiResponse, list: string) =>
  (response[list] ?? []) as readonly ApiRow[]

/** What a check explains is of a moment ago, and who asks for a while of the past sees it in the page. */
const HISTORY_WARNING_CODES = ['as-of', 'changes']

/** What to know before believing an answer. @param around the moment of the page: none is now */
export function getResponseWarnings({ notes = [] }: ApiResponse, around: string | undefined): string[] {
  return notes
    .filter(({ code }) => around !== undefined || !HISTORY_WARNING_CODES.includes(code))
    .map(({ sentence }) => sentence)
}

/** The moment that an answer of the past is of, ms since the epoch: only the server knows a named one. */
export function getResponseTime({ notes = [] }: ApiResponse): number | undefined {
  const time = notes.find(({ code }) => code === 'as-of')?.facts?.time
  return typeof time === 'string' ? Date.parse(time) : undefined
}

/** The words by which an agent, a check and a session are judged. */
const STATUS_LEVELS: Readonly<Record<string, StatusLevel>> = {
  Fresh: 'good',
  Waiting: 'coming',
  Rotten: 'bad',
  passed: 'good',
  failed: 'bad',
  unknown: 'unknown',
}
const STATUS_FIELDS = ['status', 'verdict', 'state']
/** Fields that name a host, of which there is a page. */
const HOST_FIELDS = ['hostname', 'peerHostname']
/** What stands first, if it is there: on a phone three columns are seen. */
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
 * The list of an answer as a table, with the fields that any of its rows has.
 * @param now ms since the epoch
 */
export function toTableData(fields: FieldSchemas, rows: readonly ApiRow[], now: number) {
  const headers = chooseColumns(fields, rows)
  return { headers: headers, rows: toLazyRows(fields, headers, rows, now) }
}

/** The fields that any of the rows has. */
export const listNonEmptyFields = (fields: FieldSchemas, rows: readonly ApiRow[]) =>
  Object.keys(fields).filter((field) => rows.some((row) => !isEmpty(row[field])))

/** The same in the order of a table. A query declares none: its own order counts. */
export function chooseColumns(fields: FieldSchemas, rows: readonly ApiRow[]): string[] {
  if (Object.keys(fields).length === 0) return Object.keys(rows[0] ?? {})
  return sortColumns(listNonEmptyFields(fields, rows), rows)
}

/** The same with those last that are the same in all rows, as they tell least. */
function sortColumns(headers: readonly string[], rows: readonly ApiRow[]): string[] {
  const rank = (field: string) => {
    if (LEADING_FIELDS.includes(field)) return LEADING_FIELDS.indexOf(field)
    const isConstant = rows.length > 1 && rows.every((row) => row[field] === rows[0]![field])
    return LEADING_FIELDS.length + Number(isConstant)
  }
  const ranks = new Map(headers.map((field) => [field, rank(field)]))
  return headers.toSorted((a, b) => ranks.get(a)! - ranks.get(b)!)
}

/** The rows with these columns. */
export function toLazyRows(
  fields: FieldSchemas,
  headers: readonly string[],
  rows: readonly ApiRow[],
  now: number,
): LazyRow[] {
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
      ...(level ? { level: level } : {}),
      isHost,
    }
  }
  return rows.map(
    (row): LazyRow =>
      (column) =>
        toCell(headers[column]!, row[headers[column]!]),
  )
}

/** One that a spreadsheet takes for a formula would be carried out there: names come from the network. */
const isFormula = (text: string) => /^[=+@\t\r-]/.test(text) && Number.isNaN(Number(text))

/** The same rows as RFC 4180 has them; times are ISO 8601. */
export function formatTableCsv(headers: readonly string[], rows: readonly LazyRow[]): string {
  const quote = (text: string) => `"${(isFormula(text) ? `'${text}` : text).replaceAll('"', '""')}"`
  const cells = rows.map((row) => headers.map((_, i) => row(i)))
  const lines = [
    headers.map(quote),
    ...cells.map((row) => row.map(({ text, title }) => quote(title ?? (text === EMPTY_CELL ? '' : text)))),
  ]
  return lines.map((line) => `${line.join()}\r\n`).join('')
}

/** Gives the reader a file. */
export function downloadFile(name: string, type: string, text: string): void {
  const link = document.createElement('a')
  link.href = URL.createObjectURL(new Blob([text], { type }))
  link.download = name
  link.click()
  URL.revokeObjectURL(link.href)
}
