import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { ApiError, apiErrors } from '../../model/messages/errors.ts'
import { BUNDLE_DIR } from '../../platform/daemon/supervisor.ts'
import type { SqlEngineMessage, SqlRequest, SqlRowBatch } from './engine.ts'
import type { SqlValue } from './types.ts'

/** What a query may take, with all that is loaded for it; of memory in MiB. */
const DEFAULT_LIMITS = { seconds: 25, memory: 512 }
/** Rows that are sent at a time. */
const ROWS_PER_BATCH = 500

export interface SqlResult {
  readonly columns: readonly string[]
  /** The type of each as SQLite has it; null of one that is computed. */
  readonly declaredTypes: readonly (string | null)[]
  readonly rows: readonly (readonly SqlValue[])[]
  /** Whether there are more. */
  readonly isTruncated: boolean
  /** Whether one row may follow from those of several hosts. */
  readonly comparesRows: boolean
}

/** Sends rows of a view. Rejects if nobody takes them any more. */
export type SendRows = (view: string, rows: SqlRowBatch[1]) => Promise<void>

/**
 * Has a query answered by a process of its own, which has no rights and ends with it. Rejects with Declined
 * if it is no query, or takes more than there is for it.
 * @param load puts the rows of these fields, in their order
 */
export async function runSqlInSandbox(
  query: SqlRequest,
  load: (reads: Readonly<Record<string, readonly string[]>>, sendRows: SendRows) => Promise<void>,
  limits = DEFAULT_LIMITS,
): Promise<SqlResult> {
  const { seconds, memory } = limits
  const scriptPath = join(BUNDLE_DIR, 'netq-query.js')
  // The limit of its processor is for one that nobody is left to end.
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
  // Why it does not read, or does not begin, is told by its end.
  child.stdin.on('error', () => {})
  child.on('error', () => {})
  const closed = new Promise((resolve) => child.once('close', resolve))
  const lines = createInterface({ input: child.stdout })[Symbol.asyncIterator]()
  const createLimitError = () =>
    new ApiError(apiErrors.create('takes-long', { limit: hasTimedOut ? `${seconds} s` : `${memory} MiB` }))
  /** The kernel ends it where it takes too much; by itself it ends only by a fault. */
  const explainExit = async () => {
    await closed
    return child.signalCode
      ? createLimitError()
      : new Error(`netq-query exited unexpectedly with status ${child.exitCode}`)
  }
  const receive = async (): Promise<SqlEngineMessage> => {
    const { value, done } = await lines.next()
    if (done) throw await explainExit()
    const message = JSON.parse(value) as SqlEngineMessage
    const { problem, lacks } = message
    if (problem === undefined) return message
    if (lacks === 'memory') throw createLimitError()
    throw new ApiError(
      lacks === 'rights' ? apiErrors.create('only-select') : apiErrors.create('bad-query', { problem }),
    )
  }
  const send = async (text: string) => {
    if (!child.stdin.write(text)) await Promise.race([once(child.stdin, 'drain'), closed])
    if (child.exitCode !== null || child.signalCode !== null) throw await explainExit()
  }
  try {
    await send(`${JSON.stringify(query)}\n`)
    const { reads = {}, compares = false } = await receive()
    await load(reads, async (view, rows) => {
      for (let offset = 0; offset < rows.length; offset += ROWS_PER_BATCH)
        await send(
          `${JSON.stringify([view, rows.slice(offset, offset + ROWS_PER_BATCH)] satisfies SqlRowBatch)}\n`,
        )
    })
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
