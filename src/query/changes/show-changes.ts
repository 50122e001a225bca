import { builtinQueries } from '../../model/queries/specs.ts'
import { formatCell } from '../../tables/core/columns.ts'
import type { Row, Table } from '../../tables/core/table.ts'
import { getTableTitle, selectTables } from '../../tables/index.ts'
import { formatAge } from '../../text/format/duration.ts'
import { truncatePrintable } from '../../text/format/table.ts'
import { defineQuery, renderResultTable } from '../core/handler.ts'
import { stringSchema, timestampSchema } from '../core/json-schema.ts'
import { formatFieldChanges } from './field-diff.ts'
import { type ParsedChange, readChanges } from './history-range-scan.ts'
import { changeJsonFields, toChangeJson, toDbStateLabel } from './table-changes.ts'

export const changeSummaryFields = {
  hostname: stringSchema,
  table: stringSchema,
  what: stringSchema,
  change: stringSchema,
  ...changeJsonFields,
}

const CHANGES_SCHEMA = { name: 'changes', fields: { ...changeSummaryFields, lastChanged: timestampSchema } }

/** Handles `show changes`: recent changes across all tables, such as those that preceded an incident. */
export const showChangesHandler = defineQuery(
  builtinQueries.changes,
  CHANGES_SCHEMA,
  async (params, sources, now) => {
    const tables = selectTables(params.args)
    const { items, count, isTruncated, warnings } = await readChanges(tables, params, sources, now)
    const resultTable = {
      name: 'changes',
      count,
      isTruncated,
      headers: CHANGE_SUMMARY_HEADERS,
      cells: () => formatChangeRows(items, now),
      records: () => items.map(toChangeSummaryJson),
    }
    return renderResultTable(resultTable, params, warnings)
  },
)

/** Limit on the text that describes an added or removed row. */
const MAX_ROW_TEXT_LENGTH = 50
const TEXT_ACTIONS = { added: 'added', removed: 'removed' }
/** Scripts match these prefixes of the JSON key `change`. */
const JSON_ACTIONS = { added: 'new', removed: 'gone' }

/** Describes a change to any table in one self-contained line. */
function summarizeChange({ table, before, after }: ParsedChange, actions = TEXT_ACTIONS): string {
  if (before && after) return formatFieldChanges(before.row, after.row, table.fields).join(', ')
  const action = after ? actions.added : actions.removed
  const rowText = summarizeRow(table, (after ?? before)!.row)
  return rowText === '' ? action : `${action}: ${rowText}`
}

/** Lists the non-key values of a row. */
function summarizeRow(table: Table, row: Row): string {
  const texts = table.fields
    .filter((field) => !table.keys.includes(field) && typeof row[field] !== 'boolean')
    .map((field) => formatCell(row[field]))
    .filter((text) => text !== '' && text !== 'default')
  return truncatePrintable(texts.join(', '), MAX_ROW_TEXT_LENGTH)
}

/** Consecutive similar changes, shown as one line. */
interface ChangeGroup {
  readonly first: ParsedChange
  readonly subject: string
  readonly summary: string
}

/**
 * Collapses consecutive changes that have the same host, table and outcome, such as all routes lost with a
 * link.
 * @param getGroupKey returns an additional value that must be equal within a group
 */
export function groupSimilarChanges(
  changes: readonly ParsedChange[],
  getGroupKey: (change: ParsedChange) => string,
): ChangeGroup[] {
  const groups: { readonly key: string; readonly first: ParsedChange; extraCount: number }[] = []
  for (const change of changes) {
    const { before, after, hostname, table } = change
    const outcome = before && after ? summarizeChange(change) : toDbStateLabel(change)
    const key = [hostname, table.name, outcome, getGroupKey(change)].join('\t')
    const last = groups.at(-1)
    if (last?.key === key) last.extraCount++
    else groups.push({ key, first: change, extraCount: 0 })
  }
  return groups.map(({ first, extraCount }) => {
    const subject = formatRowName(first)
    const { before, after } = first
    if (extraCount === 0) return { first, subject, summary: summarizeChange(first) }
    return {
      first,
      subject: `${subject} and ${extraCount} more`,
      summary: before && after ? summarizeChange(first) : TEXT_ACTIONS[before ? 'removed' : 'added'],
    }
  })
}

export const CHANGE_SUMMARY_HEADERS = ['When', 'Hostname', 'Table', 'What', 'Change']

/** Formats changes from any table and host as rows under CHANGE_SUMMARY_HEADERS. */
export function formatChangeRows(changes: readonly ParsedChange[], now: number): string[][] {
  const formatWhen = ({ changed }: ParsedChange) => formatAge(now - changed)
  return groupSimilarChanges(changes, formatWhen).map(({ first, subject, summary: change }) => [
    formatWhen(first),
    first.hostname,
    getTableTitle(first.table.name),
    subject,
    change,
  ])
}

/** Returns the display name of the object that a row describes. */
function formatRowName({ table, before, after }: ParsedChange): string {
  const { row } = (after ?? before)!
  if (table.displayName) return table.displayName(row)
  const keyValues = table.keys.map((field) => formatCell(row[field]))
  return keyValues.filter((value) => value !== '' && value !== 'default').join(' ')
}

export function toChangeSummaryJson(change: ParsedChange): Record<string, unknown> {
  const { before, after, lastChanged } = toChangeJson(change)
  const { hostname, table } = change
  return {
    hostname,
    table: getTableTitle(table.name),
    what: formatRowName(change),
    dbState: toDbStateLabel(change),
    change: summarizeChange(change, JSON_ACTIONS),
    before,
    after,
    lastChanged,
  }
}
