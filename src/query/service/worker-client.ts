import { once } from 'node:events'
import { join } from 'node:path'
import { Worker } from 'node:worker_threads'
import { ApiError, apiErrors } from '../../model/messages/errors.ts'
import { BUNDLE_DIR } from '../../platform/daemon/supervisor.ts'
import type { QueryResponse } from '../core/handler.ts'
import type { ServerLocation, TimedQuery } from './executor.ts'
import type { WorkerReply } from './worker.ts'

/** An answer takes so many seconds at most, and its thread so much memory, in MiB. */
const DEFAULT_LIMITS = { seconds: 30, memory: 1024 }
/**
 * How often it is looked how much the thread has, in milliseconds, and what there is beyond the limit, in
 * MiB. V8 mostly ends the whole process where a thread comes to the end of its heap.
 */
const HEAP_POLL_INTERVAL_MS = 250
const HEAP_HEADROOM_MIB = 2048
/**
 * Without a question for so long another thread takes the place of the one that answered, in milliseconds: so
 * the memory of a long answer is free again. A new one has 60 MB.
 */
const IDLE_RESTART_MS = 60_000

/**
 * Has questions answered by a thread of their own, one at a time and within limits. Those of the past take
 * long where a host changed all the time, those that compare hosts where one pushed what takes long to
 * compare. Whoever asks how it is now must not wait for that. The first question starts the thread, which
 * takes 0.3 s of a core; from then on there is one.
 */
export class QueryWorker {
  private readonly location: ServerLocation
  private readonly limits: typeof DEFAULT_LIMITS
  private readonly scriptPath: string
  private thread: Worker | undefined
  private last: Promise<unknown> = Promise.resolve()
  private idleTimer: NodeJS.Timeout | undefined
  private closed = false

  /** @param scriptPath what the thread runs */
  constructor(
    location: ServerLocation,
    limits = DEFAULT_LIMITS,
    scriptPath = join(BUNDLE_DIR, 'netqd-worker.js'),
  ) {
    this.location = location
    this.limits = limits
    this.scriptPath = scriptPath
  }

  /** Rejects with Declined if it cannot be answered as it was asked. */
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
    if ('answer' in reply) return reply.response
    throw 'declined' in reply ? new ApiError(reply.apiError) : new Error(reply.failure)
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
    // One that ends between two questions harms nobody: the next has another.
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
    // Neither keeps netqd from ending.
    const deadlineTimer = setTimeout(() => abort(`${seconds} s`), 1000 * seconds).unref()
    const heapTimer = setInterval(async () => {
      // One that ends meanwhile says nothing.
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
