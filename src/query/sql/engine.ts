import { constants, DatabaseSync, type StatementSync } from 'node:sqlite'
import { toSafeJson } from '../../text/format/safe-json.ts'
import { SQLITE_COLUMN_TYPES, type SqlValue } from './types.ts'
import type { SqlViewFields } from './views.ts'

/** What the program netq-query is told first: the query, and what it may name with its fields. */
export interface SqlRequest {
  readonly sql: string
  readonly views: Readonly<Record<string, SqlViewFields>>
}

/** What it says: one of these a line, in this order, or a problem in the place of the next. */
export interface SqlEngineMessage {
  /**
   * The fields that the query reads. Rows of these are sent to it then: a Loaded a line, and an empty line.
   */
  readonly reads?: Readonly<Record<string, readonly string[]>>
  /** With `reads`: whether it goes through rows more than once, as a join, a subquery and a window do. */
  readonly compares?: boolean
  readonly columns?: readonly string[]
  /** With `columns`: the type of each as it was declared; null of one that is computed. */
  readonly declared?: readonly (string | null)[]
  readonly rows?: readonly (readonly SqlValue[])[]
  /** The end. Whether there are more rows. */
  readonly isCut?: boolean
  readonly problem?: string
  /** Of a problem: there is no memory for it, or no right to do it. */
  readonly lacks?: 'memory' | 'rights'
}

/** Rows of a view, with the fields that were asked for in their order. */
export type SqlRowBatch = readonly [view: string, rows: readonly (readonly unknown[])[]]

/** Letters of an answer, at most. */
const MAX_RESULT_CHARS = 32 * 2 ** 20
/** Letters of a line, about. */
const TARGET_LINE_CHARS = 2 ** 16
/** No text becomes longer, in bytes; a row that a host sends may have a million. */
const MAX_VALUE_BYTES = 64 * 2 ** 20

/** SQLite's numbers of what is not allowed, and of memory that is not there. */
const [SQLITE_AUTH, SQLITE_NOMEM] = [23, 7]

/** To read, and to compute: nothing that writes, or that knows of files. */
const ALLOWED_ACTIONS: ReadonlySet<number> = new Set([
  constants.SQLITE_SELECT,
  constants.SQLITE_READ,
  constants.SQLITE_FUNCTION,
  constants.SQLITE_RECURSIVE,
])

/**
 * Answers one query from the rows that it is sent. Nothing in here waits for anything but `next`.
 * @param readLine the next line that is sent; undefined: there is none any more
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
      // Nobody waits for the answer any more.
      if (line === undefined) return
      engine.load(line)
    }
    sendResultRows(statement, send)
  } catch (error) {
    send(toProblemMessage(error))
  }
}

/** The columns that a query would answer with. Throws what is wrong with it. */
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

  /** Throws what is wrong with it. */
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
   * @param line a Loaded. SQLite reads it, as it is the fastest at that: in 0.8 us a row, and 1.7 by
   * json_each, which makes a text of each row again
   */
  load(line: string): void {
    const name = line.slice(2, line.indexOf('"', 2))
    let insert = this.inserts.get(name)
    if (!insert) {
      const fields = this.reads[name]!
      const values = fields.map((_, i) => `value ->> ${i}`)
      this.isInternalStatement = true
      insert = this.database.prepare(
        `insert into "${name}" (${fields.map((field) => `"${field}"`).join(', ')})
           select ${values.join(', ')} from jsonb_each(?, '$[1]')`,
      )
      this.isInternalStatement = false
      this.inserts.set(name, insert)
    }
    insert.run(line)
  }

  /**
   * By the program that SQLite has made of the query (sqlite.org/opcode.html). Its authorizer is not told of
   * all that is read: not of the columns of `using` and `natural join`, which then found no rows.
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
      // Where only the number of rows matters, they need a field all the same.
      this.reads[name] = [...new Set(['hostname', ...(this.reads[name] ?? []), ...readFields])]
    }
  }
}

function sendResultRows(statement: StatementSync, send: (message: SqlEngineMessage) => void): void {
  const columns = statement.columns()
  send({ columns: columns.map(({ name }) => name), declared: columns.map(({ type }) => type) })
  let [totalChars, bufferedChars] = [0, 0]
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

/** As JSON has it: a number that it cannot have is a text. */
function toSqlValue(value: unknown): SqlValue {
  if (typeof value === 'bigint') return Number.isSafeInteger(Number(value)) ? Number(value) : String(value)
  if (value instanceof Uint8Array) return Buffer.from(value).toString('hex')
  return value as SqlValue
}
