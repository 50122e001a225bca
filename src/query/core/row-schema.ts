import { type FieldType, getFieldType, type Table } from '../../tables/core/table.ts'
import { type JsonSchema, stringSchema } from './json-schema.ts'

const JSON_TYPES: Readonly<Record<FieldType, string>> = {
  text: 'string',
  integer: 'integer',
  boolean: 'boolean',
  list: 'array',
}

/**
 * Derives the schemas of the tables' fields from their declared types. Any field may be null, and one that
 * the tables declare differently has each of those types.
 */
export function describeTableFields(tables: readonly Table[]): Record<string, JsonSchema> {
  const typesByField = new Map<string, Set<string>>()
  for (const table of tables)
    for (const field of table.fields) {
      const types = typesByField.get(field) ?? new Set()
      typesByField.set(field, types.add(JSON_TYPES[getFieldType(table, field)]))
    }
  const formats = new Map(tables.flatMap(({ formats = {} }) => Object.entries(formats)))
  return Object.fromEntries(
    [...typesByField].map(([field, types]) => [
      field,
      {
        type: [...types, 'null'],
        ...(types.has('array') && { items: stringSchema }),
        // Generators default to 32 bits, which a 4-byte AS number overflows.
        ...(types.has('integer') && { format: 'int64' }),
        ...(formats.has(field) && { 'x-format': formats.get(field) }),
      },
    ]),
  )
}
