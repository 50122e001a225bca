import { constants, DatabaseSync, type StatementSync } from 'node:sqlite'
import { toSafeJson } from '../../base/text/format/json.ts'
import { SQLITE_COLUMN_TYPES, type SqlValue } from './types.ts'
import type { SqlViewFields } from './views.ts'

/** The first line sent to the netq-query process: the SQL, and the views that it may use. */
export interface SqlRequest {
  readonly sql: string
  readonly views: Readonly<Record<string, SqlViewFields>>
}

/** One line from netq-query. Messages come in the order of these fields; `problem` can replace any. */
export interface SqlEngineMessage {
  /** The fields to load, by view. The client then sends one SqlRowBatch per line, and an empty line. */
  readonly reads?: Readonly<Record<string, readonly string[]>>
  /** Sent with `reads`. True if the query scans rows more than once, as joins, subqueries and windows do. */
  readonly compares?: boolean
  readonly columns?: readonly string[]
  /** Sent with `columns`. The declared type of each, or null for a computed column. */
  readonly declared?: readonly (string | null)[]
  readonly rows?: readonly (readonly SqlValue[])[]
  /** The final message. True if the result was truncated. */
  readonly isCut?: boolean
  readonly problem?: string
  /** Sent with `problem` if the query ran out of memory or was not authorized. */
  readonly lacks?: 'memory' | 'rights'
}

/** Rows of one view, with the requested fields in order. With `copies`, one row stands for that many. */
export type SqlRowBatch = readonly [view: string, rows: readonly (readonly unknown[])[], copies?: number]

const MAX_RESULT_CHARS = 32 * 2 ** 20
const TARGET_LINE_CHARS = 2 ** 16
/** SQLite's limit on the length of a value. A row from a host can have a million bytes. */
const MAX_VALUE_BYTES = 64 * 2 ** 20

/** SQLite result codes. */
const SQLITE_AUTH = 23
const SQLITE_NOMEM = 7

/** Only reading and computing are allowed: no writes and no file access. */
const ALLOWED_ACTIONS: ReadonlySet<number> = new Set([
  constants.SQLITE_SELECT,
  constants.SQLITE_READ,
  constants.SQLITE_FUNCTION,
  constants.SQLITE_RECURSIVE,
])

/**
 * Runs one query over the rows that the client sends. It is synchronous and blocks only in `readLine`.
 * @param readLine returns undefined at the end of input
 */
export function serveSqlRequest(readLine: () => string | undefined, writeLine: (line: string) => void): void {
  const send = (message: SqlEngineMessage) => writeLine(`${toSafeJson(message)}\n`)
  const first = readLine()
  if (first === undefined) return
  try {
    const { sql, views } = JSON.parse(first) as SqlRequest
    const engine = new SqlEngine(views)
    const statement = engine.prepare(sql)
    send({ reads: engine.reads, compares: engine.compares })
    for (let line = readLine(); line !== ''; line = readLine()) {
      // The client has gone away.
      if (line === undefined) return
      engine.load(line)
    }
    sendResultRows(statement, send)
  } catch (error) {
    send(toProblemMessage(error))
  }
}

/** Returns the result columns of a query without running it. Throws if the SQL is invalid. */
export function listSelectedColumns({ sql, views }: SqlRequest): string[] {
  const columns = new SqlEngine(views).prepare(sql).columns()
  return columns.map(({ name }) => name)
}

function toProblemMessage(error: unknown): SqlEngineMessage {
  const { message, errcode } = error as Error & { errcode?: number }
  const lacks = errcode === SQLITE_AUTH ? 'rights' : errcode === SQLITE_NOMEM ? 'memory' : undefined
  return { problem: message, ...(lacks ? { lacks } : {}) }
}

class SqlEngine {
  readonly reads: Record<string, string[]> = {}
  compares = false
  private readonly database: DatabaseSync
  private readonly inserts = new Map<string, StatementSync>()
  private readonly views: SqlRequest['views']
  private isInternalStatement = true

  constructor(views: SqlRequest['views']) {
    this.views = views
    this.database = new DatabaseSync(':memory:', {
      limits: { length: MAX_VALUE_BYTES, exprDepth: 250, compoundSelect: 50 },
    })
    this.database.exec('pragma temp_store = memory')
    for (const [name, fields] of Object.entries(views)) {
      const columns = Object.entries(fields).map(([field, type]) => `"${field}" ${SQLITE_COLUMN_TYPES[type]}`)
      this.database.exec(`create table "${name}" (${columns.join(', ')})`)
    }
    this.database.setAuthorizer((action) =>
      this.isInternalStatement || ALLOWED_ACTIONS.has(action) ? constants.SQLITE_OK : constants.SQLITE_DENY,
    )
  }

  /** Throws if the SQL is invalid. */
  prepare(sql: string): StatementSync {
    this.isInternalStatement = false
    const statement = this.database.prepare(sql)
    if (sql.slice(statement.sourceSQL.length).trim() !== '')
      throw new Error('only one statement is allowed, with no trailing text')
    if (!/^\s*explain\b/i.test(sql)) this.collectReadFields(sql)
    statement.setReturnArrays(true)
    statement.setReadBigInts(true)
    return statement
  }

  /**
   * Inserts a serialized SqlRowBatch. SQLite parses it fastest: 0.8 µs per row with jsonb_each, and 1.7 µs
   * with json_each, which serializes each row again.
   */
  load(line: string): void {
    const name = line.slice(2, line.indexOf('"', 2))
    const copies = line.endsWith(']]') ? undefined : Number(line.slice(line.lastIndexOf(',') + 1, -1))
    if (copies === undefined) this.getInsert(name, (i) => `value ->> ${i}`, "jsonb_each(?, '$[1]')").run(line)
    // The values are constants here, which SQLite extracts once. It counts fastest through an array.
    else
      this.getInsert(name, (i) => `?1 ->> '$[1][0][${i}]'`, 'jsonb_each(?2)').run(
        line,
        `[${'0,'.repeat(copies - 1)}0]`,
      )
  }

  private getInsert(name: string, toValue: (position: number) => string, source: string): StatementSync {
    const known = this.inserts.get(name + source)
    if (known) return known
    const fields = this.reads[name]!
    this.isInternalStatement = true
    const insert = this.database.prepare(
      `insert into "${name}" (${fields.map((field) => `"${field}"`).join(', ')})
         select ${fields.map((_, i) => toValue(i)).join(', ')} from ${source}`,
    )
    this.isInternalStatement = false
    this.inserts.set(name + source, insert)
    return insert
  }

  /**
   * Finds the fields that the query reads from its bytecode (sqlite.org/opcode.html). The authorizer callback
   * is not enough, because it does not report the columns of `using` and `natural join`.
   */
  private collectReadFields(sql: string): void {
    const schema = this.database.prepare('select rootpage, name from sqlite_schema').all()
    const names = new Map(schema.map(({ rootpage, name }) => [rootpage, String(name)]))
    const program = this.database.prepare(`explain ${sql}`).all()
    this.compares = program.filter(({ opcode }) => opcode === 'OpenRead' || opcode === 'OpenDup').length > 1
    const columns = Map.groupBy(
      program.filter(({ opcode }) => opcode === 'Column'),
      ({ p1: cursor }) => cursor,
    )
    for (const { opcode, p1: cursor, p2: page } of program) {
      const name = opcode === 'OpenRead' ? names.get(page) : undefined
      if (name === undefined) continue
      const readFields = (columns.get(cursor) ?? []).flatMap(
        ({ p2 }) => Object.keys(this.views[name]!)[Number(p2)] ?? [],
      )
      // Always load one field, even if the query only counts rows.
      this.reads[name] = [...new Set(['hostname', ...(this.reads[name] ?? []), ...readFields])]
    }
  }
}

function sendResultRows(statement: StatementSync, send: (message: SqlEngineMessage) => void): void {
  const columns = statement.columns()
  send({ columns: columns.map(({ name }) => name), declared: columns.map(({ type }) => type) })
  let totalChars = 0
  let bufferedChars = 0
  let rows: SqlValue[][] = []
  for (const rawRow of statement.iterate() as Iterable<unknown>) {
    const row = (rawRow as unknown[]).map(toSqlValue)
    const length = row.reduce<number>((sum, value) => sum + String(value).length + 1, 0)
    totalChars += length
    if (totalChars > MAX_RESULT_CHARS) break
    bufferedChars += length
    rows.push(row)
    if (bufferedChars < TARGET_LINE_CHARS) continue
    send({ rows })
    rows = []
    bufferedChars = 0
  }
  send({ rows })
  send({ isCut: totalChars > MAX_RESULT_CHARS })
}

/** Converts blobs and integers that JSON cannot represent to strings. */
function toSqlValue(value: unknown): SqlValue {
  if (typeof value === 'bigint') return Number.isSafeInteger(Number(value)) ? Number(value) : String(value)
  if (value instanceof Uint8Array) return Buffer.from(value).toString('hex')
  return value as SqlValue
}
