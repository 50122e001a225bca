/** Tells a sensor that is gone from one that has another name, or was never there. */

import type { AlertCondition } from '../protocol/alerts/condition.ts'
import { type LoggedChange, parseLoggedRow } from '../protocol/events/events.ts'
import { isReplaceablePart, sensorsTable } from '../tables/host/sensors.ts'

const isAboutRow = ({ hostname, evidence }: AlertCondition, change: LoggedChange) =>
  hostname === change.hostname && evidence?.table === change.table && evidence.key === change.key

/**
 * A part may read as `absent` before its row goes, and then looks like a slot that was always empty. Returns
 * such a removal as one from the state that the part had before it failed.
 */
export function recallRemovedPart(change: LoggedChange, active: Iterable<AlertCondition>): LoggedChange {
  if (change.table !== sensorsTable.name || change.after !== undefined) return change
  const row = parseLoggedRow(change.before)
  if (row?.state !== 'absent' || !isReplaceablePart(row.type)) return change
  const before = [...active].find((condition) => isAboutRow(condition, change))?.evidence?.row
  return before === undefined ? change : { ...change, before }
}

/**
 * A device may number its sensors anew when it boots. Returns the removals that new sensors make up for: one
 * of the same node and type for each, the latest first.
 */
export function listRenumberedSensors(
  changes: readonly LoggedChange[],
  active: Iterable<AlertCondition>,
): AlertCondition[] {
  const added = changes.filter(({ table, before }) => table === sensorsTable.name && before === undefined)
  if (added.length === 0) return []
  const removals = [...active]
    .filter(({ evidence }) => evidence?.table === sensorsTable.name && evidence.isRemoval)
    .sort((a, b) => b.since - a.since)
  const missing = removals.filter((removal) => !added.some((change) => isAboutRow(removal, change)))
  return added.flatMap((change) => {
    const row = parseLoggedRow(change.after)
    if (!row || row.state === 'absent' || removals.some((removal) => isAboutRow(removal, change))) return []
    const index = missing.findIndex(
      ({ hostname, evidence }) =>
        hostname === change.hostname && parseLoggedRow(evidence!.row)?.type === row.type,
    )
    return index < 0 ? [] : missing.splice(index, 1)
  })
}
