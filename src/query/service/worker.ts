import { ReadableStream } from 'node:stream/web'
import type { MessagePort } from 'node:worker_threads'
import { ApiError, type ErrorValue } from '../../contracts/messages/errors.ts'
import { hasLiveModel } from '../../contracts/queries/specs.ts'
import { isUnexpectedError } from '../../http/unexpected-error.ts'
import { describeUnexpectedError, errorMessage } from '../../platform/log.ts'
import type { SerializedQueryResult } from '../core/handler.ts'
import { type ScrapeRequest, scrapeStore } from '../metrics/scrape.ts'
import { QueryExecutor, type ServerPathsAndAddress, type TimestampedQuery } from './executor.ts'
import { createIndexProxy } from './index-proxy.ts'
import { HEAVY_HEAP_BYTES, measureHeap, releaseGarbage } from './memory.ts'

export type WorkerTask = TimestampedQuery | { readonly scrape: ScrapeRequest }

export interface WorkerQueryResult {
  readonly response: SerializedQueryResult
  readonly stream?: ReadableStream<string>
}

export interface WorkerScrapeResult {
  readonly metrics: Uint8Array
}

/** A result, an API error, the message of an outage, or a bug with its stack. Sent with the task's ID. */
export type WorkerReply =
  | WorkerQueryResult
  | WorkerScrapeResult
  | { readonly apiError: ErrorValue }
  | { readonly outage: string }
  | { readonly bug: string }

/** Runs in the worker thread and executes the queries and scrapes that arrive on the port. */
export function serveWorkerQueries(port: MessagePort, location: ServerPathsAndAddress): void {
  const executor = new QueryExecutor(location, createIndexProxy(port))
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
  port.on('message', async (task: WorkerTask & { readonly id: number }) => {
    const isRecurring = 'scrape' in task || hasLiveModel(task.request)
    const reply = {
      ...(await handleTask(task)),
      id: task.id,
      isHeavy: isRecurring && measureHeap() >= HEAVY_HEAP_BYTES,
    }
    // A transferred stream keeps its backpressure.
    port.postMessage(reply, 'stream' in reply ? [reply.stream!] : [])
    releaseGarbage(isRecurring)
  })
}
