import { once } from 'node:events'
import { join } from 'node:path'
import { Worker } from 'node:worker_threads'
import type { CablingBlueprint } from '../../../config/cabling-blueprint.ts'
import { ConfigError, type ConfigIssue } from '../../../config/yaml-validation.ts'
import { BUNDLE_DIR } from '../../../platform/install-location.ts'

/** The time is below the 60 s for which the CLI waits. */
const PARSE_LIMITS = { timeoutMs: 30_000, heapMiB: 512 }

/** Files are parsed one at a time, so that the memory limit holds for all requests together. */
let queue: Promise<unknown> = Promise.resolve()

/**
 * Parses a blueprint in a thread, because cts-auth also runs the failover logic and must not stall.
 * @throws ConfigError if the file is invalid or exceeds a limit
 */
export function parseBlueprintInWorker(
  path: string,
  text: string,
  { timeoutMs, heapMiB } = PARSE_LIMITS,
): Promise<CablingBlueprint> {
  const signal = AbortSignal.timeout(timeoutMs)
  const result = queue.then(async () => {
    const worker = new Worker(join(BUNDLE_DIR, 'cts-blueprint-worker.js'), {
      workerData: { path, text },
      resourceLimits: { maxOldGenerationSizeMb: heapMiB },
    })
    // An error after the first outcome must not end the daemon.
    worker.on('error', () => {})
    try {
      const [reply] = (await once(worker, 'message', { signal })) as [
        CablingBlueprint | { readonly issues: ConfigIssue[] },
      ]
      if ('issues' in reply) throw new ConfigError(reply.issues)
      return reply
    } catch (error) {
      const { code } = error as NodeJS.ErrnoException
      if (code !== 'ABORT_ERR' && code !== 'ERR_WORKER_OUT_OF_MEMORY') throw error
      const limit = code === 'ABORT_ERR' ? `${timeoutMs / 1000} s` : `${heapMiB} MiB of memory`
      const message = `parsing needs more than ${limit}; remove everything but the links from the file`
      throw new ConfigError([{ path, message }], { cause: error })
    } finally {
      await worker.terminate()
    }
  })
  queue = result.catch(() => {})
  return result
}
