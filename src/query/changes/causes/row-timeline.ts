import type { ParsedChange } from '../../../history/read/parsed-change.ts'
import { SKEW_MS, STABLE_MS } from '../../../protocol/alerts/timing.ts'
import type { Row } from '../../../tables/core/table.ts'

/** The first settled value counts as this much older, since it was usually there before the timeline. */
const HEAD_START_MS = 60_000

/** Returns the fields of an updated row that differ. For an added or removed row it is `[undefined]`. */
export function listChangedFields({ table, before, after }: ParsedChange): (string | undefined)[] {
  if (!before || !after) return [undefined]
  return table.fields.filter((field) => toValue(before.row, field) !== toValue(after.row, field))
}

/** Without a field, the value is the whole row. A recreated interface differs only in its MAC address. */
function toValue(row: Row | undefined, field: string | undefined): string | undefined {
  return row && JSON.stringify(field ? row[field] : 'adminState' in row ? { ...row, macAddress: null } : row)
}

/** The changes of one row, oldest first. */
export class RowTimeline {
  readonly changes: readonly ParsedChange[]
  private readonly from: number

  /** @param from the time from which the changes are complete, in ms since the epoch */
  constructor(changes: readonly ParsedChange[], from: number) {
    this.changes = mergeBursts(changes)
    this.from = from
  }

  /**
   * Returns true if a change goes back to a value that had lasted longer than the one it replaces. The
   * durations tell a repair from a repetition of the same fault.
   */
  isRestoring(index: number, field: string | undefined): boolean {
    const durations = new Map<string | undefined, number>()
    let since = this.from
    let headStartMs = HEAD_START_MS
    for (const { before, changed } of this.changes.slice(0, index + 1)) {
      const value = toValue(before?.row, field)
      const heldMs = Math.max(0, changed - since)
      const isSettled = heldMs >= STABLE_MS
      durations.set(value, (durations.get(value) ?? 0) + heldMs + (isSettled ? headStartMs : 0))
      if (isSettled) headStartMs = 0
      since = changed
    }
    const { before, after } = this.changes[index]!
    return (durations.get(toValue(after?.row, field)) ?? 0) > durations.get(toValue(before?.row, field))!
  }

  /** Returns the time of the first later change that takes a change back. */
  findUndoTime(index: number, field: string | undefined): number | undefined {
    const { before } = this.changes[index]!
    const isUndo = ({ after }: ParsedChange) =>
      field ? toValue(after?.row, field) === toValue(before?.row, field) : !after === !before
    return this.changes.slice(index + 1).find(isUndo)?.changed
  }
}

/** Replaces each burst with its net change. One without a net change, such as a flap, is kept in full. */
function mergeBursts(changes: readonly ParsedChange[]): ParsedChange[] {
  const bursts: ParsedChange[][] = []
  for (const change of changes) {
    const burst = bursts.at(-1)
    if (burst && change.changed - burst[0]!.changed < SKEW_MS) burst.push(change)
    else bursts.push([change])
  }
  return bursts.flatMap((burst) => {
    const net = { ...burst[0]!, after: burst.at(-1)!.after }
    return JSON.stringify(net.before?.row) === JSON.stringify(net.after?.row) ? burst : net
  })
}
