/**
 * What acceptances have changed in the baseline. It is stored in rows of the baseline itself, so one write
 * has both an edit and the way back, and a backup has the two as they were at one time.
 */

import { z } from 'zod'
import { type BaselineRows, UNDO_KEY_PREFIX } from '../../protocol/checks/baseline.ts'
import type { BaselineSource, DestinationKey } from './baseline-keys.ts'
import { type Expectation, type Expectations, formatRows, parseJson, parseRow } from './baseline-rows.ts'
import { SetAlgebra } from './set-algebra.ts'

/** The oldest entries give way. Redis accepts a row of 4 MiB. */
const MAX_UNDO_CHARS = 3_000_000
const MAX_UNDO_ENTRIES = 2000
const NO_EXPECTATIONS: Expectations = new Map()
const NO_SOURCES: ReadonlySet<BaselineSource> = new Set()

/** The destinations that one acceptance has changed. One that is missing on a side did not exist then. */
interface UndoEntry {
  /** Higher for a later acceptance. */
  readonly order: number
  readonly before: Expectations
  readonly after: Expectations
  /** Set if destinations were left out for lack of capacity. */
  readonly isIncomplete?: boolean | undefined
}

const entrySchema = z.object({
  order: z.number(),
  before: z.array(z.string()),
  after: z.array(z.string()),
  isIncomplete: z.boolean().optional(),
})

export const isUndoKey = (key: string): boolean => key.startsWith(UNDO_KEY_PREFIX)

/** It is immutable. */
export class UndoLog {
  /** By the name of the acceptance. */
  private readonly entries: ReadonlyMap<string, UndoEntry>

  private constructor(entries: Iterable<readonly [string, UndoEntry]>) {
    this.entries = new Map(entries)
  }

  static parse(rows: BaselineRows): UndoLog {
    const own = [...rows].filter(([key]) => isUndoKey(key))
    return new UndoLog(own.map(([key, text]) => [key.slice(UNDO_KEY_PREFIX.length), parseEntry(text)]))
  }

  /** False if `revert` cannot put back all that the acceptance has changed. */
  isComplete(name: string): boolean {
    return this.entries.get(name)?.isIncomplete !== true
  }

  /** Adds an edit to the entry of an acceptance. */
  record(name: string, current: Expectations, next: Expectations): UndoLog {
    const original = this.revert(name, current)
    const isChanged = (key: DestinationKey) => !isSame(original.get(key), next.get(key))
    const entry = {
      order: 1 + Math.max(0, ...this.entries.values().map(({ order }) => order)),
      before: select(original, isChanged),
      after: select(next, isChanged),
      isIncomplete: this.entries.get(name)?.isIncomplete,
    }
    return isSameExpectations(current, next) ? this : new UndoLog([...this.entries, [name, entry]])
  }

  /** Returns the expectations as they would be without an acceptance. */
  revert(name: string, current: Expectations): Expectations {
    const entry = this.entries.get(name)
    return entry ? new Map([...current, ...listReverted(entry, current)]) : current
  }

  delete(name: string): UndoLog {
    return new UndoLog([...this.entries].filter(([other]) => other !== name))
  }

  map(convert: (expectations: Expectations) => Expectations): UndoLog {
    return new UndoLog(
      [...this.entries].map(([name, entry]) => [
        name,
        { ...entry, before: convert(entry.before), after: convert(entry.after) },
      ]),
    )
  }

  /** Forgets what is expected again. A second loss of it belongs to whichever acceptance follows. */
  prune(current: Expectations): UndoLog {
    const pruned = [...this.entries].flatMap(([name, entry]) => {
      const reverted = listReverted(entry, current)
      if (reverted.size === 0 && !entry.isIncomplete) return []
      const isKept = (key: DestinationKey) => reverted.has(key)
      const kept = { ...entry, before: select(entry.before, isKept), after: select(entry.after, isKept) }
      return [[name, kept] as const]
    })
    return new UndoLog(pruned)
  }

  /** An entry that does not fit leaves a mark, so that undoing it does not claim to have restored it. */
  toRows(): Map<string, string> {
    const newest = [...this.entries].sort(([, a], [, b]) => b.order - a.order).slice(0, MAX_UNDO_ENTRIES)
    const rows = new Map<string, string>()
    let freeChars = MAX_UNDO_CHARS
    for (const [name, entry] of newest) {
      const whole = formatEntry(entry)
      const text = whole.length <= freeChars ? whole : formatEntry(toIncomplete(entry.order))
      freeChars -= text.length
      rows.set(UNDO_KEY_PREFIX + name, text)
    }
    return rows
  }
}

const toIncomplete = (order: number): UndoEntry => ({
  order,
  before: NO_EXPECTATIONS,
  after: NO_EXPECTATIONS,
  isIncomplete: true,
})

function parseEntry(text: string): UndoEntry {
  const stored = parseJson(entrySchema, text)
  if (!stored) return toIncomplete(0)
  const before = stored.before.map(parseRow)
  const after = stored.after.map(parseRow)
  if ([...before, ...after].includes(undefined)) return toIncomplete(stored.order)
  const join = (groups: typeof before) => new Map(groups.flatMap((group) => group!))
  return { ...stored, before: join(before), after: join(after) }
}

function formatEntry({ order, before, after, isIncomplete }: UndoEntry): string {
  const format = (expectations: Expectations) => [...formatRows(expectations).values()].sort()
  return JSON.stringify({ order, before: format(before), after: format(after), isIncomplete })
}

const select = (expectations: Expectations, isWanted: (key: DestinationKey) => boolean): Expectations =>
  new Map([...expectations].filter(([key]) => isWanted(key)))

const isSameExpectations = (a: Expectations, b: Expectations) =>
  [...a.keys(), ...b.keys()].every((key) => isSame(a.get(key), b.get(key)))

/** An acceptance changes only sources, and a destination without any is not stored. */
function isSame(a: Expectation | undefined, b: Expectation | undefined): boolean {
  const first = a?.sources ?? NO_SOURCES
  const second = b?.sources ?? NO_SOURCES
  return first === second || (first.size === second.size && first.isSubsetOf(second))
}

/** Adds the removed sources and removes the added ones. Returns only the destinations that this changes. */
function listReverted({ before, after }: UndoEntry, current: Expectations): Expectations {
  const sets = new SetAlgebra()
  const reverted = new Map<DestinationKey, Expectation>()
  for (const key of new Set([...before.keys(), ...after.keys()])) {
    const old = before.get(key)
    const edited = after.get(key)
    const now = current.get(key)
    const oldSources = old?.sources ?? NO_SOURCES
    const editedSources = edited?.sources ?? NO_SOURCES
    const removed = sets.apply('difference', oldSources, editedSources)
    const added = sets.apply('difference', editedSources, oldSources)
    const sources = sets.apply('union', sets.apply('difference', now?.sources ?? NO_SOURCES, added), removed)
    const next = { ...(now ?? old ?? edited)!, sources }
    if (!isSame(now, next)) reverted.set(key, next)
  }
  return reverted
}
