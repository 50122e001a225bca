import { type ApiNote, listNoteTexts } from './notes.ts'
import { buildLazyRows, type LazyTableRow } from './table/cells.ts'
import {
  type ApiRow,
  type FieldSchemas,
  listColumns,
  omitRedundant,
  toTableColumns,
} from './table/columns.ts'
import { formatAbsoluteTime, type TimeZoneChoice } from './time-text.ts'

export type { ApiRow }

/** A REST API response: result arrays plus optional warnings. */
export interface ApiResponse extends ApiRow {
  readonly notes?: readonly ApiNote[]
}

export const getResponseRows = (response: ApiResponse, list: string) =>
  (response[list] ?? []) as readonly ApiRow[]

/** Returns the notes to pass to `WarningBanner`. */
export const getResponseWarnings = ({ notes = [] }: ApiResponse): string[] => listNoteTexts(notes)

/**
 * Returns the time of a historical response in epoch milliseconds. Only the server can resolve snapshot
 * names.
 */
export function getResponseTime({ notes = [] }: ApiResponse): number | undefined {
  const time = notes.find(({ code }) => code === 'as-of')?.facts?.time
  return typeof time === 'string' ? Date.parse(time) : undefined
}

/**
 * Builds the columns and rows of a `DataTable`: the CLI's columns first, and none that is empty in every row.
 * @param now the time that ages are relative to, in epoch milliseconds
 */
export function toTableData(fields: FieldSchemas, rows: readonly ApiRow[], now: number) {
  const headers = omitRedundant(fields, listColumns(fields, rows))
  return { headers, columns: toTableColumns(fields, headers), rows: toLazyRows(fields, headers, rows, now) }
}

/** @param zone applies to the fields that are shown as a date and time */
export function toLazyRows(
  fields: FieldSchemas,
  headers: readonly string[],
  rows: readonly ApiRow[],
  now: number,
  zone: TimeZoneChoice = 'utc',
): LazyTableRow[] {
  return buildLazyRows(fields, headers, rows, { now, formatTime: (time) => formatAbsoluteTime(time, zone) })
}
