import { ReadableStream } from 'node:stream/web'
import { getHeapStatistics, setFlagsFromString } from 'node:v8'
import { runInNewContext } from 'node:vm'
import type { MessagePort } from 'node:worker_threads'
import { ApiError, type ErrorValue } from '../../contracts/messages/errors.ts'
import { hasLiveModel } from '../../contracts/queries/specs.ts'
import { isUnexpectedError } from '../../http/unexpected-error.ts'
import { describeUnexpectedError, errorMessage } from '../../platform/log.ts'
import type { SerializedQueryResult } from '../core/handler.ts'
import { type ScrapeRequest, scrapeStore } from '../metrics/scrape.ts'
import { QueryExecutor, type ServerPathsAndAddress, type TimestampedQuery } from './executor.ts'
import { createIndexProxy } from './index-proxy.ts'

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
    const reply = { ...(await handleTask(task)), id: task.id }
    // A transferred stream keeps its backpressure.
    port.postMessage(reply, 'stream' in reply ? [reply.stream!] : [])
    releaseGarbage('scrape' in task || hasLiveModel(task.request))
  })
}

/** A thread that holds more after a query returns it at once. */
const MAX_IDLE_HEAP_BYTES = 96 * 2 ** 20
/**
 * The threads of recurring tasks are collected only after this much growth. The continuous checks and the
 * topology keep their rows, and the next scrape needs the same memory and compiled code again.
 */
const MAX_HEAP_GROWTH_BYTES = 128 * 2 ** 20
let keptBytes = 0

/** V8 collects only while it allocates, so the peaks of the idle threads would add up. */
function releaseGarbage(isRecurring: boolean): void {
  const measureHeap = () => {
    const heap = getHeapStatistics()
    return (isRecurring ? heap.used_heap_size : heap.total_heap_size) + heap.external_memory
  }
  if (measureHeap() < (isRecurring ? keptBytes + MAX_HEAP_GROWTH_BYTES : MAX_IDLE_HEAP_BYTES)) return
  setFlagsFromString('--expose-gc')
  runInNewContext('gc')({ type: 'major', execution: 'sync', flavor: isRecurring ? 'regular' : 'last-resort' })
  keptBytes = measureHeap()
}
