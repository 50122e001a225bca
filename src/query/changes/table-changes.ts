import type { ParsedChange } from '../../history/read/parsed-change.ts'
import type { ResultColumn } from '../../protocol/query/column-annotations.ts'
import { lastChangedColumn } from '../../tables/core/columns.ts'
import type { Column, StoredRow, Table, TableQuerySpec } from '../../tables/core/table.ts'
import {
  type QueryDataSources,
  type QueryParams,
  type QueryResult,
  renderResultTable,
} from '../core/handler.ts'
import { createEnumSchema, type ResultSchema } from '../core/json-schema.ts'
import { buildNotFoundWarnings } from '../core/not-found-warnings.ts'
import { defineColumns, toHeaders } from '../core/result-columns.ts'
import { describeColumns, markSampled, type ResultTable, renderCell } from '../core/result-table.ts'
import { describeTableFields } from '../core/row-schema.ts'
import { formatFieldChanges, formatValueChange, isCompoundValue } from './field-diff.ts'
import { type ChangeScanResult, readChanges } from './history-range-scan.ts'

const DB_STATES = ['Add', 'Update', 'Del'] as const

/** Classifies a change with NetQ's `DB State` terms. */
export function toDbStateLabel({ before, after }: ParsedChange): (typeof DB_STATES)[number] {
  if (!before) return 'Add'
  return after ? 'Update' : 'Del'
}

/** Applies a query's filters to a change. Returns undefined to skip it. */
export type ChangeFilter = (change: ParsedChange) => ParsedChange | undefined

/** Runs a `show` query that has the `changes` option. */
export async function queryTableChanges(
  { table, spec }: { readonly table: Table; readonly spec: TableQuerySpec },
  filter: ChangeFilter,
  params: QueryParams,
  sources: QueryDataSources,
  now: number,
): Promise<QueryResult> {
  const scan = await readChanges([table], params, sources, now, filter)
  const { store, hosts } = scan.range
  const notFound =
    scan.count > 0 || hosts.length === 0
      ? []
      : await buildNotFoundWarnings({ table, spec }, params.args, store, hosts)
  return renderResultTable(buildChangesTable(table, spec, scan, now), params, [...scan.warnings, ...notFound])
}

/** The changed fields that no other column shows. */
const OTHER_COLUMN: ResultColumn = { title: 'Other', field: 'after' }
const CLOSING_COLUMNS = defineColumns({ dbState: 'DB State', lastChanged: lastChangedColumn.header })

const listChangeColumns = (spec: TableQuerySpec) =>
  (spec.changeColumns ?? spec.columns).filter(({ header }) => header !== lastChangedColumn.header)

/** Describes the columns of `changes`. JSON lacks the computed ones, so the key fields stand in for them. */
export function describeChangeColumns(table: Table, spec: TableQuerySpec): ResultColumn[] {
  const columns = describeColumns(table, { ...spec, columns: listChangeColumns(spec) })
  const keys = table.keys.filter((key) => !columns.some(({ field }) => field === key))
  const withKeys = columns.map((column) =>
    column.field === 'hostname' || table.fields.includes(column.field) || keys.length === 0
      ? column
      : { ...column, parts: [column.field, ...keys] },
  )
  return [...withKeys, OTHER_COLUMN, ...CLOSING_COLUMNS]
}

function buildChangesTable(
  table: Table,
  spec: TableQuerySpec,
  { items, count, isTruncated, polledHosts }: ChangeScanResult,
  now: number,
): ResultTable {
  const columns = listChangeColumns(spec)
  const otherChanges = items.map((change) => formatHiddenChanges(table, columns, change, now))
  const hasOtherColumn = otherChanges.some((text) => text !== '')
  return {
    name: table.title ?? table.name,
    count,
    isTruncated,
    headers: [
      ...columns.map(({ header }) => header),
      ...(hasOtherColumn ? [OTHER_COLUMN.title] : []),
      ...toHeaders(CLOSING_COLUMNS),
    ],
    cells: () =>
      items.map((change, i) => [
        ...columns.map((column) => renderChangeCell(column, change, now)),
        ...(hasOtherColumn ? [otherChanges[i]!] : []),
        toDbStateLabel(change),
        markSampled(
          lastChangedColumn.cell((change.after ?? change.before)!, now),
          polledHosts.has(change.hostname),
        ),
      ]),
    records: () =>
      items.map((change) => ({
        ...toChangeJson(change),
        ...(polledHosts.has(change.hostname) && { sampled: true }),
      })),
  }
}

/** For an updated row, a compound cell shows only the parts that differ. */
function renderChangeCell(column: Column, { before, after }: ParsedChange, now: number): string {
  const oldText = before && renderCell(column, before, now)
  const newText = after && renderCell(column, after, now)
  if (oldText === undefined || newText === undefined) return oldText ?? newText ?? ''
  if (oldText !== newText) return formatValueChange(oldText, newText)
  return isCompoundValue(newText) ? '' : newText
}

/** Formats the changed fields that no column displays. */
function formatHiddenChanges(
  table: Table,
  columns: readonly Column[],
  { before, after }: ParsedChange,
  now: number,
): string {
  if (!before || !after) return ''
  const hidden = table.fields.filter((field) => {
    const probe: StoredRow = { ...before, row: { ...before.row, [field]: after.row[field] ?? null } }
    return columns.every((column) => renderCell(column, before, now) === renderCell(column, probe, now))
  })
  return formatFieldChanges(before.row, after.row, hidden).join(', ')
}

/** Converts a change to JSON: the row's key fields, and the complete row before and after. */
export function toChangeJson(change: ParsedChange): Record<string, unknown> {
  const { hostname, table, before, after, changed } = change
  const row = (after ?? before)!.row
  return {
    hostname,
    ...Object.fromEntries(table.keys.map((field) => [field, row[field] ?? null])),
    dbState: toDbStateLabel(change),
    before: before?.row ?? null,
    after: after?.row ?? null,
    lastChanged: changed / 1000,
  }
}

/**
 * Describes the JSON fields that a change has in addition to its key fields.
 * @param table omitted if the change can be to any table
 */
export function describeChangeFields(table?: Table): ResultSchema['fields'] {
  const row = {
    type: ['object', 'null'],
    description: 'the complete row; null if it did not exist',
    ...(table ? { properties: describeTableFields([table]) } : { $ref: '#/components/schemas/AnyRow' }),
  }
  return { dbState: createEnumSchema(...DB_STATES), before: row, after: row }
}
