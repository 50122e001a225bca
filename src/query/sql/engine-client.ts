import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { setImmediate as yieldToEventLoop } from 'node:timers/promises'
import { ApiError, apiErrors } from '../../contracts/messages/errors.ts'
import { BUNDLE_DIR } from '../../platform/daemon/supervisor.ts'
import type { SqlEngineMessage, SqlRequest, SqlRowBatch } from './engine.ts'
import type { SqlValue } from './types.ts'

/** Time limit and memory limit in MiB per query, including the loading of its rows. */
const DEFAULT_LIMITS = { seconds: 25, memory: 512 }
const ROWS_PER_BATCH = 2000
/** A longer batch is split, because SQLite limits the length of a value. */
const MAX_BATCH_CHARS = 4 * 2 ** 20
/** The engine inserts this backlog while the caller reads the next rows. */
const MAX_UNSENT_BYTES = 4 * 2 ** 20

export interface SqlResult {
  readonly columns: readonly string[]
  /** The SQLite type of each column, or null for a computed column. */
  readonly declaredTypes: readonly (string | null)[]
  readonly rows: readonly (readonly SqlValue[])[]
  readonly isTruncated: boolean
  /** True if a result row may depend on the rows of several hosts. */
  readonly comparesRows: boolean
}

/** Sends rows of a view to the engine. Rejects if the engine has exited. */
export type ViewRowSender = (...batch: SqlRowBatch) => Promise<void>

/**
 * Runs SQL in a short-lived, unprivileged child process. Rejects with an API error if the SQL is invalid or
 * exceeds a limit.
 * @param load sends the rows of each view, with the requested fields in order
 */
export async function runSqlInSandbox(
  query: SqlRequest,
  load: (reads: Readonly<Record<string, readonly string[]>>, sendRows: ViewRowSender) => Promise<void>,
  limits = DEFAULT_LIMITS,
): Promise<SqlResult> {
  const { seconds, memory } = limits
  const scriptPath = join(BUNDLE_DIR, 'netq-query.js')
  // The CPU limit ends an orphaned child; normally the timer below kills it first.
  const child = spawn(process.execPath, [scriptPath, String(2 * seconds), String(memory)], {
    env: {},
    cwd: '/',
    stdio: ['pipe', 'pipe', 'ignore'],
  })
  let hasTimedOut = false
  const timer = setTimeout(() => {
    hasTimedOut = true
    child.kill('SIGKILL')
  }, 1000 * seconds)
  // Spawn and pipe errors are reported through the child's exit.
  child.stdin.on('error', () => {})
  child.on('error', () => {})
  const closed = new Promise((resolve) => child.once('close', resolve))
  const lines = createInterface({ input: child.stdout })[Symbol.asyncIterator]()
  const createLimitError = () =>
    new ApiError(apiErrors.create('takes-long', { limit: hasTimedOut ? `${seconds} s` : `${memory} MiB` }))
  /** A signal means that the child exceeded a limit. Any other early exit is a bug. */
  const explainExit = async () => {
    await closed
    return child.signalCode
      ? createLimitError()
      : new Error(`netq-query exited unexpectedly with status ${child.exitCode}`)
  }
  const receive = async (): Promise<SqlEngineMessage> => {
    const { value, done } = await lines.next()
    // A child that is killed while it writes leaves a partial last line.
    const message = done ? undefined : parseMessage(value)
    if (!message) throw await explainExit()
    const { problem, lacks } = message
    if (problem === undefined) return message
    if (lacks === 'memory') throw createLimitError()
    throw new ApiError(
      lacks === 'rights' ? apiErrors.create('only-select') : apiErrors.create('bad-query', { problem }),
    )
  }
  const send = async (text: string) => {
    child.stdin.write(text)
    // A backlog is written only while the event loop runs.
    if (child.stdin.writableLength === 0) return
    if (child.stdin.writableLength <= MAX_UNSENT_BYTES) await yieldToEventLoop()
    else await Promise.race([once(child.stdin, 'drain').catch(() => closed), closed])
  }
  const sendBatch: ViewRowSender = async (...batch) => {
    const [view, rows] = batch
    // The engine's last message, or its exit status, says why it stopped early.
    while (child.exitCode !== null || child.signalCode !== null) await receive()
    const text = `${JSON.stringify(batch)}\n`
    if (text.length <= MAX_BATCH_CHARS || rows.length === 1) return send(text)
    await sendInBatches(
      view,
      rows,
      Math.max(1, Math.floor((rows.length * MAX_BATCH_CHARS) / text.length / 2)),
    )
  }
  const sendInBatches = async (view: string, rows: SqlRowBatch[1], batchRows: number) => {
    for (let offset = 0; offset < rows.length; offset += batchRows)
      await sendBatch(view, rows.slice(offset, offset + batchRows))
  }
  try {
    await send(`${JSON.stringify(query)}\n`)
    const { reads = {}, compares = false } = await receive()
    await load(reads, (view, rows, copies) =>
      copies === undefined ? sendInBatches(view, rows, ROWS_PER_BATCH) : sendBatch(view, rows, copies),
    )
    await send('\n')
    const { columns = [], declared = [] } = await receive()
    const rows: (readonly SqlValue[])[] = []
    for (;;) {
      const { rows: batch = [], isCut } = await receive()
      if (isCut !== undefined)
        return { columns, declaredTypes: declared, rows, isTruncated: isCut, comparesRows: compares }
      for (const row of batch) rows.push(row)
    }
  } finally {
    clearTimeout(timer)
    child.kill('SIGKILL')
    await closed
  }
}

function parseMessage(line: string): SqlEngineMessage | undefined {
  try {
    return JSON.parse(line) as SqlEngineMessage
  } catch {
    return undefined
  }
}
