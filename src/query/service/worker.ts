import { ReadableStream } from 'node:stream/web'
import type { MessagePort } from 'node:worker_threads'
import { ThreadChannel } from '../../base/platform/channel/thread-channel.ts'
import { describeUnexpectedError, errorMessage } from '../../base/platform/log.ts'
import { isUnexpectedError } from '../../http/unexpected-error.ts'
import { ApiError, type ErrorValue } from '../../protocol/messages/errors.ts'
import { hasLiveModel } from '../../protocol/query/specs.ts'
import type { IndexRequest, IndexSelection } from '../../store/read/key-index.ts'
import type { SerializedQueryResult } from '../core/handler.ts'
import { type ScrapeRequest, scrapeStore } from '../metrics/scrape.ts'
import { QueryExecutor, type ServerPathsAndAddress, type TimestampedQuery } from './executor.ts'
import { HEAVY_HEAP_BYTES, measureHeap, releaseGarbage } from './memory.ts'

type WorkerTask = TimestampedQuery | { readonly scrape: ScrapeRequest }

export interface WorkerQueryResult {
  readonly response: SerializedQueryResult
  readonly stream?: ReadableStream<string>
}

export interface WorkerScrapeResult {
  readonly metrics: Uint8Array
}

/** A result, an API error, the message of an outage, or a bug with its stack. */
type WorkerReply =
  | WorkerQueryResult
  | WorkerScrapeResult
  | { readonly apiError: ErrorValue }
  | { readonly outage: string }
  | { readonly bug: string }

/** The calls of the main thread. For `isHeavy`, see QueryWorker. */
export interface TaskCalls {
  readonly request: WorkerTask
  readonly reply: WorkerReply & { readonly isHeavy: boolean }
}

/** The calls of a worker thread to the main thread's key index, which is too large to hold twice. */
export interface IndexCalls {
  readonly request: { readonly indexRequest: IndexRequest }
  readonly reply: { readonly selection: IndexSelection }
}

/** Runs in the worker thread and executes the queries and scrapes that arrive on the port. */
export function serveWorkerQueries(port: MessagePort, location: ServerPathsAndAddress): void {
  const channel = new ThreadChannel<IndexCalls, TaskCalls>(port)
  const executor = new QueryExecutor(location, {
    select: async (_, indexRequest) => (await channel.call({ indexRequest })).selection,
  })
  // A thread that is started ahead of its first task also connects ahead. The task reports any failure.
  executor.read(async () => {}).catch(() => {})
  const handleTask = async (task: WorkerTask): Promise<WorkerReply> => {
    try {
      if ('scrape' in task)
        return { metrics: await executor.read((handle) => scrapeStore(handle, task.scrape)) }
      const { chunks, ...response } = await executor.execute(task)
      return { response, ...(chunks && { stream: ReadableStream.from(chunks) }) }
    } catch (error) {
      if (error instanceof ApiError) return { apiError: error.reason }
      return isUnexpectedError(error)
        ? { bug: describeUnexpectedError(error) }
        : { outage: errorMessage(error) }
    }
  }
  channel.serve(async (task, reply) => {
    const isRecurring = 'scrape' in task || hasLiveModel(task.request)
    const result = await handleTask(task)
    const isHeavy = isRecurring && measureHeap() >= HEAVY_HEAP_BYTES
    // A transferred stream keeps its backpressure.
    reply({ ...result, isHeavy }, 'stream' in result ? [result.stream!] : [])
    releaseGarbage(isRecurring)
  })
}
