import { toPrintable } from '../../base/text/format/table.ts'
import { ApiError, apiErrors } from '../../protocol/messages/errors.ts'
import type { ResultColumn } from '../../protocol/query/column-annotations.ts'
import { builtinQueries } from '../../protocol/query/specs.ts'
import { formatCell } from '../../tables/core/columns.ts'
import { getStringArgument } from '../../tables/core/filters.ts'
import type { FieldValue } from '../../tables/core/table.ts'
import { defineQuery, renderResultTable } from '../core/handler.ts'
import { booleanSchema, createArraySchema, stringSchema } from '../core/json-schema.ts'
import { defineColumns, toHeaders } from '../core/result-columns.ts'
import type { ResultTable } from '../core/result-table.ts'
import { translateNetqlName } from './netql.ts'
import { sqlViews } from './views.ts'

function buildCatalogTable(
  columns: readonly ResultColumn[],
  records: readonly Record<string, unknown>[],
): ResultTable {
  return {
    name: 'query',
    count: records.length,
    headers: toHeaders(columns),
    cells: () => records.map((record) => columns.map(({ field }) => formatCell(record[field] as FieldValue))),
    records: () => [...records],
  }
}

const tableFields = { table: stringSchema, keys: createArraySchema(stringSchema), about: stringSchema }
const TABLES_SCHEMA = {
  name: 'query',
  fields: tableFields,
  columns: defineColumns({ table: 'Table', keys: 'Key Fields', about: 'What' }),
}
const FIELDS_SCHEMA = {
  name: 'query',
  fields: { field: stringSchema, type: stringSchema, key: booleanSchema },
  columns: defineColumns({ field: 'Field', type: 'Type', key: 'Key' }),
}

/** Handles `query show tables`: lists the SQL views. */
export const sqlTablesHandler = defineQuery(builtinQueries['query-tables'], TABLES_SCHEMA, async (params) => {
  const records = sqlViews.map(({ name, keys, description }) => ({ table: name, keys, about: description }))
  return renderResultTable(buildCatalogTable(TABLES_SCHEMA.columns, records), params, [])
})

/** Handles `query show fields`: lists the fields of one SQL view. */
export const sqlFieldsHandler = defineQuery(builtinQueries['query-fields'], FIELDS_SCHEMA, async (params) => {
  const name = getStringArgument(params.args, 'table') ?? ''
  const view = sqlViews.find((candidate) => candidate.name === translateNetqlName(name))
  if (!view) throw new ApiError(apiErrors.create('no-table', { table: toPrintable(name) }))
  const { fields, keys } = view
  const records = Object.entries(fields).map(([field, type]) => ({ field, type, key: keys.includes(field) }))
  return renderResultTable(buildCatalogTable(FIELDS_SCHEMA.columns, records), params, [])
})
