import type { MessagePort } from 'node:worker_threads'
import { ApiError, type ErrorValue } from '../../model/messages/errors.ts'
import type { QueryResponse } from '../core/handler.ts'
import { QueryExecutor, type ServerLocation, type TimedQuery } from './executor.ts'

/** The worker's reply: a result, an API error, or another failure. */
export type WorkerReply =
  | { readonly response: QueryResponse }
  | { readonly apiError: ErrorValue }
  | { readonly failure: string }

/** Runs in the worker thread and executes the queries that arrive on the port. */
export function serveWorkerQueries(port: MessagePort, location: ServerLocation): void {
  const executor = new QueryExecutor(location)
  const handleQuery = async (query: TimedQuery): Promise<WorkerReply> => {
    try {
      return { response: await executor.execute(query) }
    } catch (error) {
      return error instanceof ApiError ? { apiError: error.reason } : { failure: (error as Error).message }
    }
  }
  port.on('message', async (query: TimedQuery) => port.postMessage(await handleQuery(query)))
}
