import type { Notification, SendResult } from './types.ts'

/** What became of one message to a receiver. Problems are sentences without secrets. */
export type DeliveryResult =
  /** `count`: how many of the notifications were in it, from the first; absent: all. */
  | { readonly outcome: 'accepted'; readonly count?: number }
  | { readonly outcome: 'retry'; readonly problem: string; readonly retryAfterMs?: number }
  | { readonly outcome: 'refused'; readonly problem: string }

/**
 * Sends notifications in messages that have several of them. When the receiver refuses a message, half as
 * many are tried, until the one is found that it will not take: no other is lost by it. After that one the
 * messages begin small and double, so that a receiver that refuses everything is asked once for each
 * notification and not nine times (500 halved).
 */
export class AdaptiveBatcher {
  private readonly maxSize: number
  private size: number

  /** @param maxSize how many notifications a message may have */
  constructor(maxSize: number) {
    this.maxSize = maxSize
    this.size = maxSize
  }

  async send(
    notifications: readonly Notification[],
    deliver: (batch: readonly Notification[]) => Promise<DeliveryResult>,
  ): Promise<SendResult> {
    let accepted = 0
    while (accepted < notifications.length) {
      const batch = notifications.slice(accepted, accepted + this.size)
      const delivery = await deliver(batch)
      if (delivery.outcome === 'accepted') {
        accepted += delivery.count ?? batch.length
        this.size = Math.min(this.maxSize, this.size * 2)
      } else if (delivery.outcome === 'retry') {
        const { problem, retryAfterMs } = delivery
        return { accepted: accepted, problem, ...(retryAfterMs === undefined ? {} : { retryAfterMs }) }
      } else if (batch.length === 1) {
        return { accepted: accepted, problem: delivery.problem, refused: true }
      } else {
        this.size = Math.ceil(batch.length / 2)
      }
    }
    return { accepted: accepted }
  }
}
