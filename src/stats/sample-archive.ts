/** A time range in epoch milliseconds. `to` is exclusive. */
export interface SampleTimeRange {
  readonly from: number
  readonly to: number
}

/** The database applies a filter itself, so the cost of a read follows from what it selects. */
export interface InterfaceFilter {
  /** An empty list selects nothing. */
  readonly hostnames?: readonly string[]
  readonly matchesInterface?: (name: string) => boolean
}

export interface InterfaceKey {
  readonly hostname: string
  readonly interface: string
}

/**
 * Samples that servers backfill from each other. Times are in epoch milliseconds. A point is a sample in the
 * wire format between servers, which callers pass on without parsing it.
 */
export interface SampleArchive {
  /** Writes the result of a peer's `readPoints`. Returns the error if some points are rejected for good. */
  write(points: readonly string[]): Promise<string | undefined>
  /** Returns the times before which samples may be missing. */
  listGaps(): Promise<number[]>
  /** Returns the time from which samples may be missing. If absent, a gap spans the whole retention. */
  readGapStart?(gap: number): Promise<number>
  closeGap(gap: number): Promise<void>
  /** Counts the samples in each minute of the range, omitting empty minutes. */
  countByMinute(range: SampleTimeRange): Promise<[minute: number, count: number][]>
  readPoints(range: SampleTimeRange): Promise<string[]>
}
