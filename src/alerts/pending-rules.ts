/** Which members of a pending alert may make it fire. `page-waits.ts` has the times that they must last. */

import { isMeasuredLoss } from '../protocol/alerts/diagnosis.ts'
import { BATCH_MS, OUTAGE_WAIT_MS } from '../protocol/alerts/timing.ts'
import { type AlertTable, MAX_OPEN_ALERTS } from './alert-table.ts'
import { findUserLoss } from './impact.ts'
import type { LagContext } from './lagging-views.ts'
import type { NetworkGraph } from './network-graph.ts'
import { isAwaitingRemoval } from './removed-nodes.ts'
import { getDiagnosis, getKind, isOpen, type TrackedCondition } from './tracked-condition.ts'

/** @param hasMetDuration whether the condition's own duration, such as that of a threshold, has passed */
export function listDueMembers(
  members: readonly TrackedCondition[],
  hasMetDuration: (member: TrackedCondition) => boolean,
  { now, graph }: LagContext,
): TrackedCondition[] {
  const isConverging = members.some((member) => member.isOriginal && (member.hasBounced || !isOpen(member)))
  return members.filter((member) => {
    if (!isOpen(member) || !hasMetDuration(member)) return false
    // leaf01 was just decommissioned, and the checks still report the paths to it.
    if (isAwaitingRemoval([member], now)) return false
    // A link was down for 2 s. Its session gets time to come back, unless traffic is lost meanwhile.
    if (isConverging && !member.isOriginal) return isOutage(member, graph)
    return true
  })
}

/** True if users lose traffic now. Partial loss is measured over a time that may include a bounce. */
function isOutage(member: TrackedCondition, graph: NetworkGraph): boolean {
  const { kind, isUnanswered = false } = getDiagnosis(member.condition)
  return findUserLoss(member, graph) !== undefined && (isUnanswered || !isMeasuredLoss(kind))
}

/** Returns how long a pending alert collects further conditions for the same page. */
export function getBatchMs(lead: TrackedCondition | undefined, alerts: AlertTable, now: number): number {
  // The clocks of five nodes have just paged together, and a sixth loses its time source.
  if (lead && hasJustPagedElsewhere(lead, alerts, now)) return BATCH_MS
  if (alerts.rows.size > MAX_OPEN_ALERTS) return 2 * OUTAGE_WAIT_MS
  return 0
}

/** Returns true if the same fault outside the forwarding path has just paged for several other nodes. */
function hasJustPagedElsewhere(member: TrackedCondition, alerts: AlertTable, now: number): boolean {
  const { scope, name } = member.condition
  if (scope !== 'local' && getKind(member) !== 'silent') return false
  return alerts.rows.values().some(({ firedAt = now, conditions }) => {
    if (firedAt >= now || now - firedAt >= BATCH_MS) return false
    return new Set(conditions.flatMap((other) => (other.name === name ? other.hostname : []))).size > 1
  })
}
