import type { CollectionFailure } from '../../model/queries/store-reader.ts'
import type { Table } from '../../tables/core/table.ts'
import { getTableTitle } from '../../tables/index.ts'
import { truncatePrintable } from '../../text/format/table.ts'

/**
 * A heartbeat has room for so many bytes of it: an older server takes 4096 of everything that an agent says.
 */
const MAX_HEARTBEAT_BYTES = 3000
/** Lengths of a reason that are tried, in characters, until there is room for all of them. */
const REASON_LENGTHS = [120, 60, 20, 0]
/** A clock that was set by more than this since the last look tells other times, in milliseconds. */
const CLOCK_STEP_THRESHOLD_MS = 1000
const NOT_COLLECTED_YET = 'not collected yet since the agent started'

/** What is known of the readings of one table. Times are milliseconds of performance.now(). */
interface TableHealth {
  /** When the last reading that succeeded began; undefined: none has. */
  lastSuccessAt?: number
  /** When the first of the failed readings after it began, and why the last of them failed. */
  failing?: { readonly since: number; readonly reason: string }
  /** How many rows the last reading had no room for. */
  droppedRows?: number
}

/**
 * Which tables cannot be read, since when and why. A table is unreadable from the start of the agent until it
 * has been read, and from the first reading that fails until the next that succeeds: what the store has of it
 * is then from before, and may be anything by now.
 */
export class CollectionHealth {
  private readonly startedAt = performance.now()
  private readonly tables: ReadonlyMap<string, TableHealth>
  private readonly onChange: () => void
  /** The time of day when performance.now() was 0. It stays as it is while the clocks only drift apart. */
  private wallClockOffset = Date.now() - performance.now()

  /** @param onChange called when another table is unreadable, or for another reason, than before */
  constructor(tables: readonly Table[], onChange: () => void) {
    this.tables = new Map(tables.map(({ name }) => [name, {}]))
    this.onChange = onChange
  }

  /**
   * A reading of the table that began then (performance.now()) succeeded, and was taken.
   * @param droppedRows how many of its rows there was no room for
   */
  recordSuccess(table: Table, startedAt: number, droppedRows = 0): void {
    const health = this.tables.get(table.name)!
    const hasChanged = health.lastSuccessAt === undefined || health.failing !== undefined
    health.lastSuccessAt = startedAt
    delete health.failing
    if (setDroppedRows(health, droppedRows) || hasChanged) this.onChange()
  }

  /** There is no room for so many of its rows now, by what the kernel said since it was read. */
  recordDropped(table: Table, droppedRows: number): void {
    if (setDroppedRows(this.tables.get(table.name)!, droppedRows)) this.onChange()
  }

  /** A reading of the table that began then failed; `why` in one sentence. */
  recordFailure(table: Table, startedAt: number, reason: string): void {
    const health = this.tables.get(table.name)!
    const previous = health.failing
    health.failing = { since: previous?.since ?? startedAt, reason }
    if (previous?.reason !== reason) this.onChange()
  }

  /** How many rows of each table are not collected, as there are more than an agent takes. */
  get leftOut(): Readonly<Record<string, number>> {
    return Object.fromEntries(
      [...this.tables].flatMap(([name, { droppedRows }]) =>
        droppedRows ? [[getTableTitle(name), droppedRows]] : [],
      ),
    )
  }

  /**
   * As the heartbeat says it, by the names of the tables that operators know: a table that only completes
   * another one is told of as that one. Times are by the clock of now, however it was set since.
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
        why: failing?.reason ?? NOT_COLLECTED_YET,
      }
    }
    return truncateToFitHeartbeat(unreadable)
  }
}

/** @returns whether that is news: that rows are left out is, and not how many */
function setDroppedRows(health: TableHealth, droppedRows: number): boolean {
  const hasChanged = !health.droppedRows !== !droppedRows
  health.droppedRows = droppedRows
  return hasChanged
}

/** With reasons so short that a heartbeat has room for all. */
export function truncateToFitHeartbeat(
  unreadable: Readonly<Record<string, CollectionFailure>>,
): Readonly<Record<string, CollectionFailure>> {
  for (const length of REASON_LENGTHS) {
    const truncated = Object.fromEntries(
      Object.entries(unreadable).map(([name, entry]) => [
        name,
        { ...entry, why: truncatePrintable(entry.why, length) },
      ]),
    )
    if (Buffer.byteLength(JSON.stringify(truncated)) <= MAX_HEARTBEAT_BYTES) return truncated
  }
  return {}
}
