import { once } from 'node:events'
import { join } from 'node:path'
import { Worker } from 'node:worker_threads'
import { ApiError, apiErrors } from '../../model/messages/errors.ts'
import { BUNDLE_DIR } from '../../platform/daemon/supervisor.ts'
import type { QueryResponse } from '../core/handler.ts'
import type { ServerLocation, TimedQuery } from './executor.ts'
import type { WorkerReply } from './worker.ts'

/** Time limit per query, and heap limit in MiB. */
const DEFAULT_LIMITS = { seconds: 30, memory: 1024 }
/**
 * The heap is polled and V8's own limit is set well above ours, because V8 usually aborts the whole process
 * when a worker runs out of heap.
 */
const HEAP_POLL_INTERVAL_MS = 250
const HEAP_HEADROOM_MIB = 2048
/** An idle thread is replaced, to free the memory of a large query. A new thread uses 60 MB. */
const IDLE_RESTART_MS = 60_000

/**
 * Runs queries in a worker thread, with time and heap limits, so that slow history and check queries do not
 * block live ones. The first query starts the thread, which costs 0.3 s of CPU.
 */
export class QueryWorker {
  private readonly location: ServerLocation
  private readonly limits: typeof DEFAULT_LIMITS
  private readonly scriptPath: string
  private thread: Worker | undefined
  private last: Promise<unknown> = Promise.resolve()
  private idleTimer: NodeJS.Timeout | undefined
  private closed = false

  constructor(
    location: ServerLocation,
    limits = DEFAULT_LIMITS,
    scriptPath = join(BUNDLE_DIR, 'netqd-worker.js'),
  ) {
    this.location = location
    this.limits = limits
    this.scriptPath = scriptPath
  }

  /** Rejects with an API error if the query is invalid or exceeds a limit. */
  execute(query: TimedQuery): Promise<QueryResponse> {
    const response = this.last.then(() => this.dispatch(query))
    this.last = response.catch(() => {})
    return response
  }

  close(): void {
    this.closed = true
    this.stopThread()
  }

  private async dispatch(query: TimedQuery): Promise<QueryResponse> {
    clearTimeout(this.idleTimer)
    this.thread ??= this.startThread()
    this.thread.postMessage(query)
    const reply = await this.waitForReply(this.thread)
    this.idleTimer = setTimeout(() => this.restartThread(), IDLE_RESTART_MS).unref()
    if ('response' in reply) return reply.response
    throw 'apiError' in reply ? new ApiError(reply.apiError) : new Error(reply.failure)
  }

  private restartThread(): void {
    this.stopThread()
    if (!this.closed) this.thread = this.startThread()
  }

  private stopThread(): void {
    clearTimeout(this.idleTimer)
    void this.thread?.terminate()
    this.thread = undefined
  }

  private startThread(): Worker {
    const thread = new Worker(this.scriptPath, {
      workerData: this.location,
      resourceLimits: { maxOldGenerationSizeMb: this.limits.memory + HEAP_HEADROOM_MIB },
    })
    // A thread that dies between queries is harmless: the next query starts a new one.
    thread.on('error', () => {})
    thread.once('exit', () => {
      if (this.thread === thread) this.thread = undefined
    })
    return thread
  }

  private async waitForReply(thread: Worker): Promise<WorkerReply> {
    const { seconds, memory } = this.limits
    const controller = new AbortController()
    const abort = (limit: string) => controller.abort(new ApiError(apiErrors.create('takes-long', { limit })))
    // Neither timer keeps netqd alive.
    const deadlineTimer = setTimeout(() => abort(`${seconds} s`), 1000 * seconds).unref()
    const heapTimer = setInterval(async () => {
      // This fails if the thread has exited meanwhile.
      const heap = await thread.getHeapStatistics().catch(() => undefined)
      if (heap && heap.used_heap_size > memory * 2 ** 20) abort(`${memory} MiB`)
    }, HEAP_POLL_INTERVAL_MS).unref()
    try {
      const [reply] = await once(thread, 'message', { signal: controller.signal })
      return reply as WorkerReply
    } catch (error) {
      this.restartThread()
      throw controller.signal.aborted ? controller.signal.reason : error
    } finally {
      clearTimeout(deadlineTimer)
      clearInterval(heapTimer)
    }
  }
}
