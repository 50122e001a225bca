import type { FaultKind } from '../../contracts/alerts/diagnosis.ts'
import { getSeverityRank } from '../../contracts/events/notifications.ts'
import { getDiagnosis, getDueTime, type TrackedCondition } from './tracked-condition.ts'

/** Long enough for routing to converge, and for the other end and the model to report. */
export const OUTAGE_WAIT_MS = 3000
/** For what a restart or a rollout causes briefly, such as a VNI that only some VTEPs have yet. */
const ERROR_WAIT_MS = 10_000
/** A warning often precedes the errors of the same fault. */
const WARNING_WAIT_MS = 15_000
/** Its cause is usually a polled configuration, which only the search after 20 s is sure to see. */
const REDUNDANCY_WAIT_MS = 22_000

const OUTAGE_KINDS: readonly FaultKind[] = [
  'node-down',
  'link-down',
  'link-setting',
  'drop',
  'loopback-gap',
  'prefix-gap',
  'host-gap',
  'probe',
]

/** Returns the time at which a condition has lasted long enough to page. */
export function getPageTime(member: TrackedCondition): number {
  const { severity, source, lossId } = member.condition
  const { kind, isUnreachable } = getDiagnosis(member.condition)
  if (kind === 'single-path') return getDueTime(member) + REDUNDANCY_WAIT_MS
  if (getSeverityRank(severity) < getSeverityRank('ERROR')) return getDueTime(member) + WARNING_WAIT_MS
  // Only an event or the baseline shows that a session was up. Any other may be waiting for its second end.
  const isLostSession = kind === 'session-down' && (source === 'event' || lossId !== undefined)
  const isOutage = OUTAGE_KINDS.includes(kind) || isLostSession || isUnreachable
  return getDueTime(member) + (isOutage ? OUTAGE_WAIT_MS : ERROR_WAIT_MS)
}
