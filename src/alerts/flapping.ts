/**
 * A fault that keeps returning. Its third alert in a row is flapping, and stays open until the fault has been
 * absent for `FLAPPING_PAUSE_MS`. Meanwhile a return pages only if it lasts as long.
 */

import { addReturn } from '../notifier/fault-memory.ts'
import type { StoredAlert } from '../protocol/alerts/alert.ts'
import { FLAPPING_RETURNS, isFlapping, MAX_BOUNCE_PAUSE_MS } from '../protocol/alerts/resolution-wait.ts'
import { FLAPPING_PAUSE_MS, STABLE_MS } from '../protocol/alerts/timing.ts'
import { splitIntoFaults } from './grouping.ts'
import { getKind, isOpen, type TrackedCondition } from './tracked-condition.ts'

/** Notes when the alert's own fault has ended, and counts its returns. A brief bounce is neither. */
export function followRecurrence(
  alert: StoredAlert,
  members: readonly TrackedCondition[],
  now: number,
): StoredAlert {
  const ends = members.filter(({ isOriginal }) => isOriginal).map((member) => getEndTime(member) ?? now)
  const endedAt = Math.max(0, ...ends)
  if (now - endedAt >= STABLE_MS) return { ...alert, clearedAt: endedAt }
  const { clearedAt, recurrence, ...rest } = alert
  if (clearedAt === undefined) return alert
  return { ...rest, ...(recurrence && { recurrence: addReturn(recurrence) }) }
}

/** When the check stops finding a link flapping, the link has been stable since its last bounce. */
function getEndTime(member: TrackedCondition): number | undefined {
  const { clearedAt } = member
  if (clearedAt === undefined) return undefined
  return getKind(member) === 'link-flaps' ? clearedAt - MAX_BOUNCE_PAUSE_MS : clearedAt
}

/** A link loses its carrier three times for 2 s. No loss has paged, but its alert is flapping too. */
export function withLinkFlaps(alert: StoredAlert, members: readonly TrackedCondition[]): StoredAlert {
  const { recurrence } = alert
  if (!recurrence || isFlapping(recurrence)) return alert
  const hasFlaps = members.some((member) => member.isOriginal && getKind(member) === 'link-flaps')
  return hasFlaps ? { ...alert, recurrence: { ...recurrence, returns: FLAPPING_RETURNS } } : alert
}

/** A flapping link fails again at 10:00, and stays down. That pages at 10:10, and only then. */
export function hasLastingReturn(
  { recurrence, firedAt = Infinity, notification }: StoredAlert,
  members: readonly TrackedCondition[],
  now: number,
): boolean {
  if (!isFlapping(recurrence)) return false
  return splitIntoFaults(members.filter(isOpenFault)).some((views) => {
    const returnedAt = Math.min(...views.map(({ detectedAt }) => detectedAt))
    const dueAt = returnedAt + FLAPPING_PAUSE_MS
    const hasPaged = notification !== undefined && notification.time >= dueAt
    return returnedAt > firedAt && now >= dueAt && !hasPaged
  })
}

const isOpenFault = (member: TrackedCondition): boolean => member.isOriginal === true && isOpen(member)
