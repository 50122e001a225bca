import type { ServerResponse } from 'node:http'
import { getClientId } from './connection-limiter.ts'
import { type HttpReply, sendReply } from './reply.ts'

/** Total size of responses in flight. */
const MAX_BUFFERED_CHARS = 256 * 2 ** 20

interface BufferedResponse {
  readonly clientId: string
  readonly chars: number
}

/**
 * Bounds the memory held by responses that clients have not read yet. Over the budget, the client that holds
 * the most loses its oldest response, so a slow reader cannot harm other clients.
 */
export class ResponseMemoryBudget {
  private readonly maxChars: number
  private readonly inFlight = new Map<ServerResponse, BufferedResponse>()

  constructor(maxChars = MAX_BUFFERED_CHARS) {
    this.maxChars = maxChars
  }

  /** Rejects if the response cannot be sent completely. */
  async send(response: ServerResponse, reply: HttpReply): Promise<void> {
    const chars = typeof reply.body === 'string' ? reply.body.length : (reply.heldChars ?? 0)
    const entry = { clientId: response.socket ? getClientId(response.socket) : '', chars }
    while (this.inFlight.size > 0 && sumChars([entry, ...this.inFlight.values()]) > this.maxChars)
      this.evictFor(entry)
    this.inFlight.set(response, entry)
    try {
      await sendReply(response, reply)
    } finally {
      this.inFlight.delete(response)
    }
  }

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
