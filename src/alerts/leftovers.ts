/** The members that leave an alert: effects that have outlived their fault, and what has long ended. */

import type { StoredAlert } from '../protocol/alerts/alert.ts'
import { isMeasuredLoss } from '../protocol/alerts/diagnosis.ts'
import { isFlapping } from '../protocol/alerts/resolution-wait.ts'
import { AGENT_CYCLE_MS, FLAPPING_PAUSE_MS, LEFTOVER_MS } from '../protocol/alerts/timing.ts'
import type { Acceptance } from '../settings/acceptances/schema.ts'
import type { ConditionTable } from './condition-table.ts'
import { splitIntoFaults } from './grouping.ts'
import { listObjects } from './relations.ts'
import type { StepContext } from './step-context.ts'
import { getDiagnosis, getKind, isOpen, type TrackedCondition } from './tracked-condition.ts'

const MAX_CLEARED_EFFECTS = 200
/** For this long, undoing the acceptance of a removed object raises its alert again. */
const REMOVAL_MEMORY_MS = 86_400_000

/**
 * A link is repaired, and its session stays down. After `waitMs`, the session leaves the link's alert, to be
 * grouped anew.
 * @returns the effects whose fault has ended more recently than that
 */
export function releaseLeftovers(
  conditions: ConditionTable,
  members: readonly TrackedCondition[],
  waitMs: number,
  now: number,
): TrackedCondition[] {
  const endByObject = new Map<string, number>()
  for (const { condition, clearedAt = Infinity } of members.filter(({ isOriginal }) => isOriginal))
    for (const name of listObjects(condition))
      endByObject.set(name, Math.max(clearedAt, endByObject.get(name) ?? 0))
  const isRepaired = members.every(
    (member) => isMeasuredLoss(getKind(member)) || now - (member.clearedAt ?? now) >= AGENT_CYCLE_MS,
  )
  const recent: TrackedCondition[] = []
  for (const member of members.filter((one) => isOpen(one) && !one.isOriginal)) {
    const { condition, causes = [...endByObject.keys()], removedAt } = member
    const endedAt = Math.max(0, ...causes.map((name) => endByObject.get(name) ?? 0))
    // The first reply ends an unanswered probe, so it needs no time to converge.
    const isOverdue = now - endedAt >= waitMs || (isRepaired && getDiagnosis(condition).isUnanswered)
    if (isOverdue)
      conditions.put({ condition, alertId: '', detectedAt: now, ...(removedAt && { removedAt }) })
    else if (endedAt !== Infinity) recent.push(member)
  }
  return recent
}

/** spine01 was accepted as dead, and returns with one link down. That link is no longer accepted. */
export function expireAcceptedMembers(conditions: ConditionTable, { now, hasAgent }: StepContext): void {
  const accepted = conditions.list().filter(({ isAccepted }) => isAccepted)
  const isRepair = (member: TrackedCondition) =>
    member.isOriginal &&
    ['node-down', 'link-down'].includes(getKind(member)) &&
    hasAgent(member.condition.hostname) &&
    !member.condition.evidence?.isRemoval
  for (const members of Map.groupBy(accepted, ({ alertId }) => alertId).values()) {
    const expired = members.filter(({ clearedAt = now }) => now - clearedAt >= LEFTOVER_MS)
    if (expired.some(isRepair)) releaseLeftovers(conditions, members, LEFTOVER_MS, now)
    for (const member of expired) conditions.delete(member)
  }
}

/**
 * An interface was deleted, and an operator has accepted that for good. No recovery will ever end its
 * condition, so its source is to drop it.
 */
export function listSettledRemovals(
  members: Iterable<TrackedCondition>,
  acceptances: readonly Acceptance[],
  now: number,
): TrackedCondition[] {
  return [...members].filter(({ condition, isAccepted, acceptedBy }) => {
    if (!isAccepted || !condition.evidence?.isRemoval) return false
    const acceptance = acceptances.find(({ name }) => name === acceptedBy)
    if (!acceptance || acceptance.until !== undefined) return false
    return now - acceptance.created >= REMOVAL_MEMORY_MS
  })
}

/** Deletes the ended members that a firing alert no longer needs. */
export function pruneEndedMembers(
  conditions: ConditionTable,
  { recurrence }: StoredAlert,
  members: readonly TrackedCondition[],
  now: number,
): void {
  const clearedEffects = members.filter((member) => !isOpen(member) && !member.isOriginal)
  for (const member of clearedEffects.slice(0, -MAX_CLEARED_EFFECTS)) conditions.delete(member)

  // Two links share an alert, and one is repaired. If it fails again while the other is down, it must page.
  const own = members.filter(({ isOriginal }) => isOriginal)
  if (!own.some(isOpen)) return
  const waitMs = isFlapping(recurrence) ? FLAPPING_PAUSE_MS : LEFTOVER_MS
  const hasEnded = ({ clearedAt = now }: TrackedCondition) => now - clearedAt >= waitMs
  const ended = splitIntoFaults(own).filter((views) => views.every(hasEnded))
  for (const member of ended.flat()) conditions.delete(member)
}
