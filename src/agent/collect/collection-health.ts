import type { CollectionFailure } from '../../model/queries/store-reader.ts'
import type { Table } from '../../tables/core/table.ts'
import { getTableTitle } from '../../tables/index.ts'
import { truncatePrintable } from '../../text/format/table.ts'

/**
 * A heartbeat has room for so many bytes of it: an older server takes 4096 of everything that an agent says.
 */
const ROOM_BYTES = 3000
/** Lengths of a reason that are tried, in characters, until there is room for all of them. */
const LENGTHS = [120, 60, 20, 0]
/** A clock that was set by more than this since the last look tells other times, in milliseconds. */
const CLOCK_SET_MS = 1000
const NOT_YET = 'not collected yet since the agent started'

/** What is known of the readings of one table. Times are milliseconds of performance.now(). */
interface Known {
  /** When the last reading that succeeded began; undefined: none has. */
  read?: number
  /** When the first of the failed readings after it began, and why the last of them failed. */
  failing?: { readonly since: number; readonly why: string }
  /** How many rows the last reading had no room for. */
  left?: number
}

/**
 * Which tables cannot be read, since when and why. A table is unreadable from the start of the agent until it
 * has been read, and from the first reading that fails until the next that succeeds: what the store has of it
 * is then from before, and may be anything by now.
 */
export class CollectionHealth {
  private readonly started = performance.now()
  private readonly known: ReadonlyMap<string, Known>
  private readonly changed: () => void
  /** The time of day when performance.now() was 0. It stays as it is while the clocks only drift apart. */
  private zero = Date.now() - performance.now()

  /** @param changed called when another table is unreadable, or for another reason, than before */
  constructor(tables: readonly Table[], changed: () => void) {
    this.known = new Map(tables.map(({ name }) => [name, {}]))
    this.changed = changed
  }

  /**
   * A reading of the table that began then (performance.now()) succeeded, and was taken.
   * @param left how many of its rows there was no room for
   */
  read(table: Table, began: number, left = 0): void {
    const known = this.known.get(table.name)!
    const news = known.read === undefined || known.failing !== undefined
    known.read = began
    delete known.failing
    if (setLeft(known, left) || news) this.changed()
  }

  /** There is no room for so many of its rows now, by what the kernel said since it was read. */
  recordDropped(table: Table, left: number): void {
    if (setLeft(this.known.get(table.name)!, left)) this.changed()
  }

  /** A reading of the table that began then failed; `why` in one sentence. */
  recordFailure(table: Table, began: number, why: string): void {
    const known = this.known.get(table.name)!
    const before = known.failing
    known.failing = { since: before?.since ?? began, why }
    if (before?.why !== why) this.changed()
  }

  /** How many rows of each table are not collected, as there are more than an agent takes. */
  get leftOut(): Readonly<Record<string, number>> {
    return Object.fromEntries(
      [...this.known].flatMap(([name, { left }]) => (left ? [[getTableTitle(name), left]] : [])),
    )
  }

  /**
   * As the heartbeat says it, by the names of the tables that operators know: a table that only completes
   * another one is told of as that one. Times are by the clock of now, however it was set since.
   */
  get unreadable(): Readonly<Record<string, CollectionFailure>> {
    const zero = Date.now() - performance.now()
    if (Math.abs(zero - this.zero) > CLOCK_SET_MS) this.zero = zero
    const all: Record<string, CollectionFailure> = {}
    for (const [name, { read, failing }] of this.known) {
      if (read !== undefined && !failing) continue
      const since = read === undefined ? this.started : failing!.since
      all[getTableTitle(name)] ??= {
        since: Math.round(this.zero + since),
        ...(read === undefined ? {} : { read: Math.round(this.zero + read) }),
        why: failing?.why ?? NOT_YET,
      }
    }
    return truncateToFitHeartbeat(all)
  }
}

/** @returns whether that is news: that rows are left out is, and not how many */
function setLeft(known: Known, left: number): boolean {
  const news = !known.left !== !left
  known.left = left
  return news
}

/** With reasons so short that a heartbeat has room for all. */
export function truncateToFitHeartbeat(
  all: Readonly<Record<string, CollectionFailure>>,
): Readonly<Record<string, CollectionFailure>> {
  for (const length of LENGTHS) {
    const short = Object.fromEntries(
      Object.entries(all).map(([name, one]) => [name, { ...one, why: truncatePrintable(one.why, length) }]),
    )
    if (Buffer.byteLength(JSON.stringify(short)) <= ROOM_BYTES) return short
  }
  return {}
}
