import type { Row, Table } from '../core/table.ts'

/**
 * The ports that have lost and regained their carrier between two polls, which `link` does not show.
 * `missedLosses` counts that since the agent started. Other ports have no row.
 */
export const carrierTable: Table = {
  name: 'carrier',
  fields: ['interface', 'missedLosses'],
  types: { integer: ['missedLosses'] },
  keys: ['interface'],
  isInternal: true,
  shows: [],
  isMeasurementChange: () => true,
}

/** Bounds what one change of a row, which is network input, adds to a list of losses. */
const MAX_LOSSES_PER_CHANGE = 100

/** Returns the number of losses that a change of a row reports. */
export function countMissedLosses(before: Row | undefined, after: Row | undefined): number {
  const added = Number(after?.missedLosses) - Number(before?.missedLosses ?? 0)
  return Number.isInteger(added) && added > 0 ? Math.min(added, MAX_LOSSES_PER_CHANGE) : 0
}
