import { ApiError } from '../../model/messages/errors.ts'
import { queryWarnings as allNotes, type Warning } from '../../model/messages/warnings.ts'
import { builtinQueries } from '../../model/queries/specs.ts'
import type { SqlColumn } from '../../model/queries/sql-column.ts'
import { formatCell } from '../../tables/core/columns.ts'
import { stringArgument } from '../../tables/core/filters.ts'
import { toPrintable, truncatePrintable } from '../../text/format/table.ts'
import { type QueryHandler, renderResultTable } from '../core/handler.ts'
import { createEnumSchema, stringSchema } from '../core/json-schema.ts'
import type { ResultTable } from '../core/result-table.ts'
import { runSqlInSandbox, type SqlResult } from './engine-client.ts'
import { SqlLoader, type SqlLoadSummary } from './loader.ts'
import { translateNetql } from './netql.ts'
import { inferColumnType, SQLITE_COLUMN_TYPES, sqlValueToJson } from './types.ts'
import { sqlFieldsByView } from './views.ts'

/** SQL over the tables as they are, or were, and over what changed (docs/decisions/32-sql.md). */
export const sqlHandler: QueryHandler = {
  name: builtinQueries.query.name,
  command: {
    line: builtinQueries.query,
    records: {
      name: 'query',
      fields: {},
      extraFields: {
        columns: {
          type: 'array',
          items: {
            type: 'object',
            properties: { name: stringSchema, type: createEnumSchema(...Object.keys(SQLITE_COLUMN_TYPES)) },
          },
        },
      },
    },
  },
  async execute(asked, from, at) {
    let about: SqlLoadSummary | undefined
    const answered = (sql: string) =>
      runSqlInSandbox({ sql, views: sqlFieldsByView }, async (reads, put) => {
        about = await new SqlLoader(asked, from, at).load(reads, put)
      })
    const typed = stringArgument(asked.args, 'sql') ?? ''
    const readAs: Warning[] = []
    // What is SQL is taken as that.
    const found = await answered(typed).catch((error: unknown) => {
      const sql = translateNetql(typed)
      if (!namesUnknown(error) || sql === typed) throw error
      readAs.push(
        allNotes.create('read-as-netql', {
          sql: truncatePrintable(toPrintable(sql.replace(/\s+/g, ' ')), 500),
        }),
      )
      return answered(sql)
    })
    const { health, unreadable, isTruncated } = about!
    const cut = found.isTruncated ? [allNotes.create('query-cut', { rows: found.rows.length })] : []
    const notes = [...readAs, ...about!.warnings, ...cut]
    if (asked.args.csv === true) return { text: csvOf(found), warnings: notes }
    const columns = columnsOf(found)
    const answer = renderResultTable(
      listingOf(found, columns, isTruncated),
      asked,
      notes,
      health,
      at,
      unreadable,
    )
    return 'json' in answer ? { ...answer, json: { columns, ...answer.json } } : answer
  },
}

/** Whether a query names what is not there; so it does with a text in double quotes. */
const namesUnknown = (error: unknown) =>
  error instanceof ApiError &&
  error.reason.code === 'bad-query' &&
  /^no such /.test(error.reason.facts.problem)

function columnsOf({ columns, declaredTypes, rows }: SqlResult): SqlColumn[] {
  return distinctNames(columns).map((name, i) => ({
    name,
    type: inferColumnType(
      declaredTypes[i] ?? null,
      rows.map((row) => row[i] ?? null),
    ),
  }))
}

function listingOf(
  { columns: headers, rows, isTruncated }: SqlResult,
  columns: readonly SqlColumn[],
  isMissing: boolean,
): ResultTable {
  return {
    name: 'query',
    count: rows.length,
    isTruncated: isTruncated || isMissing,
    headers: headers,
    cells: () => rows.map((row) => row.map(formatCell)),
    records: () =>
      rows.map((row) =>
        Object.fromEntries(columns.map(({ name, type }, i) => [name, sqlValueToJson(row[i] ?? null, type)])),
      ),
  }
}

/** Two columns may have one name: in JSON the second `hostname` is `hostname:2`. */
function distinctNames(columns: readonly string[]): string[] {
  const seen = new Map<string, number>()
  return columns.map((column) => {
    const times = (seen.get(column) ?? 0) + 1
    seen.set(column, times)
    return times === 1 ? column : `${column}:${times}`
  })
}

/** As RFC 4180 has it, but for the ends of lines, which are those of Unix. */
function csvOf({ columns, rows }: SqlResult): string {
  const cellIn = (cell: string) => (/[",]/.test(cell) ? `"${cell.replaceAll('"', '""')}"` : cell)
  const lines = [columns, ...rows.map((row) => row.map(formatCell))]
  return lines.map((cells) => `${cells.map((cell) => cellIn(toPrintable(cell))).join(',')}\n`).join('')
}
