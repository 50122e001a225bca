import type { MessagePort } from 'node:worker_threads'
import { Declined, type Refused } from '../../model/messages/errors.ts'
import type { Answer } from '../core/handler.ts'
import { type DatedQuestion, OwnSources, type Place } from './executor.ts'

/** An answer of the thread, or why there is none: it cannot be answered as it was asked, or by a fault. */
export type ApartReply =
  | { readonly answer: Answer }
  | { readonly declined: Refused }
  | { readonly failed: string }

/** Answers the questions that come in by this port, one after the other. */
export function answerApart(port: MessagePort, place: Place): void {
  const own = new OwnSources(place)
  const reply = async (question: DatedQuestion): Promise<ApartReply> => {
    try {
      return { answer: await own.answer(question) }
    } catch (error) {
      return error instanceof Declined ? { declined: error.reason } : { failed: (error as Error).message }
    }
  }
  port.on('message', async (question: DatedQuestion) => port.postMessage(await reply(question)))
}
