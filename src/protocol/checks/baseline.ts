/**
 * The stored form of the baseline: what has worked, and so is expected to. Only netqd reads the rows
 * (network/expectations/baseline.ts). The other processes store and forward them.
 */

/** The key of the row that changes with every edit. */
export const BASELINE_REVISION_KEY = 'revision'

/** The host and table under which the change log and the history hold the rows. */
export const BASELINE_SERIES = { host: 'cluster', table: 'baseline' } as const

/** JSON objects as text, by key. Empty before anything was learned. */
export type BaselineRows = ReadonlyMap<string, string>

/** The store applies all of an edit, or none of it if the baseline has changed since it was read. */
export interface BaselineEdit {
  /** The text of the revision row that the edit is based on; empty for none. */
  readonly basedOn: string
  /** Includes the new revision row. Empty text deletes a row. */
  readonly rows: readonly (readonly [key: string, text: string])[]
}

/** A failure of `check reachability` that only the baseline makes one. */
interface AcceptedLoss {
  readonly id: string
  readonly hostname: string
  readonly reason: string
}

/** The reply to `EDIT_BASELINE_QUERY`. */
export interface BaselineEditReply {
  /** Absent if nothing would change. */
  readonly edit?: BaselineEdit
  /** Why the baseline cannot be edited. */
  readonly problem?: string
  readonly accepted: readonly AcceptedLoss[]
  /** The size of the baseline after the edit. */
  readonly destinations: number
  /** Set if an acceptance is undone, and what it had removed was not kept in full. */
  readonly isIncomplete?: true
}

/** Followed by the name of an acceptance: the row that has what it removed. */
export const UNDO_KEY_PREFIX = 'undo '
