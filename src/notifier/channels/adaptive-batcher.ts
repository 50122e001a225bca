import type { Channel, Notification, SendResult } from '../channel.ts'

/** The result of sending one message. `problem` never contains secrets. */
export type DeliveryResult =
  /** `count` is the number of leading notifications that the message included; by default, all. */
  { readonly outcome: 'accepted'; readonly count?: number } | DeliveryFailure

export type DeliveryFailure =
  | { readonly outcome: 'retry'; readonly problem: string; readonly retryAfterMs?: number }
  | { readonly outcome: 'refused'; readonly problem: string }

export function toFailedResult(accepted: number, failure: DeliveryFailure): SendResult {
  const { problem } = failure
  if (failure.outcome === 'refused') return { accepted, problem, refused: true }
  const { retryAfterMs } = failure
  return { accepted, problem, ...(retryAfterMs === undefined ? {} : { retryAfterMs }) }
}

/**
 * Sends notifications in batches. A rejected batch is halved until the offending notification is isolated, so
 * that no other is lost. The size then doubles with each success, so a receiver that rejects everything gets
 * one request per notification instead of nine.
 */
export class AdaptiveBatcher {
  private readonly maxSize: number
  private size: number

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
      } else if (delivery.outcome === 'retry' || batch.length === 1) {
        return toFailedResult(accepted, delivery)
      } else {
        this.size = Math.ceil(batch.length / 2)
      }
    }
    return { accepted }
  }
}

/** Creates a channel that combines up to 500 notifications into each message. */
export function createBatchingChannel(
  deliver: (batch: readonly Notification[], signal: AbortSignal) => Promise<DeliveryResult>,
  close: Channel['close'],
): Channel {
  const batcher = new AdaptiveBatcher(500)
  return {
    send: (notifications, signal) => batcher.send(notifications, (batch) => deliver(batch, signal)),
    close,
  }
}
