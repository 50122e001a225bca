/** Whether the loss of a firing alert has spread since its last page. */

import type { StoredAlert } from '../protocol/alerts/alert.ts'
import type { AlertCondition } from '../protocol/alerts/condition.ts'
import { AFTERMATH_MS, ONSET_MS, OUTAGE_WAIT_MS, SKEW_MS } from '../protocol/alerts/timing.ts'
import type { LagContext } from './lagging-views.ts'
import { getDiagnosis } from './tracked-condition.ts'
import { getMaxLagMs } from './watermarks.ts'

/** After its onset, a loss pages again when it has spread to more than this many times the nodes. */
const GROWTH_FACTOR = 1.5

/**
 * Returns true while further losses are still a part of what has just paged.
 * @param faults the views of each of the alert's own faults
 */
export function isInOnset(
  { firedAt = -Infinity }: StoredAlert,
  faults: readonly (readonly AlertCondition[])[],
  open: readonly AlertCondition[],
  { now, watermarks }: LagContext,
): boolean {
  // Probes have paged for a cable. Counters that find it severed only confirm that.
  const isSevered = open.some((condition) => getDiagnosis(condition).isSevered)
  if (isSevered && faults.flat().some((view) => getDiagnosis(view).isUnanswered)) return true
  // A polled device shows its share of the loss a poll later.
  const isLagging = open.some((condition) => getDiagnosis(condition).loss?.from.some(watermarks.lags))
  return now - firedAt <= getOnsetMs(faults[0]![0]!) + (isLagging ? getMaxLagMs('tables') : 0)
}

function getOnsetMs(lead: AlertCondition): number {
  const { kind, isFilter } = getDiagnosis(lead)
  // A second fault can take the same route from more nodes, and shows in no other way.
  if (kind === 'loopback-gap' || kind === 'prefix-gap') return OUTAGE_WAIT_MS + SKEW_MS
  // A later edit of a filter can leave more traffic to the same last rule.
  if (isFilter) return ONSET_MS
  return AFTERMATH_MS
}

export interface LossSpread {
  readonly hasSpread: boolean
  /** The count to compare with from now on. */
  readonly lostNodeCount: number
}

/** @param count the nodes at either end of a path that is lost now */
export function followLossSpread(alert: StoredAlert, count: number, isOnset: boolean): LossSpread {
  const { lostNodeCount: known = count } = alert
  // A link has paged without a loss, and now traffic is lost.
  if (known === 0 && count > 0) return { hasSpread: true, lostNodeCount: count }
  // 4 nodes have paged, and the reports of 3 more arrive a second later.
  if (isOnset) return { hasSpread: false, lostNodeCount: Math.max(known, count) }
  // 4 nodes have paged, and an hour later there are 7.
  if (count > GROWTH_FACTOR * known) return { hasSpread: true, lostNodeCount: count }
  return { hasSpread: false, lostNodeCount: known }
}
