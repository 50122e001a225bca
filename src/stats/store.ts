import type { CounterSample, CounterValues } from '../protocol/stats/counter-increases.ts'
import type { StatsStreamEntry } from '../protocol/stats/samples.ts'
import type { GaugeStore } from './gauge-store.ts'
import type { InterfaceFilter, InterfaceKey, SampleArchive, SampleTimeRange } from './sample-archive.ts'

/** The position up to which netq-stats-pushd has written the stream. */
export interface StatsCheckpoint {
  /** The ID of the last entry written. */
  readonly id: string
  /** The replication ID of the Redis that the entry was read from. */
  readonly replid: string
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

/** A server's database of interface samples, and the state of its writer. */
export interface StatsStore extends SampleArchive {
  readonly gauges: GaugeStore
  /** Creates the administrator and the read-only user with these passwords, if they do not exist. */
  ensureUsers(admin: string, reader: string): Promise<void>
  /** Creates the database if necessary, and prepares it for this retention. It deletes nothing by itself. */
  ensureDatabase(retentionDays: number): Promise<void>
  /** Deletes the counters and gauges from before a time in ms since the epoch. Its last days may stay. */
  deleteBefore(cutoff: number): Promise<void>
  /** Returns the error if some samples are rejected for good. Writes the rest. */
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
