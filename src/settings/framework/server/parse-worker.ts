import { once } from 'node:events'
import { join } from 'node:path'
import { Worker } from 'node:worker_threads'
import { ConfigError, type ConfigIssue } from '../../../config/yaml-validation.ts'
import { ApiError, apiErrors } from '../../../contracts/messages/errors.ts'
import type { UploadFileRequest } from '../../../contracts/protocol/local-api.ts'
import { BUNDLE_DIR } from '../../../platform/install-location.ts'
import type { ParsedUpload, UploadKind } from './upload-parsers.ts'

/** The time is below the 60 s for which the CLI waits. */
const PARSE_LIMITS = { timeoutMs: 30_000, heapMiB: 512 }

type TaskKind = UploadKind | 'configuration'

const ADVICE_BY_KIND: Readonly<Record<TaskKind, string>> = {
  configuration: 'apply one section at a time',
  blueprint: 'remove everything but the links from the file',
  intent: 'replace long lists with labels or prefixes',
}

/** Files are parsed one at a time, so that the memory limit holds for all requests together. */
let queue: Promise<unknown> = Promise.resolve()

/** Parses the file of a request. Throws an ApiError that lists its mistakes. */
export async function parseUpload<K extends UploadKind>(
  kind: K,
  { file, text }: UploadFileRequest,
): Promise<ParsedUpload<K>> {
  if (typeof text !== 'string') throw new ApiError(apiErrors.create('file-missing'))
  const path = typeof file === 'string' ? file : `the ${kind}`
  return parseInWorker<ParsedUpload<K>>(kind, path, text).catch(rejectMistakes)
}

export function rejectMistakes(error: unknown): never {
  if (!(error instanceof ConfigError)) throw error
  throw new ApiError(apiErrors.create('mistakes', { mistakes: error.lines }), { cause: error })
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
  const signal = AbortSignal.timeout(timeoutMs)
  const result = queue.then(async () => {
    const worker = new Worker(join(BUNDLE_DIR, 'cts-parse-worker.js'), {
      workerData: { kind, path, text },
      resourceLimits: { maxOldGenerationSizeMb: heapMiB },
    })
    // An error after the first outcome must not end the daemon.
    worker.on('error', () => {})
    try {
      const [reply] = (await once(worker, 'message', { signal })) as [
        Result | { readonly issues: ConfigIssue[] },
      ]
      if ('issues' in reply) throw new ConfigError(reply.issues)
      return reply
    } catch (error) {
      const { code } = error as NodeJS.ErrnoException
      if (code !== 'ABORT_ERR' && code !== 'ERR_WORKER_OUT_OF_MEMORY') throw error
      const limit = code === 'ABORT_ERR' ? `${timeoutMs / 1000} s` : `${heapMiB} MiB of memory`
      const message = `parsing needs more than ${limit}; ${ADVICE_BY_KIND[kind]}`
      throw new ConfigError([{ path, message }], { cause: error })
    } finally {
      await worker.terminate()
    }
  })
  queue = result.catch(() => {})
  return result
}
