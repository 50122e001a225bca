import { truncatePrintable } from '../../base/text/format/table.ts'
import { MAX_REPORTED_LABEL_BYTES } from '../../base/text/net/labels.ts'
import type { UnseenSubjects } from '../../protocol/agent/missing-tools.ts'
import type { CollectionFailure } from '../../protocol/read-model.ts'
import { NOT_COLLECTED_YET } from '../../protocol/read-model.ts'
import type { Table } from '../../tables/core/table.ts'
import { getTableTitle } from '../../tables/index.ts'

/** Budget for the unreadable tables. The store accepts 4096 bytes for the whole heartbeat. */
const MAX_HEARTBEAT_BYTES = 3000 - MAX_REPORTED_LABEL_BYTES
/** Maximum reason lengths, tried in order until the list fits the budget. */
const REASON_LENGTHS = [120, 60, 20, 10, 0]
/** A larger jump of the wall clock changes the reported timestamps. */
const CLOCK_STEP_THRESHOLD_MS = 1000

/** Times are in performance.now() milliseconds. */
interface TableHealth {
  /** Start of the last successful poll, if any. */
  lastSuccessAt?: number
  /** Start of the first failed poll since then, and the reason for the latest failure. */
  failing?: { readonly since: number; readonly reason: string }
  /** Rows that are over the row limit or malformed. */
  droppedRows?: number
  /** The subjects that the agent cannot list. */
  unseen?: readonly string[]
}

/**
 * Tracks which tables cannot be collected, since when and why. A table is unreadable from agent startup until
 * its first successful poll, and from a failed poll until the next successful one. The store's rows for it
 * are stale during that time.
 */
export class CollectionHealth {
  private readonly startedAt = performance.now()
  private readonly tables: ReadonlyMap<string, TableHealth>
  private readonly onChange: () => void
  private readonly initialReason: string
  /** Wall-clock time at performance.now() = 0. Updated on clock steps, not on drift. */
  private wallClockOffset = Date.now() - performance.now()

  /** @param onChange called when the set of unreadable tables or one of the reasons changes */
  constructor(tables: readonly Table[], onChange: () => void, initialReason = NOT_COLLECTED_YET) {
    this.initialReason = initialReason
    this.tables = new Map(tables.map(({ name }) => [name, {}]))
    this.onChange = onChange
  }

  /** @param startedAt start of the poll, in performance.now() time */
  recordSuccess(table: Table, startedAt: number, droppedRows = 0): void {
    const health = this.tables.get(table.name)!
    const hasChanged = health.lastSuccessAt === undefined || health.failing !== undefined
    health.lastSuccessAt = startedAt
    delete health.failing
    if (setDroppedRows(health, droppedRows) || hasChanged) this.onChange()
  }

  /** Updates the number of rows over the limit after netlink events. */
  recordDropped(table: Table, droppedRows: number): void {
    if (setDroppedRows(this.tables.get(table.name)!, droppedRows)) this.onChange()
  }

  recordFailure(table: Table, startedAt: number, reason: string): void {
    const health = this.tables.get(table.name)!
    const previous = health.failing
    health.failing = { since: previous?.since ?? startedAt, reason }
    if (previous?.reason !== reason) this.onChange()
  }

  recordUnseen(table: Table, subjects: readonly string[]): void {
    const health = this.tables.get(table.name)!
    const { unseen = [] } = health
    health.unseen = subjects
    if (unseen.join() !== subjects.join()) this.onChange()
  }

  /** Makes a table await its next poll, as at startup. A failure keeps its reason. */
  recordDelay(table: Table, startedAt: number): void {
    if (!this.tables.get(table.name)!.failing) this.recordFailure(table, startedAt, this.initialReason)
  }

  /** Number of rows that are over the row limit or malformed, per table. */
  get leftOut(): Readonly<Record<string, number>> {
    const overLimit = [...this.tables].filter(([, { droppedRows }]) => droppedRows)
    return Object.fromEntries(overLimit.map(([name, { droppedRows }]) => [getTableTitle(name), droppedRows!]))
  }

  /** The subjects that each table lacks, by display name. */
  get unseen(): UnseenSubjects {
    const unseen: Record<string, readonly string[]> = {}
    for (const [name, { unseen: subjects = [] }] of this.tables) {
      const title = getTableTitle(name)
      if (subjects.length > 0) unseen[title] = [...new Set([...(unseen[title] ?? []), ...subjects])]
    }
    return unseen
  }

  /**
   * The unreadable tables as sent in the heartbeat, keyed by display name: an auxiliary table is reported as
   * the table it completes. Timestamps follow the current wall clock, even after a step.
   */
  get unreadable(): Readonly<Record<string, CollectionFailure>> {
    const wallClockOffset = Date.now() - performance.now()
    if (Math.abs(wallClockOffset - this.wallClockOffset) > CLOCK_STEP_THRESHOLD_MS)
      this.wallClockOffset = wallClockOffset
    const unreadable: Record<string, CollectionFailure> = {}
    for (const [name, { lastSuccessAt, failing }] of this.tables) {
      if (lastSuccessAt !== undefined && !failing) continue
      const since = lastSuccessAt === undefined ? this.startedAt : failing!.since
      unreadable[getTableTitle(name)] ??= {
        since: Math.round(this.wallClockOffset + since),
        ...(lastSuccessAt === undefined ? {} : { read: Math.round(this.wallClockOffset + lastSuccessAt) }),
        why: failing?.reason ?? this.initialReason,
      }
    }
    return truncateToFitHeartbeat(unreadable)
  }
}

/** Returns true if the table started or stopped dropping rows. A different count alone is not a change. */
function setDroppedRows(health: TableHealth, droppedRows: number): boolean {
  const hasChanged = !health.droppedRows !== !droppedRows
  health.droppedRows = droppedRows
  return hasChanged
}

/** Shortens the reasons until all entries fit in a heartbeat, beside the unseen subjects. */
export function truncateToFitHeartbeat(
  unreadable: Readonly<Record<string, CollectionFailure>>,
  unseen: UnseenSubjects = {},
): Readonly<Record<string, CollectionFailure>> {
  const maxBytes = MAX_HEARTBEAT_BYTES - JSON.stringify(unseen).length
  for (const length of REASON_LENGTHS) {
    const truncated = { ...unreadable }
    for (const [name, entry] of Object.entries(unreadable))
      truncated[name] = { ...entry, why: truncatePrintable(entry.why, length) }
    if (Buffer.byteLength(JSON.stringify(truncated)) <= maxBytes) return truncated
  }
  // A table that is left out would count as current.
  return Object.fromEntries(Object.entries(unreadable).map(([name, { since }]) => [name, { since, why: '' }]))
}
