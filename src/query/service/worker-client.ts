import { on } from 'node:events'
import { join } from 'node:path'
import { Readable } from 'node:stream'
import type { ReadableStream } from 'node:stream/web'
import { Worker } from 'node:worker_threads'
import { ApiError, apiErrors } from '../../contracts/messages/errors.ts'
import { UnexpectedError } from '../../http/unexpected-error.ts'
import { BUNDLE_DIR } from '../../platform/daemon/supervisor.ts'
import { describeUnexpectedError, type Logger } from '../../platform/log.ts'
import type { SerializedQueryResult } from '../core/handler.ts'
import type { ScrapeRequest } from '../metrics/scrape.ts'
import type { ServerPathsAndAddress, TimestampedQuery } from './executor.ts'
import { type IndexSelector, serveIndexProxy } from './index-proxy.ts'
import type { WorkerQueryResult, WorkerReply, WorkerScrapeResult, WorkerTask } from './worker.ts'

/** Time limit per query, and heap limit in MiB. */
export const DEFAULT_LIMITS: { seconds: number; memory: number; idleMs?: number } = {
  seconds: 50,
  memory: 1024,
}

/** The model grows with the network, by about 100 MiB for 1,000 hosts. A server's RAM is sized for that. */
export const getModelHeapMib = (usableBytes: number): number =>
  Math.max(DEFAULT_LIMITS.memory, Math.floor(usableBytes / 4 / 2 ** 20))

/**
 * The heap is polled and V8's own limit is set well above ours, because V8 usually aborts the whole process
 * when a worker runs out of heap.
 */
const HEAP_POLL_INTERVAL_MS = 250
const HEAP_HEADROOM_MIB = 2048
/** With V8's default, any long scan grows each thread by over 100 MB of garbage. */
const YOUNG_HEAP_MIB = 48
/** An idle thread ends, to return its memory. */
const IDLE_STOP_MS = 60_000
/** A streamed result that no client reads to its end is released after this time. */
const MAX_STREAM_MS = 600_000

/**
 * Runs queries in a worker thread, with time and heap limits, so that slow history and check queries do not
 * block live ones. The first query starts the thread, which costs 0.3 s of CPU.
 */
export class QueryWorker {
  /** Without it, the thread scans. */
  selectIndexed: IndexSelector | undefined
  /** True while the thread holds much data that its next task of the same kind needs again. */
  isHeavy = false
  private readonly location: ServerPathsAndAddress
  private readonly log: Pick<Logger, 'error'>
  private readonly limits: typeof DEFAULT_LIMITS
  private readonly scriptPath: string
  private thread: Worker | undefined
  /** The results that the thread is still streaming. */
  private readonly streams = new Set<Readable>()
  /** Aborts the tasks that are running, by ID. */
  private readonly tasks = new Map<number, AbortController>()
  private taskCount = 0
  private idleTimer: NodeJS.Timeout | undefined

  constructor(
    location: ServerPathsAndAddress,
    log: Pick<Logger, 'error'>,
    limits = DEFAULT_LIMITS,
    scriptPath = join(BUNDLE_DIR, 'netqd-worker.js'),
  ) {
    this.location = location
    this.log = log
    this.limits = limits
    this.scriptPath = scriptPath
  }

  /**
   * Rejects with an API error if the query is invalid or exceeds a limit. The worker has no queue of its own:
   * the scheduler limits how many it gets at a time.
   */
  async execute(query: TimestampedQuery): Promise<SerializedQueryResult> {
    const { response, stream } = await this.run<WorkerQueryResult>(query)
    return stream ? { ...response, chunks: this.adopt(stream) } : response
  }

  /** Returns the network's metrics as gzip. The limits are those of a query. */
  async scrape(request: ScrapeRequest): Promise<Uint8Array> {
    return (await this.run<WorkerScrapeResult>({ scrape: request })).metrics
  }

  close(): void {
    this.stopThread()
  }

  private async run<T extends WorkerQueryResult | WorkerScrapeResult>(task: WorkerTask): Promise<T> {
    clearTimeout(this.idleTimer)
    this.thread ??= this.startThread()
    const id = this.taskCount++
    this.thread.postMessage({ ...task, id })
    const reply = await this.waitForReply(this.thread, id)
    this.isHeavy ||= 'isHeavy' in reply && reply.isHeavy === true
    clearTimeout(this.idleTimer)
    this.idleTimer = setTimeout(() => {
      if (this.streams.size + this.tasks.size > 0) this.idleTimer?.refresh()
      else this.stopThread()
    }, this.limits.idleMs ?? IDLE_STOP_MS).unref()
    if ('response' in reply || 'metrics' in reply) return reply as T
    if ('apiError' in reply) throw new ApiError(reply.apiError)
    throw 'bug' in reply ? new UnexpectedError(`in the query worker: ${reply.bug}`) : new Error(reply.outage)
  }

  /** Tracks a stream, which would wait forever if its thread ended. */
  private adopt(source: ReadableStream<string>): Readable {
    const stream = Readable.fromWeb(source, { objectMode: true, highWaterMark: 1 })
    const timer = setTimeout(
      () => stream.destroy(new Error('the result was not read')),
      MAX_STREAM_MS,
    ).unref()
    this.streams.add(stream)
    // The reader, if there is one, gets the error from its iterator.
    stream.on('error', () => {})
    return stream.once('close', () => {
      clearTimeout(timer)
      this.streams.delete(stream)
    })
  }

  private failStreams(): void {
    for (const stream of this.streams) stream.destroy(new Error('the query worker stopped'))
  }

  private stopThread(): void {
    clearTimeout(this.idleTimer)
    this.failStreams()
    for (const task of this.tasks.values()) task.abort(new Error('the query worker stopped'))
    void this.thread?.terminate()
    this.isHeavy = false
    this.thread = undefined
  }

  private startThread(): Worker {
    const thread = new Worker(this.scriptPath, {
      workerData: this.location,
      resourceLimits: {
        maxOldGenerationSizeMb: this.limits.memory + HEAP_HEADROOM_MIB,
        maxYoungGenerationSizeMb: YOUNG_HEAP_MIB,
      },
    })
    serveIndexProxy(thread, async (request) => this.selectIndexed?.(request) ?? new Map())
    // A crash during a query fails that query. After one between queries, the next query starts a new thread.
    thread.on('error', (error) => {
      if (this.tasks.size === 0)
        this.log.error(`an idle query worker crashed: ${describeUnexpectedError(error)}`)
    })
    thread.once('exit', () => {
      if (this.thread !== thread) return
      this.thread = undefined
      this.failStreams()
    })
    return thread
  }

  private async waitForReply(thread: Worker, id: number): Promise<WorkerReply> {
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
    this.tasks.set(id, controller)
    try {
      for await (const [reply] of on(thread, 'message', { signal: controller.signal }))
        if (reply.id === id) return reply as WorkerReply
      throw new UnexpectedError('the query worker stopped replying')
    } catch (error) {
      this.tasks.delete(id)
      if (this.thread === thread) this.stopThread()
      if (controller.signal.aborted) throw controller.signal.reason
      // Node reports a lack of memory or threads as ERR_WORKER_*. Anything else is an uncaught exception.
      if ((error as NodeJS.ErrnoException | null)?.code?.startsWith('ERR_WORKER_')) throw error
      throw new UnexpectedError('the query worker crashed', { cause: error })
    } finally {
      this.tasks.delete(id)
      clearTimeout(deadlineTimer)
      clearInterval(heapTimer)
    }
  }
}
