import type { MessagePort } from 'node:worker_threads'
import { ApiError, type ErrorValue } from '../../model/messages/errors.ts'
import type { QueryResponse } from '../core/handler.ts'
import { QueryExecutor, type ServerLocation, type TimedQuery } from './executor.ts'

/** An answer of the thread, or why there is none: it cannot be answered as it was asked, or by a fault. */
export type WorkerReply =
  | { readonly answer: QueryResponse }
  | { readonly declined: ErrorValue }
  | { readonly failed: string }

/** Answers the questions that come in by this port, one after the other. */
export function serveWorkerQueries(port: MessagePort, place: ServerLocation): void {
  const own = new QueryExecutor(place)
  const reply = async (question: TimedQuery): Promise<WorkerReply> => {
    try {
      return { answer: await own.execute(question) }
    } catch (error) {
      return error instanceof ApiError ? { declined: error.reason } : { failed: (error as Error).message }
    }
  }
  port.on('message', async (question: TimedQuery) => port.postMessage(await reply(question)))
}
