import type { BatchQueue } from '../agent/pipeline-interfaces.ts'
import type { Batch } from '../protocol/core/batch.ts'

/** For scale, 100,000 routes are 18 MB. */
const CAP_BYTES = 32 * 2 ** 20
const MAX_BATCHES_PER_PUSH = 64
/** Keeps one device's push from holding up the others on the shared connection. */
const MAX_BYTES_PER_PUSH = 256 * 1024

/**
 * The unacknowledged batches of one device. They are not spooled: once the device has moved, they would
 * arrive after newer rows from its next poller.
 */
export class MemoryOutbox implements BatchQueue {
  readonly spool = this
  readonly capBytes = CAP_BYTES
  last: number
  bytes = 0
  /** True once a batch has been dropped for lack of capacity. The outbox accepts nothing more. */
  hasLostBatches = false
  isHeartbeatRequested = false
  private batches: Batch[] = []
  private readonly wake: () => void

  /** @param wake called when there is something new to send */
  constructor(lastAppliedSeq: number, wake: () => void) {
    this.last = lastAppliedSeq
    this.wake = wake
  }

  get count(): number {
    return this.batches.length
  }

  countAfter(seq: number): number {
    return Math.min(this.count, Math.max(0, this.last - seq))
  }

  append(payload: string, ageMs = 0): Batch {
    const batch = { prev: this.last, seq: this.last + 1, time: Date.now() - ageMs, payload }
    this.hasLostBatches ||= this.bytes + payload.length > CAP_BYTES
    if (!this.hasLostBatches) {
      this.batches.push(batch)
      this.last = batch.seq
      this.bytes += payload.length
    }
    this.wake()
    return batch
  }

  requestHeartbeat(): void {
    this.isHeartbeatRequested = true
    this.wake()
  }

  /** Returns the oldest batches, as many as one push should have. */
  peek(): Batch[] {
    let bytes = 0
    return this.batches.slice(0, MAX_BATCHES_PER_PUSH).filter(({ payload }, i) => {
      bytes += payload.length
      return i === 0 || bytes <= MAX_BYTES_PER_PUSH
    })
  }

  /** Drops what the store has applied. Returns false if the rest does not continue from there. */
  acknowledge(seq: number): boolean {
    if (seq > this.last || seq < this.last - this.count) return false
    for (const { payload } of this.batches.splice(0, this.count - this.countAfter(seq)))
      this.bytes -= payload.length
    return true
  }
}
