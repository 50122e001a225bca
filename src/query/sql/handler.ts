import { formatCsv } from '../../base/text/format/csv.ts'
import { replaceUnprintable, truncatePrintable } from '../../base/text/format/table.ts'
import { ApiError } from '../../protocol/messages/errors.ts'
import { type QueryWarning, queryWarnings } from '../../protocol/messages/query-warnings.ts'
import { builtinQueries } from '../../protocol/query/specs.ts'
import type { SqlColumn } from '../../protocol/query/sql-column.ts'
import { formatCell } from '../../tables/core/columns.ts'
import { getStringArgument } from '../../tables/core/filters.ts'
import { defineQuery, renderResultTable } from '../core/handler.ts'
import { createArraySchema, createEnumSchema, createObjectSchema, stringSchema } from '../core/json-schema.ts'
import type { ResultTable } from '../core/result-table.ts'
import { runSqlInSandbox, type SqlResult } from './engine-client.ts'
import { translateNetql } from './netql.ts'
import { inferColumnType, SQLITE_COLUMN_TYPES, sqlValueToJson } from './types.ts'
import { type SqlLoadSummary, SqlViewLoader } from './view-loader.ts'
import { sqlFieldsByView } from './views.ts'

const columnFields = { name: stringSchema, type: createEnumSchema(...Object.keys(SQLITE_COLUMN_TYPES)) }
const extraFields = { columns: createArraySchema(createObjectSchema(columnFields)) }
const SQL_SCHEMA = { name: 'query', fields: {}, columns: [], extraFields }

/** Handles `netq query`: SQL over current state, past state and changes. */
export const sqlHandler = defineQuery(builtinQueries.query, SQL_SCHEMA, async (params, sources, at) => {
  let loadSummary: SqlLoadSummary | undefined
  const runSql = (sql: string) =>
    runSqlInSandbox({ sql, views: sqlFieldsByView }, async (reads, sendRows) => {
      loadSummary = await new SqlViewLoader(params, sources, at).load(sql, reads, sendRows)
    })
  const input = getStringArgument(params.args, 'sql') ?? ''
  const warnings: QueryWarning[] = []
  // Try the input as SQL first, and fall back to NetQL.
  const result = await runSql(input).catch((error: unknown) => {
    const sql = translateNetql(input)
    if (!isUnknownNameError(error) || sql === input) throw error
    const excerpt = truncatePrintable(sql.replace(/\s+/g, ' '), 500)
    warnings.push(queryWarnings.create('read-as-netql', { sql: excerpt }))
    return runSql(sql)
  })
  const { health, unreadable } = loadSummary!
  warnings.push(...loadSummary!.warnings)
  if (result.isTruncated) warnings.push(queryWarnings.create('query-cut', { rows: result.rows.length }))
  if (params.args.csv === true) return { text: formatResultCsv(result, params.args.raw === true), warnings }
  const columns = describeColumns(result)
  const resultTable = buildSqlTable(result, columns)
  const rendered = renderResultTable(resultTable, params, warnings, { health, at, unreadable })
  return 'json' in rendered ? { ...rendered, json: { columns, ...rendered.json } } : rendered
})

/** Detects an unknown table or column. NetQL's double-quoted strings also cause this error. */
const isUnknownNameError = (error: unknown) =>
  error instanceof ApiError &&
  error.reason.code === 'bad-query' &&
  /^no such /.test(error.reason.facts.problem)

function describeColumns({ columns, declaredTypes, rows }: SqlResult): SqlColumn[] {
  return dedupeColumnNames(columns).map((name, i) => {
    const values = rows.map((row) => row[i] ?? null)
    return { name, type: inferColumnType(declaredTypes[i] ?? null, values) }
  })
}

function buildSqlTable(
  { columns: headers, rows, isTruncated }: SqlResult,
  columns: readonly SqlColumn[],
): ResultTable {
  return {
    name: 'query',
    count: rows.length,
    isTruncated,
    headers,
    cells: () => rows.map((row) => row.map(formatCell)),
    records: () =>
      rows.map((row) =>
        Object.fromEntries(columns.map(({ name, type }, i) => [name, sqlValueToJson(row[i] ?? null, type)])),
      ),
  }
}

/** Makes duplicate column names unique for JSON: the second `hostname` becomes `hostname:2`. */
function dedupeColumnNames(columns: readonly string[]): string[] {
  const seen = new Map<string, number>()
  return columns.map((column) => {
    const occurrence = (seen.get(column) ?? 0) + 1
    seen.set(column, occurrence)
    return occurrence === 1 ? column : `${column}:${occurrence}`
  })
}

function formatResultCsv({ columns, rows }: SqlResult, isRaw: boolean): string {
  const cells = rows.map((row) => row.map((cell) => (typeof cell === 'string' ? toTerminalText(cell) : cell)))
  return formatCsv(columns.map(toTerminalText), cells, { lineEnd: '\n', quotesEveryCell: false, isRaw })
}

/** Keeps tabs and line breaks. Other control characters, and a lone CR, could drive the terminal. */
function toTerminalText(text: string): string {
  return text.replace(/[^\t\r\n -~]+|\r(?!\n)/g, (run) => replaceUnprintable(run, () => '?'))
}
