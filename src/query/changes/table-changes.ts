import { lastChangedColumn } from '../../tables/core/columns.ts'
import type { Column, StoredRow, Table, TableQuerySpec } from '../../tables/core/table.ts'
import { linkTable } from '../../tables/link/link.ts'
import { type QueryParams, type QueryResult, type QuerySources, renderResultTable } from '../core/handler.ts'
import { createEnumSchema, type ResultSchema } from '../core/json-schema.ts'
import { buildNotFoundWarnings } from '../core/not-found-warnings.ts'
import { type ResultTable, renderCell } from '../core/result-table.ts'
import { formatFieldChanges, formatValueChange, isCompoundValue } from './field-diff.ts'
import { type ParsedChange, readChanges } from './range.ts'

const STATES = ['Add', 'Update', 'Del'] as const

/** As NetQ calls what became of a row. */
export function toDbState({
  before,
  after,
}: Pick<ParsedChange, 'before' | 'after'>): (typeof STATES)[number] {
  if (!before) return 'Add'
  return after ? 'Update' : 'Del'
}

/** What of a change is asked for, by the filters of a show; undefined: nothing. */
export type ChangeFilter = (change: ParsedChange) => ParsedChange | undefined

/** The answer to a show with `changes`. */
export async function queryTableChanges(
  { table, show }: { readonly table: Table; readonly show: TableQuerySpec },
  asks: ChangeFilter,
  asked: QueryParams,
  from: QuerySources,
  now: number,
): Promise<QueryResult> {
  const { items, count, isTruncated, range, warnings } = await readChanges([table], asked, from, now, asks)
  const rowsOf = async (one: Table) => (await range.store.rows([one.name], range.hosts)).flat()
  const unknown =
    count > 0 || range.hosts.length === 0
      ? []
      : await buildNotFoundWarnings({ table, show }, asked.args, await rowsOf(table), () => rowsOf(linkTable))
  const health = { markerTime: now, writableSince: 0 }
  return renderResultTable(
    listingOf(table, show, { items, count, isTruncated }, now),
    asked,
    [...warnings, ...unknown],
    health,
    now,
  )
}

function listingOf(
  table: Table,
  show: TableQuerySpec,
  {
    items,
    count,
    isTruncated,
  }: Pick<Awaited<ReturnType<typeof readChanges>>, 'items' | 'count' | 'isTruncated'>,
  now: number,
): ResultTable {
  const columns = (show.changeColumns ?? show.columns).filter(
    ({ header }) => header !== lastChangedColumn.header,
  )
  const others = items.map((change) => unseen(table, columns, change, now))
  const more = others.some((text) => text !== '')
  return {
    name: table.title ?? table.name,
    count,
    isTruncated,
    headers: [
      ...columns.map(({ header }) => header),
      ...(more ? ['Other'] : []),
      'DB State',
      lastChangedColumn.header,
    ],
    cells: () =>
      items.map((change, i) => [
        ...columns.map((column) => cellBetween(column, change, now)),
        ...(more ? [others[i]!] : []),
        toDbState(change),
        lastChangedColumn.cell((change.after ?? change.before)!, now),
      ]),
    records: () => items.map((change) => toChangeJson(change)),
  }
}

/** Of a row that stays, one with several parts has only those that differ. */
function cellBetween(column: Column, { before, after }: ParsedChange, now: number): string {
  const [was, is] = [before, after].map((row) => row && renderCell(column, row, now))
  if (was === undefined || is === undefined) return was ?? is ?? ''
  if (was !== is) return formatValueChange(was, is)
  return isCompoundValue(is) ? '' : is
}

/** What differs, and is in none of these columns. */
function unseen(
  table: Table,
  columns: readonly Column[],
  { before, after }: ParsedChange,
  now: number,
): string {
  if (!before || !after) return ''
  const hidden = table.fields.filter((field) => {
    const other: StoredRow = { ...before, row: { ...before.row, [field]: after.row[field] ?? null } }
    return columns.every((column) => renderCell(column, before, now) === renderCell(column, other, now))
  })
  return formatFieldChanges(before.row, after.row, hidden).join(', ')
}

/** A change as JSON has it: what identifies the row, and the whole row before and after. */
export function toChangeJson(change: ParsedChange): Record<string, unknown> {
  const { hostname, table, before, after, changed } = change
  const row = (after ?? before)!.row
  return {
    hostname,
    ...Object.fromEntries(table.keys.map((field) => [field, row[field] ?? null])),
    dbState: toDbState(change),
    before: before?.row ?? null,
    after: after?.row ?? null,
    lastChanged: changed / 1000,
  }
}

const row = { type: ['object', 'null'], description: 'the complete row; null if it did not exist' }

/** What a change has besides what identifies its row. */
export const changeJsonFields: ResultSchema['fields'] = {
  dbState: createEnumSchema(...STATES),
  before: row,
  after: row,
}
