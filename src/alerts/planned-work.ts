/** Whether a silence applies to an alert: to its own faults, or to the node whose change has caused them. */

import type { StoredAlert } from '../protocol/alerts/alert.ts'
import type { Severity } from '../protocol/alerts/notifications.ts'
import type { UnsentReason } from '../protocol/alerts/unsent-reasons.ts'
import { listOwnFaults } from './own-faults.ts'
import { areSymptomsOf } from './remote-symptoms.ts'
import { isAwaitingRemoval } from './removed-nodes.ts'
import type { StepContext } from './step-context.ts'
import type { TrackedCondition } from './tracked-condition.ts'

/**
 * Returns why an alert is silenced now, if it is.
 * @param severity that of the worst effect: a silence for warnings does not match their outage
 */
export function findSilenceReason(
  alert: StoredAlert,
  members: readonly TrackedCondition[],
  context: StepContext,
  severity?: Severity,
): UnsentReason | undefined {
  // leaf01 is silenced, and its uplink goes down. Each fault of the alert needs a silence.
  const silences = listOwnFaults(members).map((views) => context.router.findFaultSilence(views, severity))
  if (silences.every((name) => name !== undefined))
    return { code: 'silenced', name: [...new Set(silences)].join(', ') }

  // leaf01 is silenced, and an edit on it takes the routes to its servers from the other leaves.
  const plannedOn = findPlannedNode(alert, members, context, severity)
  if (plannedOn !== undefined) return { code: 'planned-work', name: plannedOn }

  // `role=leaf` is silenced, and leaf01 is decommissioned. That takes its labels, and so its silence.
  if (alert.notification?.silenced && isAwaitingRemoval(members, context.now)) return { code: 'node-removed' }
  return undefined
}

/**
 * Returns the silenced node whose change has caused an alert. The signs of that fade, and a new master has
 * none, so the answer stands until a search names another node or a further fault joins.
 */
export function findPlannedNode(
  { id, plannedOn, firedAt = -Infinity }: StoredAlert,
  members: readonly TrackedCondition[],
  { router, cuts, findSuspect }: StepContext,
  severity?: Severity,
): string | undefined {
  const found = findSuspect?.(id)
  const suspect = found === undefined && plannedOn !== undefined ? { hostname: plannedOn } : found
  if (!suspect || !router.isNodeSilenced(suspect.hostname, severity)) return undefined
  const hasFurtherFault = members.some(({ isOriginal, detectedAt }) => isOriginal && detectedAt > firedAt)
  if (suspect.hostname === plannedOn && !hasFurtherFault) return plannedOn
  return areSymptomsOf(suspect, listOwnFaults(members), cuts) ? suspect.hostname : undefined
}
