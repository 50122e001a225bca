import { EPOCH_SECONDS_DESCRIPTION } from '../../../src/protocol/console/console-api.ts'
import type {
  FieldAnnotations,
  ListAnnotations,
  ResultColumn,
} from '../../../src/protocol/query/column-annotations.ts'
import { getDisplayValue } from '../display-value.ts'
import { humanizeField, rewordTitle } from './labels.ts'

/** The subset of an OpenAPI schema that the console uses. */
export interface Schema extends ListAnnotations, FieldAnnotations {
  readonly type?: string | readonly string[]
  readonly enum?: readonly string[]
  readonly description?: string
  readonly properties?: Readonly<Record<string, Schema>>
  readonly additionalProperties?: Schema | boolean
  readonly items?: Schema
}

/** The schema of a field, and its part in the CLI's output. */
export interface FieldSchema extends Schema, Partial<Pick<ResultColumn, 'placeholder' | 'span'>> {
  /** The heading, if the field has a column of its own in the CLI. */
  readonly heading?: string
  /** Set if the CLI shows the field. */
  readonly position?: number
  /** Another column says the same, so this one is shown only on request. */
  readonly isRedundant?: boolean
}

export type FieldSchemas = Readonly<Record<string, FieldSchema>>
export type ApiRow = Readonly<Record<string, unknown>>

export interface TableColumn {
  readonly heading: string
  /** The CLI does not show it. Such columns may be out of view. */
  readonly isSecondary: boolean
}

/** The complete rows of a change, which its other fields summarize. */
const REDUNDANT_FIELDS = ['before', 'after']
/** These say why a row is marked as stale or faulty, so they follow the CLI's columns directly. */
const PROBLEM_FIELDS = ['current', 'down', 'single', 'duplicates']

export const HOST_FIELDS = ['hostname', 'peerHostname', 'targetHostname']

export const isTimestampField = ({ description = '' }: Schema) =>
  description.includes(EPOCH_SECONDS_DESCRIPTION)

export const isEmptyValue = (value: unknown) =>
  value === undefined ||
  value === null ||
  value === '' ||
  (typeof value === 'object' && Object.keys(value).length === 0)

/**
 * Returns the fields of a list, each with its column.
 * @param params the parameters of the query, which may select another set of columns
 */
export function describeFields(list: Schema, params: Readonly<Record<string, string>> = {}): FieldSchemas {
  const view = Object.entries(list['x-views'] ?? {}).find(([keyword]) => params[keyword] === 'true')
  const fields: Record<string, FieldSchema> = { ...list.items?.properties }
  const annotate = (field: string, annotations: FieldSchema) => {
    fields[field] = { ...fields[field], ...annotations }
  }
  const columns = view?.[1] ?? list['x-columns'] ?? []
  let position = 0
  for (const { title, field, parts = [field], duplicate, ...rest } of columns) {
    for (const part of parts) annotate(part, { position: fields[part]?.position ?? position++ })
    annotate(field, { heading: rewordTitle(title), ...rest })
    if (duplicate !== undefined) annotate(duplicate, { isRedundant: true })
  }
  for (const field of PROBLEM_FIELDS)
    if (fields[field]) annotate(field, { position: fields[field].position ?? position++ })
  for (const field of REDUNDANT_FIELDS)
    if (fields[field] && fields[field].position === undefined) annotate(field, { isRedundant: true })
  return fields
}

const listNonEmptyFields = (fields: FieldSchemas, rows: readonly ApiRow[]) =>
  Object.keys(fields).filter((field) => rows.some((row) => !isEmptyValue(getDisplayValue(row, field))))

/**
 * Lists the fields that have a value in some row: the CLI's first, and then the others. A SQL result has no
 * declared fields, and keeps its own order.
 */
export function listColumns(fields: FieldSchemas, rows: readonly ApiRow[]): string[] {
  if (Object.keys(fields).length === 0) return Object.keys(rows[0] ?? {})
  const filled = listNonEmptyFields(fields, rows)
  // Of the others, a state and the links to nodes are the most useful.
  const rank = (field: string) =>
    fields[field]!.position ??
    Number.MAX_SAFE_INTEGER - Number(field === 'state' || HOST_FIELDS.includes(field))
  return Object.keys(fields)
    .filter((field) => filled.includes(field) || fields[field]!.placeholder !== undefined)
    .sort((a, b) => rank(a) - rank(b))
}

export const omitRedundant = (fields: FieldSchemas, headers: readonly string[]) =>
  headers.filter((field) => !fields[field]?.isRedundant)

/** The columns of a SQL result are named as they were typed. */
export function toTableColumns(fields: FieldSchemas, headers: readonly string[]): Map<string, TableColumn> {
  const hasPositions = Object.values(fields).some(({ position }) => position !== undefined)
  const describe = (field: string): TableColumn => ({
    heading: Object.hasOwn(fields, field)
      ? (fields[field]!.heading ?? fields[field]!['x-title'] ?? humanizeField(field))
      : field,
    isSecondary: hasPositions && fields[field]?.position === undefined,
  })
  return new Map(headers.map((field) => [field, describe(field)]))
}
