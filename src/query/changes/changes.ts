import { builtinQueries } from '../../model/queries/specs.ts'
import { selectTables } from '../../tables/index.ts'
import { type QueryHandler, renderResultTable } from '../core/handler.ts'
import { timestampSchema } from '../core/json-schema.ts'
import { readChanges } from './range.ts'
import {
  CHANGE_SUMMARY_HEADERS,
  changeSummaryFields,
  formatChangeRows,
  toChangeSummaryJson,
} from './summary.ts'

/** Handles `show changes`: recent changes across all tables, such as those that preceded an incident. */
export const changesHandler: QueryHandler = {
  name: builtinQueries.changes.name,
  command: {
    line: builtinQueries.changes,
    records: { name: 'changes', fields: { ...changeSummaryFields, lastChanged: timestampSchema } },
  },
  async execute(params, sources, now) {
    const { items, count, isTruncated, warnings } = await readChanges(
      selectTables(params.args),
      params,
      sources,
      now,
    )
    const resultTable = {
      name: 'changes',
      count,
      isTruncated: isTruncated,
      headers: CHANGE_SUMMARY_HEADERS,
      cells: () => formatChangeRows(items, now),
      records: () => items.map(toChangeSummaryJson),
    }
    return renderResultTable(resultTable, params, warnings, { markerTime: now, writableSince: 0 }, now)
  },
}
