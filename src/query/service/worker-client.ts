import { join } from 'node:path'
import { Readable } from 'node:stream'
import type { ReadableStream } from 'node:stream/web'
import { Worker } from 'node:worker_threads'
import { ChannelError } from '../../base/platform/channel/channel.ts'
import { ThreadChannel } from '../../base/platform/channel/thread-channel.ts'
import { BUNDLE_DIR } from '../../base/platform/daemon/supervisor.ts'
import { describeUnexpectedError, type Logger } from '../../base/platform/log.ts'
import { UnexpectedError } from '../../http/unexpected-error.ts'
import { ApiError, apiErrors } from '../../protocol/messages/errors.ts'
import type { IndexRequest, IndexSelection } from '../../store/read/key-index.ts'
import type { SerializedQueryResult } from '../core/handler.ts'
import type { ScrapeRequest } from '../metrics/scrape.ts'
import type { ServerPathsAndAddress, TimestampedQuery } from './executor.ts'
import type { IndexCalls, TaskCalls, WorkerQueryResult, WorkerScrapeResult } from './worker.ts'

export type IndexSelector = (request: IndexRequest) => Promise<IndexSelection>

/** Time limit per query, and heap limit in MiB. */
export const DEFAULT_LIMITS: { seconds: number; memory: number; idleMs?: number } = {
  seconds: 50,
  memory: 1024,
}

/** The model grows with the network, by about 100 MiB for 1,000 hosts. A server's RAM is sized for that. */
export const getModelHeapMib = (usableBytes: number): number =>
  Math.max(DEFAULT_LIMITS.memory, Math.floor(usableBytes / 4 / 2 ** 20))

/** V8's own limit is well above the one that the channel polls, because reaching it aborts the process. */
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
  private thread: ThreadChannel<TaskCalls, IndexCalls> | undefined
  /** The results that the thread is still streaming. */
  private readonly streams = new Set<Readable>()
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

  get isStarted(): boolean {
    return this.thread !== undefined
  }

  /** Starts the thread ahead of its first task. It stays until it has had one. */
  start(): void {
    this.thread ??= this.startThread()
  }

  close(): void {
    void this.thread?.close()
  }

  private async run<T extends WorkerQueryResult | WorkerScrapeResult>(
    task: TaskCalls['request'],
  ): Promise<T> {
    clearTimeout(this.idleTimer)
    this.thread ??= this.startThread()
    const { seconds, memory } = this.limits
    const reply = await this.thread
      .call(task, { timeoutMs: 1000 * seconds, heapMib: memory })
      .catch((error: unknown) => Promise.reject(explainFailure(error, seconds, memory)))
    this.isHeavy ||= reply.isHeavy
    clearTimeout(this.idleTimer)
    this.idleTimer = setTimeout(() => {
      if (this.streams.size > 0 || this.thread?.isIdle === false) this.idleTimer?.refresh()
      else this.close()
    }, this.limits.idleMs ?? IDLE_STOP_MS).unref()
    if ('response' in reply || 'metrics' in reply) return reply as T & typeof reply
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

  private startThread(): ThreadChannel<TaskCalls, IndexCalls> {
    const worker = new Worker(this.scriptPath, {
      workerData: this.location,
      resourceLimits: {
        maxOldGenerationSizeMb: this.limits.memory + HEAP_HEADROOM_MIB,
        maxYoungGenerationSizeMb: YOUNG_HEAP_MIB,
      },
    })
    const thread = new ThreadChannel<TaskCalls, IndexCalls>(worker)
    thread.serve(async ({ indexRequest }, reply) => {
      try {
        reply({ selection: (await this.selectIndexed?.(indexRequest)) ?? new Map() })
      } catch {
        // The thread then scans, and reports any error of the store.
        reply({ selection: new Map() })
      }
    })
    // The next query starts a new thread.
    thread.onEnd = ({ failure, cause }, wasIdle) => {
      if (failure === 'crash' && wasIdle)
        this.log.error(`an idle query worker crashed: ${describeUnexpectedError(cause)}`)
      clearTimeout(this.idleTimer)
      for (const stream of this.streams) stream.destroy(new Error('the query worker stopped'))
      this.isHeavy = false
      this.thread = undefined
    }
    return thread
  }
}

function explainFailure(error: unknown, seconds: number, memoryMib: number): unknown {
  if (!(error instanceof ChannelError)) return error
  const { failure, cause } = error
  if (failure === 'timeout') return new ApiError(apiErrors.create('takes-long', { limit: `${seconds} s` }))
  if (failure === 'memory') return new ApiError(apiErrors.create('takes-long', { limit: `${memoryMib} MiB` }))
  if (failure === 'closed') return new Error('the query worker stopped')
  if (failure === 'exit') return new UnexpectedError('the query worker stopped replying')
  // Node reports a lack of memory or threads as ERR_WORKER_*. Anything else is an uncaught exception.
  if ((cause as NodeJS.ErrnoException | null)?.code?.startsWith('ERR_WORKER_')) return cause
  return new UnexpectedError('the query worker crashed', { cause })
}
