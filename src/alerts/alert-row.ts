/** Brings the row of an open alert up to date with its members. */

import type { ProbableCause, StoredAlert } from '../protocol/alerts/alert.ts'
import type { AlertCondition } from '../protocol/alerts/condition.ts'
import { CONVERGENCE_MS, OUTAGE_WAIT_MS } from '../protocol/alerts/timing.ts'
import { needsCorrection, withPageWording, withWording } from './alert-wording.ts'
import { countLostEnds, type Impact, measureExtent } from './impact.ts'
import { listConfirmed } from './lagging-views.ts'
import { listConditions } from './listing.ts'
import { listLostTraffic } from './lost-traffic.ts'
import { listOwnFaults } from './own-faults.ts'
import { applyPagePolicy } from './paging.ts'
import { findPlannedNode, findSilenceReason } from './planned-work.ts'
import type { StepContext } from './step-context.ts'
import { describeSubject } from './titles.ts'
import { getDiagnosis, getStartTime, type TrackedCondition } from './tracked-condition.ts'

const MAX_AFFECTED_NODES = 100

/** Returns the new row. That of a firing alert has the next notification, if one is due. */
export function describeAlert(
  stored: StoredAlert,
  members: readonly TrackedCondition[],
  context: StepContext,
): StoredAlert {
  const { now, graph } = context
  const listed = withListing(stored, members, context)
  const confirmed = listConfirmed(members, context)
  const current = confirmed.filter((member) => countsTowardImpact(member, stored, now))
  if (current.length === 0) return listed

  const impact = measureExtent(current, graph)
  const faults = listOwnFaults(members)
  const cause = context.findCause(stored.id) ?? stored.cause
  const subject = describeSubject(faults, cause, context.hasAgent)
  const plannedOn = findPlannedNode(stored, members, context, impact.conditionSeverity)
  const { plannedOn: _, ...unplanned } = withImpact(listed, members, impact)
  const located = withNode({ ...unplanned, ...(plannedOn && { plannedOn }) }, subject.hostname, context)
  const explained = withCause(located, cause, faults[0]![0]!)

  const parts = { subject, faults, current, impact }
  const silence = findSilenceReason(stored, members, context, impact.conditionSeverity)
  const hasSilenceEnded = stored.notification?.silenced === true && !silence
  // The wording is fixed by the first page, so that all receivers call the alert the same.
  const mayReword = isNew(stored, now) || hasSilenceEnded || needsCorrection(stored, members, subject)
  const described = mayReword ? withWording(explained, parts, context) : explained
  if (stored.state !== 'firing') return described

  const lostEndCount = countLostEnds(current, confirmed, graph)
  const { row, hasSpread } = applyPagePolicy(
    described,
    { members, faults, impact, lostEndCount, silence },
    context,
  )
  return row.notification === stored.notification ? row : withPageWording(row, hasSpread, parts, context)
}

/** True while an alert is pending, and in the step in which it fires. */
const isNew = ({ state, firedAt }: StoredAlert, now: number): boolean =>
  state === 'pending' || firedAt === now

function countsTowardImpact(member: TrackedCondition, alert: StoredAlert, now: number): boolean {
  const { condition, detectedAt, clearedAt = now } = member
  // A session came back a minute ago.
  if (now - clearedAt > CONVERGENCE_MS) return false
  if (isNew(alert, now) || detectedAt <= alert.firedAt! || !getDiagnosis(condition).loss) return true
  // After the page, a route is missing for a second while routing converges. That is not CRITICAL.
  return clearedAt - detectedAt >= OUTAGE_WAIT_MS
}

/** Replaces the conditions and the lost traffic. The affected nodes go, until there is an impact. */
function withListing(
  { omitted: _1, affected: _2, omittedNodes: _3, losses: _4, flows: _5, ...alert }: StoredAlert,
  members: readonly TrackedCondition[],
  { graph }: StepContext,
): StoredAlert {
  return { ...alert, ...listConditions(members, graph), ...listLostTraffic(members) }
}

function withImpact(
  alert: StoredAlert,
  members: readonly TrackedCondition[],
  { severity, affected }: Impact,
): StoredAlert {
  const omittedNodes = affected.length - MAX_AFFECTED_NODES
  return {
    ...alert,
    severity,
    since: members.reduce((since, member) => Math.min(since, getStartTime(member)), alert.since),
    ...(affected.length > 0 && { affected: affected.slice(0, MAX_AFFECTED_NODES) }),
    ...(omittedNodes > 0 && { omittedNodes }),
  }
}

/** The node is fixed once the alert fires, and its labels once it is sent: receivers identify it by them. */
function withNode(alert: StoredAlert, subjectNode: string, { now, getLabels }: StepContext): StoredAlert {
  if (!isNew(alert, now) && alert.notification) return alert
  const { labels: _, ...rest } = alert
  const hostname = isNew(alert, now) ? subjectNode : alert.hostname
  const labels = getLabels?.(hostname)
  return { ...rest, hostname, ...(labels && { labels }) }
}

function withCause(
  { cause: _, ...alert }: StoredAlert,
  cause: ProbableCause | undefined,
  lead: AlertCondition,
): StoredAlert {
  if (!cause) return alert
  // A dead node reports no change, so the best one that `explain` finds is an effect on a neighbor.
  if (lead.scope === 'node' && cause.hostname !== alert.hostname) return alert
  return { ...alert, cause }
}
