/** A query declares its columns once, for the headers of its text output and for the OpenAPI document. */

import type { ResultColumn } from '../../protocol/query/column-annotations.ts'
import type { FieldFormat } from '../../tables/core/table.ts'
import { createArraySchema, createObjectSchema, type JsonSchema } from './json-schema.ts'

/** Builds the columns from their titles by JSON field, in the order of the text output. */
export function defineColumns(
  byField: Readonly<Record<string, string | Omit<ResultColumn, 'field'>>>,
): ResultColumn[] {
  return Object.entries(byField).map(([field, column]) =>
    typeof column === 'string' ? { title: column, field } : { ...column, field },
  )
}

export const toHeaders = (columns: readonly ResultColumn[]): string[] => columns.map(({ title }) => title)

export const withFormat = (schema: JsonSchema, format: FieldFormat): JsonSchema => ({
  ...schema,
  'x-format': format,
})

/** Describes a list of a result other than its main one. */
export const createListSchema = (fields: object, columns: readonly ResultColumn[]): JsonSchema => ({
  ...createArraySchema(createObjectSchema(fields)),
  'x-columns': columns,
})
