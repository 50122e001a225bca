import type { CounterSample, CounterValues } from '../model/protocol/counter-increases.ts'
import type { StatsStreamEntry } from '../model/protocol/samples.ts'
import type { GaugeStore } from './gauge-store.ts'

/** The position up to which netq-stats-pushd has written the stream. */
export interface StatsCheckpoint {
  /** The ID of the last entry written. */
  readonly id: string
  /** The replication ID of the Redis that the entry was read from. */
  readonly replid: string
}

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

export interface InterfaceSampleSeries extends InterfaceKey {
  /** Oldest first. */
  readonly samples: readonly CounterSample[]
}

/** The counter increases of an interface between its first and last samples in a range. */
export interface InterfaceCounterDeltas extends InterfaceKey {
  readonly from: number
  readonly to: number
  readonly samples: number
  readonly totals: CounterValues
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

/** A server's database of interface samples, and the state of its writer. */
export interface StatsStore extends SampleArchive {
  readonly gauges: GaugeStore
  /** Creates the administrator and the read-only user with these passwords, if they do not exist. */
  ensureUsers(admin: string, reader: string): Promise<void>
  /** Creates the database if necessary, and sets its retention. */
  ensureDatabase(retentionDays: number): Promise<void>
  /** Returns the error if some samples, such as expired ones, are rejected for good. Writes the rest. */
  writeEntries(entries: readonly StatsStreamEntry[]): Promise<string | undefined>
  /** Returns undefined before the first write. Rejects if the database is missing or has a newer format. */
  readCheckpoint(): Promise<StatsCheckpoint | undefined>
  /** Saves the checkpoint and, in the same write, records a gap before the given time. */
  saveCheckpoint(checkpoint: StatsCheckpoint, gapBefore?: number): Promise<void>
  /** Throws ApiError if the range has too many samples. */
  readUsage(range: SampleTimeRange, filter: InterfaceFilter): Promise<InterfaceCounterDeltas[]>
  /** Throws ApiError if the range has too many samples. The limit is lower than that of `readUsage`. */
  readSamples(range: SampleTimeRange, filter: InterfaceFilter): Promise<InterfaceSampleSeries[]>
}
