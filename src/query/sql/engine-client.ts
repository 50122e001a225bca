import { spawn } from 'node:child_process'
import { join } from 'node:path'
import type { ChannelError } from '../../base/platform/channel/channel.ts'
import { ChildChannel } from '../../base/platform/channel/child-channel.ts'
import { BUNDLE_DIR } from '../../base/platform/daemon/supervisor.ts'
import { ApiError, apiErrors } from '../../protocol/messages/errors.ts'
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
  const channel = new ChildChannel<SqlRequest, SqlEngineMessage>(child)
  const timer = setTimeout(() => channel.close('timeout'), 1000 * seconds)
  const createLimitError = (limit: string) => new ApiError(apiErrors.create('takes-long', { limit }))
  /** A signal means that the child exceeded a limit. Any other early exit is a bug. */
  const explainFailure = (error: ChannelError): never => {
    if (error.failure === 'timeout') throw createLimitError(`${seconds} s`)
    if (error.failure === 'invalid') throw error
    if (child.signalCode) throw createLimitError(`${memory} MiB`)
    throw new Error(`netq-query exited unexpectedly with status ${child.exitCode}`)
  }
  const receive = async (): Promise<SqlEngineMessage> => {
    const message = await channel.receive().catch(explainFailure)
    const { problem, lacks } = message
    if (problem === undefined) return message
    if (lacks === 'memory') throw createLimitError(`${memory} MiB`)
    throw new ApiError(
      lacks === 'rights' ? apiErrors.create('only-select') : apiErrors.create('bad-query', { problem }),
    )
  }
  const sendBatch: ViewRowSender = async (...batch) => {
    const [view, rows] = batch
    // The engine's last message, or its exit status, says why it stopped early.
    while (channel.endError) await receive()
    const text = JSON.stringify(batch)
    if (text.length < MAX_BATCH_CHARS || rows.length === 1) {
      channel.sendLine(text)
      return channel.drain(MAX_UNSENT_BYTES)
    }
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
    channel.send(query)
    const { reads = {}, compares = false } = await receive()
    await load(reads, (view, rows, copies) =>
      copies === undefined ? sendInBatches(view, rows, ROWS_PER_BATCH) : sendBatch(view, rows, copies),
    )
    channel.sendLine('')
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
    await channel.close()
  }
}
