import type { ServerResponse } from 'node:http'
import { getClientId } from './connection-limiter.ts'
import { type HttpReply, sendReply } from './reply.ts'

/** Letters of all answers that are on their way, at most. A large one has a hundred million. */
const LETTERS = 256 * 2 ** 20

interface Sending {
  readonly who: string
  readonly letters: number
}

/**
 * Answers on their way: one that nobody reads stays in memory. Where they become too many, the address that
 * has most of them loses the one that was begun first. So who does not read harms nobody who does.
 */
export class ResponseBudget {
  private readonly most: number
  private readonly sending = new Map<ServerResponse, Sending>()

  constructor(most = LETTERS) {
    this.most = most
  }

  /** Rejects if the answer cannot be sent to its end. */
  async send(response: ServerResponse, reply: HttpReply): Promise<void> {
    const letters = typeof reply.body === 'string' ? reply.body.length : 0
    const one = { who: response.socket ? getClientId(response.socket) : '', letters }
    while (this.sending.size > 0 && sum([one, ...this.sending.values()]) > this.most) this.breakOff(one)
    this.sending.set(response, one)
    try {
      await sendReply(response, reply)
    } finally {
      this.sending.delete(response)
    }
  }

  /** @param next for which there has to be room */
  private breakOff(next: Sending): void {
    const byWho = Map.groupBy(this.sending, ([, { who }]) => who)
    const lettersOf = (who: string) =>
      sum(byWho.get(who)!.map(([, one]) => one)) + (who === next.who ? next.letters : 0)
    const most = [...byWho.keys()].reduce((a, b) => (lettersOf(b) > lettersOf(a) ? b : a))
    const [first] = byWho.get(most)![0]!
    this.sending.delete(first)
    first.destroy()
  }
}

const sum = (all: readonly Sending[]) => all.reduce((letters, one) => letters + one.letters, 0)
