import { join } from 'node:path'
import { Worker } from 'node:worker_threads'
import { ConfigError, type ConfigIssue } from '../../base/config/config-error.ts'
import { ChannelError } from '../../base/platform/channel/channel.ts'
import { ThreadChannel } from '../../base/platform/channel/thread-channel.ts'
import { BUNDLE_DIR } from '../../base/platform/install-location.ts'
import { ApiError, apiErrors } from '../../protocol/messages/errors.ts'
import type { ParsedUpload, UploadKind } from './parsers.ts'

/** The time is below the 60 s for which the CLI waits. */
const PARSE_LIMITS = { timeoutMs: 30_000, heapMiB: 512 }
/** Starting a thread takes far longer than parsing a usual file, and one console edit parses several. */
const IDLE_THREAD_MS = 15_000

type TaskKind = UploadKind | 'configuration'

export interface ParseCalls {
  readonly request: { readonly kind: TaskKind; readonly path: string; readonly text: string }
  readonly reply: { readonly result: object } | { readonly issues: readonly ConfigIssue[] }
}

const ADVICE_BY_KIND: Readonly<Record<TaskKind, string>> = {
  configuration: 'apply one section at a time',
  blueprint: 'remove everything but the links from the file',
  intent: 'replace long lists with labels or prefixes',
}

/** Files are parsed one at a time, so that the memory limit holds for all requests together. */
let queue: Promise<unknown> = Promise.resolve()

interface ParseThread {
  readonly channel: ThreadChannel<ParseCalls>
  readonly worker: Worker
  readonly heapMiB: number
  idleTimer?: NodeJS.Timeout
}

let lastThread: ParseThread | undefined

/** Returns the thread of the last file if it still runs with this limit, or else a new one. */
async function acquireThread(heapMiB: number): Promise<ParseThread> {
  clearTimeout(lastThread?.idleTimer)
  if (lastThread?.heapMiB !== heapMiB || lastThread.channel.endError) {
    await lastThread?.channel.close()
    const worker = new Worker(join(BUNDLE_DIR, 'cts-parse-worker.js'), {
      resourceLimits: { maxOldGenerationSizeMb: heapMiB },
    })
    lastThread = { channel: new ThreadChannel<ParseCalls>(worker), worker, heapMiB }
  }
  lastThread.worker.ref()
  return lastThread
}

/** Ends the thread, which frees its memory, unless another file follows soon. */
function releaseThread(thread: ParseThread): void {
  thread.worker.unref()
  thread.idleTimer = setTimeout(() => void thread.channel.close(), IDLE_THREAD_MS).unref()
}

/** Parses the file of a request. Throws an ApiError that lists its mistakes. */
export async function parseUpload<K extends UploadKind>(
  kind: K,
  { file = `the ${kind}`, text }: { readonly file?: string | undefined; readonly text: string },
): Promise<ParsedUpload<K>> {
  return parseInWorker<ParsedUpload<K>>(kind, file, text).catch(rejectMistakes)
}

export function rejectMistakes(error: unknown): never {
  if (!(error instanceof ConfigError)) throw error
  const fields = error.issues.flatMap(({ field, message }) =>
    field === undefined ? [] : { field, problem: message },
  )
  const facts = { mistakes: error.lines, ...(fields.length > 0 && { fields }) }
  throw new ApiError(apiErrors.create('mistakes', facts), { cause: error })
}

/**
 * Parses a file in a thread, because cts-auth also runs the failover logic and must not stall.
 * @throws ConfigError if the file is invalid or exceeds a limit
 */
export function parseInWorker<Result extends object>(
  kind: TaskKind,
  path: string,
  text: string,
  { timeoutMs, heapMiB } = PARSE_LIMITS,
): Promise<Result> {
  // The time in the queue counts.
  const deadline = performance.now() + timeoutMs
  const result = queue.then(async () => {
    const thread = await acquireThread(heapMiB)
    try {
      const remainingMs = Math.max(0, deadline - performance.now())
      const reply = await thread.channel.call({ kind, path, text }, { timeoutMs: remainingMs })
      if ('issues' in reply) throw new ConfigError(reply.issues)
      return reply.result as Result
    } catch (error) {
      if (!(error instanceof ChannelError)) throw error
      const cause = error.cause as NodeJS.ErrnoException | undefined
      if (error.failure !== 'timeout' && cause?.code !== 'ERR_WORKER_OUT_OF_MEMORY') throw cause ?? error
      const limit = error.failure === 'timeout' ? `${timeoutMs / 1000} s` : `${heapMiB} MiB of memory`
      const message = `parsing needs more than ${limit}; ${ADVICE_BY_KIND[kind]}`
      throw new ConfigError([{ path, message }], { cause: error })
    } finally {
      releaseThread(thread)
    }
  })
  queue = result.catch(() => {})
  return result
}
