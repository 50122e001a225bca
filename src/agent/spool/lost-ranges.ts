/** Numbers from..to (inclusive) that will never be sent as they were, and why. */
export interface LostRange {
  readonly from: number
  readonly to: number
  /** When they were lost, ms since the epoch. */
  readonly time: number
  readonly reason: string
}

/**
 * The ranges of lost numbers, in order and apart. Neighbours that were lost for the same reason are one
 * range.
 */
export class LostRanges {
  private ranges: LostRange[] = []

  get all(): readonly LostRange[] {
    return this.ranges
  }

  /**
   * Adds a range; where it overlaps an earlier one, the new reason holds. Returns the range it became part
   * of.
   */
  add(lost: LostRange): LostRange {
    // The reason becomes a field of a gap's line: it may have neither tab nor line end, and may not be empty.
    const reason = lost.reason.replace(/[\x00-\x1f]+/g, ' ').trim() || 'no reason given'
    let merged: LostRange = { ...lost, reason }
    const remaining: LostRange[] = []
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

  at(seq: number): LostRange | undefined {
    return this.ranges.find((range) => range.from <= seq && seq <= range.to)
  }

  /** The first lost number after `seq`. */
  nextAfter(seq: number): number | undefined {
    return this.ranges.find((range) => range.from > seq)?.from
  }

  dropThrough(seq: number): void {
    if (this.ranges.length === 0) return
    this.ranges = this.ranges
      .filter((range) => range.to > seq)
      .map((range) => ({ ...range, from: Math.max(range.from, seq + 1) }))
  }

  /** Numbers above `base` become larger by `by`; what is at or below `base` is forgotten. */
  renumber(base: number, offset: number): void {
    this.dropThrough(base)
    this.ranges = this.ranges.map((range) => ({ ...range, from: range.from + offset, to: range.to + offset }))
  }
}
