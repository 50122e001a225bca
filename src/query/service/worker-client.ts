import { once } from 'node:events'
import { join } from 'node:path'
import { Worker } from 'node:worker_threads'
import { ApiError, apiErrors } from '../../model/messages/errors.ts'
import { BUNDLE_DIR } from '../../platform/daemon/supervisor.ts'
import type { QueryResponse } from '../core/handler.ts'
import type { ServerLocation, TimedQuery } from './executor.ts'
import type { WorkerReply } from './worker.ts'

/** An answer takes so many seconds at most, and its thread so much memory, in MiB. */
const LIMITS = { seconds: 30, memory: 1024 }
/**
 * How often it is looked how much the thread has, in milliseconds, and what there is beyond the limit, in
 * MiB. V8 mostly ends the whole process where a thread comes to the end of its heap.
 */
const LOOK_MS = 250
const BEYOND = 2048
/**
 * Without a question for so long another thread takes the place of the one that answered, in milliseconds: so
 * the memory of a long answer is free again. A new one has 60 MB.
 */
const IDLE_MS = 60_000

/**
 * Has questions answered by a thread of their own, one at a time and within limits. Those of the past take
 * long where a host changed all the time, those that compare hosts where one pushed what takes long to
 * compare. Whoever asks how it is now must not wait for that. The first question starts the thread, which
 * takes 0.3 s of a core; from then on there is one.
 */
export class QueryWorker {
  private readonly place: ServerLocation
  private readonly limits: typeof LIMITS
  private readonly program: string
  private thread: Worker | undefined
  private last: Promise<unknown> = Promise.resolve()
  private idle: NodeJS.Timeout | undefined
  private closed = false

  /** @param program what the thread runs */
  constructor(place: ServerLocation, limits = LIMITS, program = join(BUNDLE_DIR, 'netqd-worker.js')) {
    this.place = place
    this.limits = limits
    this.program = program
  }

  /** Rejects with Declined if it cannot be answered as it was asked. */
  execute(question: TimedQuery): Promise<QueryResponse> {
    const answered = this.last.then(() => this.ask(question))
    this.last = answered.catch(() => {})
    return answered
  }

  close(): void {
    this.closed = true
    this.end()
  }

  private async ask(question: TimedQuery): Promise<QueryResponse> {
    clearTimeout(this.idle)
    this.thread ??= this.started()
    this.thread.postMessage(question)
    const reply = await this.reply(this.thread)
    this.idle = setTimeout(() => this.renew(), IDLE_MS).unref()
    if ('answer' in reply) return reply.answer
    throw 'declined' in reply ? new ApiError(reply.declined) : new Error(reply.failed)
  }

  private renew(): void {
    this.end()
    if (!this.closed) this.thread = this.started()
  }

  private end(): void {
    clearTimeout(this.idle)
    void this.thread?.terminate()
    this.thread = undefined
  }

  private started(): Worker {
    const thread = new Worker(this.program, {
      workerData: this.place,
      resourceLimits: { maxOldGenerationSizeMb: this.limits.memory + BEYOND },
    })
    // One that ends between two questions harms nobody: the next has another.
    thread.on('error', () => {})
    thread.once('exit', () => {
      if (this.thread === thread) this.thread = undefined
    })
    return thread
  }

  private async reply(thread: Worker): Promise<WorkerReply> {
    const { seconds, memory } = this.limits
    const over = new AbortController()
    const giveUp = (limit: string) => over.abort(new ApiError(apiErrors.create('takes-long', { limit })))
    // Neither keeps netqd from ending.
    const late = setTimeout(() => giveUp(`${seconds} s`), 1000 * seconds).unref()
    const looking = setInterval(async () => {
      // One that ends meanwhile says nothing.
      const heap = await thread.getHeapStatistics().catch(() => undefined)
      if (heap && heap.used_heap_size > memory * 2 ** 20) giveUp(`${memory} MiB`)
    }, LOOK_MS).unref()
    try {
      const [reply] = await once(thread, 'message', { signal: over.signal })
      return reply as WorkerReply
    } catch (error) {
      this.renew()
      throw over.signal.aborted ? over.signal.reason : error
    } finally {
      clearTimeout(late)
      clearInterval(looking)
    }
  }
}
