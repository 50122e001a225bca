import type { StoredAlert } from '../protocol/alerts/alert.ts'
import type { FaultKind } from '../protocol/alerts/diagnosis.ts'
import { getSeverityRank } from '../protocol/alerts/notifications.ts'
import {
  AGENT_CYCLE_MS,
  BATCH_MS,
  ONSET_MS,
  OUTAGE_WAIT_MS,
  PAGE_DEADLINE_MS,
  SKEW_MS,
  STABLE_MS,
  STEP_MS,
} from '../protocol/alerts/timing.ts'
import type { PageWait } from '../protocol/alerts/waits.ts'
import { type LagContext, restsOnLaggingTables } from './lagging-views.ts'
import { getDiagnosis, getDueTime, getKind, type TrackedCondition } from './tracked-condition.ts'

const OUTAGE_KINDS: readonly FaultKind[] = [
  'node-down',
  'link-down',
  'link-setting',
  'link-loss',
  'drop',
  'loopback-gap',
  'prefix-gap',
  'host-gap',
  'probe',
]

/** Returns the time at which a condition has lasted long enough to page. */
function getPageTime(member: TrackedCondition): number {
  const { severity, source, lossId } = member.condition
  const { kind, isUnreachable, awaitsCounters, holdMs } = getDiagnosis(member.condition)
  if (awaitsCounters) return getDueTime(member) + BATCH_MS
  if (holdMs !== undefined) return getDueTime(member) + holdMs
  // Its cause is usually a polled configuration, which only the last search is sure to see.
  if (kind === 'single-path') return getDueTime(member) + ONSET_MS + SKEW_MS
  if (kind === 'link-flaps') return getDueTime(member)
  // A warning often precedes the errors of the same fault, which the agent's next cycle shows.
  if (getSeverityRank(severity) < getSeverityRank('ERROR')) return getDueTime(member) + AGENT_CYCLE_MS
  // Only an event or the baseline shows that a session was up. Any other may be waiting for its second end.
  const isLostSession = kind === 'session-down' && (source === 'event' || lossId !== undefined)
  const isOutage = OUTAGE_KINDS.includes(kind) || isLostSession || isUnreachable
  return getDueTime(member) + (isOutage ? OUTAGE_WAIT_MS : STABLE_MS)
}

export interface WaitContext extends LagContext {
  /** The last change of a node, link or session anywhere. */
  readonly changedAt: number
  readonly isSearching: boolean
  /** How long further conditions should be collected for the same page. */
  readonly batchMs: number
}

/**
 * Returns why a pending alert does not page yet. It pages when its fault has lasted and its inputs have been
 * observed past the onset, or at the deadline.
 * @param due the members whose own duration has passed
 */
export function findWait(
  members: readonly TrackedCondition[],
  due: readonly TrackedCondition[],
  context: WaitContext,
): PageWait | undefined {
  const { now, watermarks, isSearching, batchMs } = context
  const lasting = due.filter((member) => getPageTime(member) <= now)
  if (lasting.length === 0) return 'duration'
  const onset = Math.min(...lasting.map(getDueTime))
  if (now - onset >= PAGE_DEADLINE_MS) return undefined
  const isObserved = (member: TrackedCondition) => hasPassedOnset(member, context)
  if (!lasting.some(isObserved) || !members.filter((one) => getKind(one) === 'node-down').every(isObserved))
    return 'polls'
  const mayLoseTraffic = lasting.some(({ condition }) => condition.scope !== 'local')
  if (mayLoseTraffic && watermarks.checks < onset + STEP_MS) return 'checks'
  if (watermarks.checks < findUnseenRepair(members, lasting)) return 'checks'
  const overdueMs = now - Math.min(...lasting.map(getPageTime))
  if (isSearching && overdueMs < SKEW_MS) return 'cause'
  return overdueMs < batchMs ? 'batch' : undefined
}

/**
 * Returns when an event last showed a link of the alert to be back, if only the checks still report a fault.
 * Until they have evaluated that change, their results may describe a link that is up again.
 */
function findUnseenRepair(
  members: readonly TrackedCondition[],
  lasting: readonly TrackedCondition[],
): number {
  const mayBeOutdated = (member: TrackedCondition) =>
    member.condition.source === 'check' && getKind(member) !== 'link-flaps'
  if (!lasting.every(mayBeOutdated)) return -Infinity
  const bounces = members.filter(({ condition }) => getDiagnosis(condition).isBounce)
  return Math.max(...bounces.map(({ clearedAt = -Infinity }) => clearedAt))
}

/** True once the tables that could refute or explain a condition have been observed. */
function hasPassedOnset({ condition, detectedAt }: TrackedCondition, context: WaitContext): boolean {
  const { now, graph, watermarks, changedAt } = context
  const { kind, gap } = getDiagnosis(condition)
  // A node that seems dead may yet report that only its links are down.
  const witnesses =
    kind === 'node-down'
      ? [condition.hostname]
      : (gap?.origins ?? []).flatMap((node) => graph.listNeighbors(node))
  if (watermarks.findEarliest('state', now, witnesses) < detectedAt) return false
  // Until then, the checks compare old rows with new ones.
  return (
    !restsOnLaggingTables(condition, context) ||
    watermarks.findEarliest('tables', now) >= Math.min(detectedAt, changedAt)
  )
}

/** Notes the start of each kind of wait. One that comes up again continues the entry that it had. */
export function recordWait(alert: StoredAlert, reason: PageWait, now: number): StoredAlert {
  const { waits = [] } = alert
  const index = waits.findIndex((wait) => wait.reason === reason)
  return { ...alert, waits: index < 0 ? [...waits, { reason, since: now }] : waits.slice(0, index + 1) }
}
