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

/** Each is a record with these fields, which are its cells. */
function listingOf(
  heads: Readonly<Record<string, string>>,
  all: readonly Record<string, unknown>[],
): ResultTable {
  return {
    name: 'query',
    count: all.length,
    headers: Object.values(heads),
    cells: () => all.map((one) => Object.keys(heads).map((field) => formatCell(one[field] as FieldValue))),
    records: () => [...all],
  }
}

const recordsWith = (fields: Readonly<Record<string, JsonSchema>>) => ({ name: 'query', fields })

/** What a query can name. */
export const sqlTablesHandler: QueryHandler = {
  name: builtinQueries['query-tables'].name,
  command: {
    line: builtinQueries['query-tables'],
    records: recordsWith({
      table: stringSchema,
      keys: { type: 'array', items: stringSchema },
      about: stringSchema,
    }),
  },
  async execute(asked, _, now) {
    const all = sqlViews.map(({ name, keys, description }) => ({ table: name, keys, about: description }))
    const heads = { table: 'Table', keys: 'Key Fields', about: 'What' }
    return renderResultTable(listingOf(heads, all), asked, [], { markerTime: now, writableSince: 0 }, now)
  },
}

/** The fields of one of them. */
export const sqlFieldsHandler: QueryHandler = {
  name: builtinQueries['query-fields'].name,
  command: {
    line: builtinQueries['query-fields'],
    records: recordsWith({ field: stringSchema, type: stringSchema, key: booleanSchema }),
  },
  async execute(asked, _, now) {
    const name = stringArgument(asked.args, 'table') ?? ''
    const view = sqlViews.find((one) => one.name === translateNetqlName(name))
    if (!view) throw new ApiError(apiErrors.create('no-table', { table: toPrintable(name) }))
    const all = Object.entries(view.fields).map(([field, type]) => ({
      field,
      type,
      key: view.keys.includes(field),
    }))
    return renderResultTable(
      listingOf({ field: 'Field', type: 'Type', key: 'Key' }, all),
      asked,
      [],
      { markerTime: now, writableSince: 0 },
      now,
    )
  },
}
