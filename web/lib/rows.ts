import { formatAge } from '../../src/text/format/duration.ts'
import { formatIsoSeconds } from '../../src/text/parse/time.ts'
import type { Grade } from '../components/common.tsx'
import type { Cell, Line } from '../components/table.tsx'
import { type Fields, isTime } from './openapi.ts'

export type Row = Readonly<Record<string, unknown>>

/** What an answer of the REST API has besides its list. */
export interface Answer extends Row {
  readonly notes?: readonly { readonly code: string; readonly facts?: Row; readonly sentence: string }[]
}

/** A list of an answer; empty where there is none. */
export const rowsIn = (answer: Answer, list: string) => (answer[list] ?? []) as readonly Row[]

/** What a check explains is of a moment ago, and who asks for a while of the past sees it in the page. */
const OF_MOMENTS = ['as-of', 'changes']

/** What to know before believing an answer. @param around the moment of the page: none is now */
export function notesOf({ notes = [] }: Answer, around: string | undefined): string[] {
  return notes
    .filter(({ code }) => around !== undefined || !OF_MOMENTS.includes(code))
    .map(({ sentence }) => sentence)
}

/** The moment that an answer of the past is of, ms since the epoch: only the server knows a named one. */
export function momentIn({ notes = [] }: Answer): number | undefined {
  const time = notes.find(({ code }) => code === 'as-of')?.facts?.time
  return typeof time === 'string' ? Date.parse(time) : undefined
}

/** The words by which an agent, a check and a session are judged. */
const GRADES: Readonly<Record<string, Grade>> = {
  Fresh: 'good',
  Waiting: 'coming',
  Rotten: 'bad',
  passed: 'good',
  failed: 'bad',
  unknown: 'unknown',
}
const JUDGED = ['status', 'verdict', 'state']
/** Fields that name a host, of which there is a page. */
const HOSTS = ['hostname', 'peerHostname']
/** What stands first, if it is there: on a phone three columns are seen. */
const FIRST = ['hostname', 'state']

const NONE = '-'
const isEmpty = (value: unknown) =>
  value === undefined || value === null || value === '' || (Array.isArray(value) && value.length === 0)

const shown = (value: unknown): string => {
  if (isEmpty(value)) return NONE
  if (typeof value === 'boolean') return value ? 'yes' : 'no'
  if (Array.isArray(value)) return value.map(shown).join(', ')
  return typeof value === 'object' ? JSON.stringify(value) : String(value)
}

/**
 * The list of an answer as a table, with the fields that any of its rows has.
 * @param now ms since the epoch
 */
export function tableOf(fields: Fields, rows: readonly Row[], now: number) {
  const heads = headsOf(fields, rows)
  return { heads, rows: linesOf(fields, heads, rows, now) }
}

/** The fields that any of the rows has. */
export const filledOf = (fields: Fields, rows: readonly Row[]) =>
  Object.keys(fields).filter((field) => rows.some((row) => !isEmpty(row[field])))

/** The same in the order of a table. A query declares none: its own order counts. */
export function headsOf(fields: Fields, rows: readonly Row[]): string[] {
  if (Object.keys(fields).length === 0) return Object.keys(rows[0] ?? {})
  return tellingFirst(filledOf(fields, rows), rows)
}

/** The same with those last that are the same in all rows, as they tell least. */
function tellingFirst(heads: readonly string[], rows: readonly Row[]): string[] {
  const placeOf = (field: string) => {
    if (FIRST.includes(field)) return FIRST.indexOf(field)
    const isSame = rows.length > 1 && rows.every((row) => row[field] === rows[0]![field])
    return FIRST.length + Number(isSame)
  }
  const places = new Map(heads.map((field) => [field, placeOf(field)]))
  return heads.toSorted((a, b) => places.get(a)! - places.get(b)!)
}

/** The rows with these columns. */
export function linesOf(fields: Fields, heads: readonly string[], rows: readonly Row[], now: number): Line[] {
  const cellOf = (field: string, value: unknown): Cell => {
    if (typeof value === 'number' && isTime(fields[field] ?? {}))
      return {
        text: `${formatAge(now - value * 1000)} ago`,
        order: value,
        title: formatIsoSeconds(value * 1000),
      }
    const text = shown(value)
    const grade = JUDGED.includes(field) ? GRADES[text] : undefined
    const isHost = HOSTS.includes(field) && !isEmpty(value)
    return { text, order: typeof value === 'number' ? value : text, ...(grade ? { grade } : {}), isHost }
  }
  return rows.map(
    (row): Line =>
      (column) =>
        cellOf(heads[column]!, row[heads[column]!]),
  )
}

/** One that a spreadsheet takes for a formula would be carried out there: names come from the network. */
const isFormula = (text: string) => /^[=+@\t\r-]/.test(text) && Number.isNaN(Number(text))

/** The same rows as RFC 4180 has them; times are ISO 8601. */
export function csvOf(heads: readonly string[], rows: readonly Line[]): string {
  const quoted = (text: string) => `"${(isFormula(text) ? `'${text}` : text).replaceAll('"', '""')}"`
  const cells = rows.map((row) => heads.map((_, i) => row(i)))
  const lines = [
    heads.map(quoted),
    ...cells.map((row) => row.map(({ text, title }) => quoted(title ?? (text === NONE ? '' : text)))),
  ]
  return lines.map((line) => `${line.join()}\r\n`).join('')
}

/** Gives the reader a file. */
export function save(name: string, type: string, text: string): void {
  const link = document.createElement('a')
  link.href = URL.createObjectURL(new Blob([text], { type }))
  link.download = name
  link.click()
  URL.revokeObjectURL(link.href)
}
