import type { Batch } from '../../protocol/core/batch.ts'

/** Approximate memory use of a batch apart from its payload. */
const BATCH_OVERHEAD_BYTES = 100

/** Holds the newest batches in sequence order, so that they need not be read back from disk. */
export class RecentBatchCache {
  private items: Batch[] = []
  /** Index of the first live item, which makes removal from the front O(1). */
  private head = 0
  private totalBytes = 0

  /** Approximate memory use. */
  get bytes(): number {
    return this.totalBytes
  }

  push(batch: Batch): void {
    this.items.push(batch)
    this.totalBytes += batch.payload.length + BATCH_OVERHEAD_BYTES
  }

  shift(): Batch | undefined {
    const batch = this.items[this.head]
    if (!batch) return undefined
    this.totalBytes -= batch.payload.length + BATCH_OVERHEAD_BYTES
    this.head++
    if (this.head > 1000 && this.head * 2 > this.items.length) {
      this.items = this.items.slice(this.head)
      this.head = 0
    }
    return batch
  }

  dropThrough(seq: number): void {
    while (this.head < this.items.length && this.items[this.head]!.seq <= seq) this.shift()
  }

  /** Returns the oldest batch above `seq`. */
  after(seq: number): Batch | undefined {
    return this.items[this.indexAfter(seq)]
  }

  countAfter(seq: number): number {
    return this.items.length - this.indexAfter(seq)
  }

  bytesAfter(seq: number): number {
    let bytes = 0
    for (let i = this.indexAfter(seq); i < this.items.length; i++) bytes += this.items[i]!.payload.length
    return bytes
  }

  /** Adds `offset` to the numbers above `base` and drops the others. */
  renumber(base: number, offset: number): void {
    this.dropThrough(base)
    this.items = this.items
      .slice(this.head)
      .map((batch) => ({ ...batch, prev: batch.prev + offset, seq: batch.seq + offset }))
    this.head = 0
  }

  private indexAfter(seq: number): number {
    let low = this.head
    let high = this.items.length
    while (low < high) {
      const middle = (low + high) >> 1
      if (this.items[middle]!.seq <= seq) low = middle + 1
      else high = middle
    }
    return low
  }
}
