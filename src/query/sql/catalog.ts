import { ApiError, apiErrors } from '../../model/messages/errors.ts'
import { builtinQueries } from '../../model/queries/specs.ts'
import { formatCell } from '../../tables/core/columns.ts'
import { stringArgument } from '../../tables/core/filters.ts'
import type { FieldValue } from '../../tables/core/table.ts'
import { toPrintable } from '../../text/format/table.ts'
import { type QueryHandler, renderResultTable } from '../core/handler.ts'
import { booleanSchema, type JsonSchema, stringSchema } from '../core/json-schema.ts'
import type { ResultTable } from '../core/result-table.ts'
import { translateNetqlName } from './netql.ts'
import { sqlViews } from './views.ts'

function buildCatalogTable(
  headersByField: Readonly<Record<string, string>>,
  records: readonly Record<string, unknown>[],
): ResultTable {
  return {
    name: 'query',
    count: records.length,
    headers: Object.values(headersByField),
    cells: () =>
      records.map((record) =>
        Object.keys(headersByField).map((field) => formatCell(record[field] as FieldValue)),
      ),
    records: () => [...records],
  }
}

const createCatalogSchema = (fields: Readonly<Record<string, JsonSchema>>) => ({ name: 'query', fields })

/** Handles `query show tables`: lists the SQL views. */
export const sqlTablesHandler: QueryHandler = {
  name: builtinQueries['query-tables'].name,
  command: {
    line: builtinQueries['query-tables'],
    records: createCatalogSchema({
      table: stringSchema,
      keys: { type: 'array', items: stringSchema },
      about: stringSchema,
    }),
  },
  async execute(params, _, now) {
    const records = sqlViews.map(({ name, keys, description }) => ({ table: name, keys, about: description }))
    const headersByField = { table: 'Table', keys: 'Key Fields', about: 'What' }
    return renderResultTable(
      buildCatalogTable(headersByField, records),
      params,
      [],
      { markerTime: now, writableSince: 0 },
      now,
    )
  },
}

/** Handles `query show fields`: lists the fields of one SQL view. */
export const sqlFieldsHandler: QueryHandler = {
  name: builtinQueries['query-fields'].name,
  command: {
    line: builtinQueries['query-fields'],
    records: createCatalogSchema({ field: stringSchema, type: stringSchema, key: booleanSchema }),
  },
  async execute(params, _, now) {
    const name = stringArgument(params.args, 'table') ?? ''
    const view = sqlViews.find((record) => record.name === translateNetqlName(name))
    if (!view) throw new ApiError(apiErrors.create('no-table', { table: toPrintable(name) }))
    const records = Object.entries(view.fields).map(([field, type]) => ({
      field,
      type,
      key: view.keys.includes(field),
    }))
    return renderResultTable(
      buildCatalogTable({ field: 'Field', type: 'Type', key: 'Key' }, records),
      params,
      [],
      { markerTime: now, writableSince: 0 },
      now,
    )
  },
}
