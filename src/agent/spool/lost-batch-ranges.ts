/** Sequence numbers from..to (inclusive) whose batches will never be sent. */
export interface LostBatchRange {
  readonly from: number
  readonly to: number
  /** Time of the loss, in milliseconds since the Unix epoch. */
  readonly time: number
  readonly reason: string
}

/** Sorted, disjoint ranges of lost sequence numbers. Adjacent ranges with the same reason are merged. */
export class LostBatchRanges {
  private ranges: LostBatchRange[] = []

  get all(): readonly LostBatchRange[] {
    return this.ranges
  }

  /** Adds a range and returns the merged range that contains it. In an overlap, the new reason wins. */
  add(lost: LostBatchRange): LostBatchRange {
    // The reason becomes a field of a gap line, so it must be nonempty and free of tabs and newlines.
    const reason = lost.reason.replace(/[\x00-\x1f]+/g, ' ').trim() || 'no reason given'
    let merged: LostBatchRange = { ...lost, reason }
    const remaining: LostBatchRange[] = []
    for (const range of this.ranges) {
      const touches = range.to + 1 >= merged.from && range.from <= merged.to + 1
      if (touches && range.reason === merged.reason) {
        merged = {
          from: Math.min(range.from, merged.from),
          to: Math.max(range.to, merged.to),
          time: Math.min(range.time, merged.time),
          reason: merged.reason,
        }
        continue
      }
      if (range.from < merged.from) remaining.push({ ...range, to: Math.min(range.to, merged.from - 1) })
      if (range.to > merged.to) remaining.push({ ...range, from: Math.max(range.from, merged.to + 1) })
    }
    this.ranges = [...remaining, merged].sort((a, b) => a.from - b.from)
    return merged
  }

  at(seq: number): LostBatchRange | undefined {
    return this.ranges.find((range) => range.from <= seq && seq <= range.to)
  }

  /** Returns the start of the first range after `seq`. */
  nextAfter(seq: number): number | undefined {
    return this.ranges.find((range) => range.from > seq)?.from
  }

  dropThrough(seq: number): void {
    if (this.ranges.length === 0) return
    this.ranges = this.ranges
      .filter((range) => range.to > seq)
      .map((range) => ({ ...range, from: Math.max(range.from, seq + 1) }))
  }

  /** Adds `offset` to the numbers above `base` and drops the others. */
  renumber(base: number, offset: number): void {
    this.dropThrough(base)
    this.ranges = this.ranges.map((range) => ({ ...range, from: range.from + offset, to: range.to + offset }))
  }
}
