import { errorMessage } from '../../base/platform/log.ts'
import { toPrintable } from '../../base/text/format/table.ts'
import { ApiError, apiErrors } from '../../protocol/messages/errors.ts'
import { applyQueryView, type StoredRow, type Table, type TableQuerySpec } from '../../tables/core/table.ts'
import {
  type ChangeFilter,
  describeChangeColumns,
  describeChangeFields,
  queryTableChanges,
} from '../changes/table-changes.ts'
import type { QueryHandler, QueryParams } from '../core/handler.ts'
import { buildResultSchema } from '../core/result-table.ts'
import type { RowFilter } from './row-selector.ts'
import { queryTableRows } from './table-rows.ts'
import { resolveViewArguments } from './view-arguments.ts'

/** Creates the handler for one `show` query of a table. */
export function createTableHandler(table: Table, spec: TableQuerySpec): QueryHandler {
  const { name, fields, columns, views } = buildResultSchema(table, spec)
  const changeFields = Object.entries(describeChangeFields(table)).map(([field, schema]) => {
    const description = `Only with \`changes\`${schema.description ? `: ${schema.description}` : ''}`
    return [field, { ...schema, description }]
  })
  const records = {
    name,
    fields: { ...fields, ...Object.fromEntries(changeFields) },
    columns,
    views: { changes: describeChangeColumns(table, spec), ...views },
  }
  return {
    name: spec.name,
    command: { line: spec, records, isPaged: true },
    async execute(typed, sources, at) {
      const params = await resolveViewArguments({ table, spec }, typed, sources.store)
      const { args, page } = params
      const matches = createRowFilter(spec, params)
      const view = applyQueryView(spec, args)
      if (page && (args.changes === true || args.count === true)) {
        const problem = 'The parameters limit and cursor cannot be combined with count or changes'
        throw new ApiError(apiErrors.create('bad-argument', { problem }))
      }
      if (args.changes !== true)
        return queryTableRows({ table, spec: view, matches }, params, sources.store, at)
      // Fields joined from other tables are not available for historical changes.
      const target = { table, spec: view.joins === spec.joins ? view : spec }
      return queryTableChanges(target, createChangeFilter(spec, matches, params), params, sources, at)
    },
  }
}

function createRowFilter(spec: TableQuerySpec, { args }: QueryParams): RowFilter {
  try {
    return spec.filter?.(args) ?? (() => true)
  } catch (error) {
    throw new ApiError(apiErrors.create('bad-argument', { problem: toPrintable(errorMessage(error)) }))
  }
}

/** If a query shows only part of a row, entering or leaving the selection is an add or a delete. */
function createChangeFilter(spec: TableQuerySpec, matches: RowFilter, { args }: QueryParams): ChangeFilter {
  const narrowRow = spec.project?.(args)
  const isMatch = (stored: StoredRow | undefined) => {
    try {
      return stored !== undefined && matches(stored)
    } catch {
      return false
    }
  }
  return ({ before, after, ...change }) => {
    const matchedBefore = isMatch(before)
    const matchesAfter = isMatch(after)
    if (!matchedBefore && !matchesAfter) return undefined
    if (!narrowRow) return { ...change, ...(before ? { before } : {}), ...(after ? { after } : {}) }
    const narrowed = {
      ...(matchedBefore ? { before: narrowRow(before!) } : {}),
      ...(matchesAfter ? { after: narrowRow(after!) } : {}),
    }
    const isSame = JSON.stringify(narrowed.before?.row) === JSON.stringify(narrowed.after?.row)
    return isSame ? undefined : { ...change, ...narrowed }
  }
}
