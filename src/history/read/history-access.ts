import type { ChangeLoss } from '../../protocol/core/lost-changes.ts'
import type { QueryWarning } from '../../protocol/messages/query-warnings.ts'
import type { StoreReader } from '../../protocol/read-model.ts'
import type { HistoryDb } from '../storage/history-db.ts'
import type { HistoryRange } from './change-scan.ts'

/** Retention and disk usage of the local history. */
export interface HistoryDiskUsage {
  readonly file: HistoryDb
  readonly begin: number
  readonly retentionDays: number
  readonly bytes: number
  readonly maxBytes: number
}

export interface HistoryAccess {
  /** Throws an API error if there is no history yet. */
  readUsage(now: number): HistoryDiskUsage
  /** Returns the store as it was at `at`. Throws an API error if the history does not cover that time. */
  openAt(at: number, now: number): StoreReader
  /** Returns the part of the range that the history covers. Throws an API error if it covers none. */
  openRange(range: HistoryRange, now: number): AvailableHistoryRange
}

/** The part of a requested time range that the local history covers. */
export interface AvailableHistoryRange extends HistoryRange {
  readonly file: HistoryDb
  /** Address or name of the server that holds the history. */
  readonly server: string
  /** The store as of the end of the range. */
  readonly store: StoreReader
  /** Hosts that existed at any time in the range. */
  readonly hosts: readonly string[]
  /** The periods in the range in which changes of a host were lost, newest first. */
  readonly losses: readonly ChangeLoss[]
  /** Warnings about the parts of the range that are missing. */
  readonly warnings: readonly QueryWarning[]
}
