import type { ServerResponse } from 'node:http'
import { getClientId } from './connection-limiter.ts'
import { type HttpReply, sendReply } from './reply.ts'

/** Letters of all answers that are on their way, at most. A large one has a hundred million. */
const MAX_BUFFERED_CHARS = 256 * 2 ** 20

interface BufferedResponse {
  readonly clientId: string
  readonly chars: number
}

/**
 * Answers on their way: one that nobody reads stays in memory. Where they become too many, the address that
 * has most of them loses the one that was begun first. So who does not read harms nobody who does.
 */
export class ResponseBudget {
  private readonly maxChars: number
  private readonly inFlight = new Map<ServerResponse, BufferedResponse>()

  constructor(maxChars = MAX_BUFFERED_CHARS) {
    this.maxChars = maxChars
  }

  /** Rejects if the answer cannot be sent to its end. */
  async send(response: ServerResponse, reply: HttpReply): Promise<void> {
    const chars = typeof reply.body === 'string' ? reply.body.length : 0
    const entry = { who: response.socket ? getClientId(response.socket) : '', letters: chars }
    while (this.inFlight.size > 0 && sumChars([entry, ...this.inFlight.values()]) > this.maxChars)
      this.evictFor(entry)
    this.inFlight.set(response, entry)
    try {
      await sendReply(response, reply)
    } finally {
      this.inFlight.delete(response)
    }
  }

  /** @param next for which there has to be room */
  private evictFor(next: BufferedResponse): void {
    const byClient = Map.groupBy(this.inFlight, ([, { clientId }]) => clientId)
    const countChars = (clientId: string) =>
      sumChars(byClient.get(clientId)!.map(([, entry]) => entry)) +
      (clientId === next.clientId ? next.chars : 0)
    const largestClient = [...byClient.keys()].reduce((a, b) => (countChars(b) > countChars(a) ? b : a))
    const [oldest] = byClient.get(largestClient)![0]!
    this.inFlight.delete(oldest)
    oldest.destroy()
  }
}

const sumChars = (entries: readonly BufferedResponse[]) =>
  entries.reduce((chars, entry) => chars + entry.chars, 0)
