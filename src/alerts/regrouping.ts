/** Gives each condition its alert: a firing one whose fault explains it, or else a pending one. */

import { LEFTOVER_MS } from '../protocol/alerts/timing.ts'
import { type AlertTable, MAX_OPEN_ALERTS } from './alert-table.ts'
import type { ConditionTable } from './condition-table.ts'
import { CauseGrouper } from './grouping.ts'
import { releaseLeftovers } from './leftovers.ts'
import { findSilenceReason } from './planned-work.ts'
import type { StepContext } from './step-context.ts'
import { isOpen, type TrackedCondition } from './tracked-condition.ts'

/**
 * - `not-firing`: the alert is pending, or an operator has accepted it.
 * - `silenced`: a silence applies to it now.
 * - `silence-ended`: a silence held its page back and no longer applies, so it is about to page.
 * - `paging`: any other firing alert.
 */
type PagingState = 'not-firing' | 'silenced' | 'silence-ended' | 'paging'

export function regroup(conditions: ConditionTable, alerts: AlertTable, context: StepContext): void {
  const { now } = context
  const firing = conditions.list().filter(({ alertId }) => alerts.isFiring(alertId))
  const states = new Map<string, PagingState>()
  const orphans: TrackedCondition[] = []
  for (const [id, members] of Map.groupBy(firing, ({ alertId }) => alertId)) {
    const state = findPagingState(id, members, alerts, context)
    states.set(id, state)
    // What is still broken at the end of a silence pages under its own name.
    orphans.push(...releaseLeftovers(conditions, members, state === 'silence-ended' ? 0 : LEFTOVER_MS, now))
  }
  const getPagingState = (id: string) => states.get(id) ?? 'not-firing'
  const loose = conditions.list().filter((member) => !alerts.isPlaced(member))
  if (loose.length + orphans.length === 0) return

  const canExplain = (member: TrackedCondition) => {
    // What a pattern has accepted is in no alert.
    if (!alerts.isPlaced(member) || member.alertId === '') return false
    // A fault that was repaired during a silence must not name the page for what is still broken.
    return isOpen(member) || getPagingState(member.alertId) !== 'silence-ended'
  }
  const grouper = new CauseGrouper(conditions.list().filter(canExplain), {
    ...context,
    isSilencedOrAccepted: (id) => ['silenced', 'not-firing'].includes(getPagingState(id)),
  })
  const adopted = orphans.flatMap((member) => grouper.adopt(member) ?? [])
  const { joined, groups } = grouper.group(loose)
  // The effect of an accepted fault is accepted too.
  for (const member of [...adopted, ...joined])
    conditions.put(alerts.isFiring(member.alertId) ? member : { ...member, isAccepted: true })
  // A bounce that has no open effect needs no alert.
  const ended = groups.filter((group) => !group.some(isOpen))
  for (const member of ended.flat()) conditions.put({ ...member, alertId: '' })
  const open = groups.filter((group) => group.some(isOpen))
  assignPendingAlerts(conditions, alerts, open, now)
}

function findPagingState(
  id: string,
  members: readonly TrackedCondition[],
  alerts: AlertTable,
  context: StepContext,
): PagingState {
  if (findSilenceReason(alerts.rows.get(id)!, members, context)) return 'silenced'
  return alerts.isPageWithheld(id) ? 'silence-ended' : 'paging'
}

/** Pending alerts merge as conditions connect them. A group keeps the lowest ID among its members. */
function assignPendingAlerts(
  conditions: ConditionTable,
  alerts: AlertTable,
  groups: readonly TrackedCondition[][],
  now: number,
): void {
  const firingCount = [...alerts.rows.keys()].filter((id) => alerts.isFiring(id)).length
  const capacity = Math.max(0, MAX_OPEN_ALERTS - firingCount - 1)
  const overflow = groups.slice(capacity).flat()
  const taken = new Set<string>()
  for (const group of overflow.length > 0 ? [...groups.slice(0, capacity), overflow] : groups) {
    const ids = group.map(({ alertId }) => alertId).filter((id) => id !== '' && !taken.has(id))
    const [lowest] = ids.sort((a, b) => Number(a) - Number(b))
    const id = alerts.openPending(lowest, group[0]!.condition, now)
    taken.add(id)
    for (const member of group) conditions.put({ ...member, alertId: id })
  }
}
