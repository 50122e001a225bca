import type { Channel, Notification, SendResult } from '../channel.ts'
import { BatchSizer, TARGET_BATCH_MS } from './batch-sizer.ts'

/** If a smaller batch times out, even one notification takes longer than the trial would wait. */
const MIN_COUNT_FOR_TRIAL = 6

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

type Deliver = (batch: readonly Notification[], signal: AbortSignal) => Promise<DeliveryResult>

/**
 * Sends notifications in batches, which are as large as the receiver's speed allows. A rejected batch is
 * halved until the offending notification is isolated, so that no other is lost. The size then doubles with
 * each success, so a receiver that rejects everything gets one request per notification instead of nine.
 */
export class AdaptiveBatcher {
  private readonly maxSize: number
  private readonly sizer = new BatchSizer()
  /** The limit that rejections have set. */
  private size: number

  constructor(maxSize: number) {
    this.maxSize = maxSize
    this.size = maxSize
  }

  /** With a slow receiver, it returns before all are sent, so that the caller can put an alert first. */
  async send(
    notifications: readonly Notification[],
    signal: AbortSignal,
    deliver: Deliver,
  ): Promise<SendResult> {
    const startedAt = performance.now()
    let accepted = 0
    while (accepted < notifications.length) {
      if (accepted > 0 && performance.now() - startedAt >= TARGET_BATCH_MS) break
      const batch = notifications.slice(accepted, accepted + Math.min(this.size, this.sizer.getSize()))
      const delivery = await this.attempt(batch, signal, deliver)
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

  /**
   * After a timeout, a short trial with one notification tells a slow receiver from one that is down. Without
   * it the duty would move, and each server would repeat the whole batch.
   */
  private async attempt(
    batch: readonly Notification[],
    signal: AbortSignal,
    deliver: Deliver,
  ): Promise<DeliveryResult> {
    const { delivery, isTimeout } = await this.measure(batch, signal, deliver)
    if (!isTimeout || batch.length < MIN_COUNT_FOR_TRIAL) return delivery
    if (delivery.outcome === 'retry' && delivery.retryAfterMs) return delivery
    const deadline = AbortSignal.timeout(TARGET_BATCH_MS)
    const trial = await this.measure(batch.slice(0, 1), AbortSignal.any([signal, deadline]), deliver)
    if (trial.delivery.outcome === 'accepted') return { outcome: 'accepted', count: 1 }
    return trial.delivery.outcome === 'retry' && !deadline.aborted ? trial.delivery : delivery
  }

  private async measure(batch: readonly Notification[], signal: AbortSignal, deliver: Deliver) {
    const startedAt = performance.now()
    const delivery = await deliver(batch, signal)
    const request = { count: batch.length, elapsedMs: performance.now() - startedAt }
    if (delivery.outcome === 'accepted') this.sizer.recordSuccess(request)
    const isTimeout = delivery.outcome === 'retry' && !signal.aborted && this.sizer.recordFailure(request)
    return { delivery, isTimeout }
  }
}

/** Creates a channel that combines up to 500 notifications into each message. */
export function createBatchingChannel(deliver: Deliver, close: Channel['close']): Channel {
  const batcher = new AdaptiveBatcher(500)
  return { send: (notifications, signal) => batcher.send(notifications, signal, deliver), close }
}
