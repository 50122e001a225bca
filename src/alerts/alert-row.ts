import { formatAge } from '../base/text/format/duration.ts'
import { formatNames } from '../base/text/format/names.ts'
import type { ProbableCause, StoredAlert } from '../protocol/alerts/alert.ts'
import {
  type Diagnosis,
  type FaultKind,
  limitFlowNames,
  UNNAMED_FLOWS,
} from '../protocol/alerts/diagnosis.ts'
import type { AlertHeadline } from '../protocol/alerts/headline.ts'
import type { Severity } from '../protocol/alerts/notifications.ts'
import { isFlapping } from '../protocol/alerts/resolution-wait.ts'
import { AFTERMATH_MS, CONVERGENCE_MS, ONSET_MS, OUTAGE_WAIT_MS, SKEW_MS } from '../protocol/alerts/timing.ts'
import type { AlertRouter } from './alert-router.ts'
import type { CutFinder } from './cuts.ts'
import { splitIntoFaults } from './grouping.ts'
import { createHeadline, describeLoss } from './headline.ts'
import { countLostEnds, type Impact, measureExtent } from './impact.ts'
import { type LagContext, listConfirmed } from './lagging-views.ts'
import { listConditions } from './listing.ts'
import { listLostTraffic } from './lost-traffic.ts'
import { listObjects } from './relations.ts'
import { areSymptomsOf, type SuspectedChange } from './remote-symptoms.ts'
import { isAwaitingRemoval } from './removed-nodes.ts'
import { compareConditions, describeSubject, formatTitle } from './titles.ts'
import { getDiagnosis, getStartTime, isOpen, type TrackedCondition } from './tracked-condition.ts'
import { getMaxLagMs } from './watermarks.ts'

/** After its onset, a loss is notified again when it has spread to this many times the nodes. */
const GROWTH_FACTOR = 1.5
const MAX_AFFECTED_NODES = 100
/** A flapping fault that loses traffic again after such a pause is notified again. */
const NEW_OUTAGE_PAUSE_MS = 3_600_000
/** So is one that stays for this long. Each time, the next return must last several times longer. */
const LASTING_RETURN_MS = 600_000
const LASTING_RETURN_FACTOR = 10
const MAX_REMEMBERED_OBJECTS = 8
/** Many faults look like one of these, so a return must also have the same probable cause. */
const AMBIGUOUS_KINDS: readonly FaultKind[] = [
  'loopback-gap',
  'prefix-gap',
  'host-gap',
  'overlay-gap',
  'probe',
]

export interface RowContext extends LagContext {
  readonly areNotificationsOn: boolean
  /** False with `alert-severity fixed`. */
  readonly isSeverityByImpact: boolean
  readonly router: AlertRouter
  readonly cuts: CutFinder
  hasAgent(hostname: string): boolean
  getLabels?(hostname: string): StoredAlert['labels']
  isSeen?(hostname: string): boolean
  isAcknowledged(id: string): boolean
  findCause(id: string): ProbableCause | undefined
  /** See `CauseSearch.getSuspect`. */
  findSuspect?(id: string): SuspectedChange | null | undefined
}

/** Returns the views of each of the alert's own faults that goes on, or else of those that have ended. */
export function listOwnFaults(members: readonly TrackedCondition[]) {
  const own = members.filter(({ isOriginal }) => isOriginal)
  const faults = splitIntoFaults(
    (own.length > 0 ? own : members).toSorted((a, b) => compareConditions(a.condition, b.condition)),
  )
  const lasting = faults.filter((views) => views.some(isOpen))
  return (lasting.length > 0 ? lasting : faults).map((views) => views.map(({ condition }) => condition))
}

/**
 * Returns the silenced node whose change has caused an alert. The signs of that fade, and a new master has
 * none, so the answer stands until a search names another node or a further fault joins.
 */
function findPlannedNode(
  { id, plannedOn, firedAt = -Infinity }: StoredAlert,
  members: readonly TrackedCondition[],
  { router, cuts, findSuspect }: RowContext,
  severity?: Severity,
): string | undefined {
  const found = findSuspect?.(id)
  const suspect = found === undefined && plannedOn !== undefined ? { hostname: plannedOn } : found
  if (!suspect || !router.isNodeSilenced(suspect.hostname, severity)) return undefined
  const isSettled =
    suspect.hostname === plannedOn && members.every((one) => !one.isOriginal || one.detectedAt <= firedAt)
  return isSettled || areSymptomsOf(suspect, listOwnFaults(members), cuts) ? suspect.hostname : undefined
}

/**
 * Returns true if an alert is the result of a change on a silenced node. One that a silence has held back
 * also stays silenced while its node is being removed, which takes its labels and so may end the silence.
 */
export function isPlannedWork(
  alert: StoredAlert,
  members: readonly TrackedCondition[],
  context: RowContext,
  severity?: Severity,
): boolean {
  if (alert.notification?.silenced && isAwaitingRemoval(members, context.now)) return true
  return findPlannedNode(alert, members, context, severity) !== undefined
}

/** Names the fault of an alert, for recognizing its return. */
export function identifyFault(
  members: readonly TrackedCondition[],
  cause: ProbableCause | undefined,
): string[] {
  const views = listOwnFaults(members)[0]!
  // A bridge that is shut down takes its ports with it, but is not their fault.
  const shutPort = views.find((view) => view.diagnosis?.shutPort)?.diagnosis?.shutPort
  if (shutPort) return [`port ${shutPort.hostname} ${shutPort.interface}`]
  const suffix = cause && AMBIGUOUS_KINDS.includes(getDiagnosis(views[0]!).kind) ? ` ${cause.text}` : ''
  return [...new Set(views.flatMap(listObjects))]
    .slice(0, MAX_REMEMBERED_OBJECTS)
    .map((name) => name + suffix)
}

/**
 * Brings the row of an open alert up to date. Its subject is fixed once it fires, unless a poll corrects it.
 */
export function describeAlert(
  stored: StoredAlert,
  members: readonly TrackedCondition[],
  context: RowContext,
): StoredAlert {
  const { omitted: _1, affected: _2, omittedNodes: _3, losses: _4, flows: _5, ...alert } = stored
  const { now, graph } = context
  const isNew = alert.state === 'pending' || alert.firedAt === now
  // A loss that passes while routing converges, or until the next poll, does not raise the severity.
  const confirmed = listConfirmed(members, context)
  const current = confirmed.filter(
    ({ detectedAt, clearedAt = now, condition }) =>
      now - clearedAt <= CONVERGENCE_MS &&
      (isNew ||
        !getDiagnosis(condition).loss ||
        detectedAt <= alert.firedAt! ||
        clearedAt - detectedAt >= OUTAGE_WAIT_MS),
  )
  const listed = { ...alert, ...listConditions(members, graph), ...listLostTraffic(members) }
  if (current.length === 0)
    return now - (alert.clearedAt ?? now) >= NEW_OUTAGE_PAUSE_MS ? { ...listed, lostNodeCount: 0 } : listed
  const impact = measureExtent(current, graph)
  const faults = listOwnFaults(members)
  const { cause: known, labels: fixedLabels, plannedOn: _plannedOn, ...rest } = listed
  const plannedOn = findPlannedNode(alert, members, context, impact.fixedSeverity)
  const cause = context.findCause(alert.id) ?? known
  const subject = describeSubject(faults, cause, context.hasAgent)
  const hostname = isNew ? subject.hostname : alert.hostname
  const labels = isNew || !alert.notification ? context.getLabels?.(hostname) : fixedLabels
  // A dead node reports no change, so the best one that `explain` finds is an effect on a neighbor.
  const isPlausible = cause && (faults[0]![0]!.scope !== 'node' || cause.hostname === hostname)
  const isPlanned = isPlannedWork(alert, members, context, impact.fixedSeverity)
  const isUnsent =
    alert.notification?.silenced &&
    !isPlanned &&
    !context.router.areFaultsSilenced(faults, impact.fixedSeverity)
  const isCorrected =
    !(alert.headline?.fault ?? alert.summary).startsWith(subject.title) &&
    members.some(
      (member) =>
        member.isOriginal &&
        member.detectedAt > alert.firedAt! &&
        correctsSubject(getDiagnosis(member.condition)),
    )
  const isSilent = faults.length === 1 && getDiagnosis(faults[0]![0]!).kind === 'silent'
  const getTitle = () =>
    subject.title + (isSilent && context.isSeen?.(hostname) ? ', but its links are up' : '')
  const findLoss = (fault: string) => describeLoss(current, impact, fault, graph)
  const getHeadline = (): AlertHeadline => {
    const headline = createHeadline(
      { ...subject, title: getTitle() },
      faults.flat(),
      isFlapping(alert.recurrence),
    )
    const loss = findLoss(headline.fault)
    return { ...headline, ...(loss && { loss }) }
  }
  const getWording = () => ({
    summary: formatTitle(getTitle(), impact, isFlapping(alert.recurrence)),
    headline: getHeadline(),
  })
  const omittedNodes = impact.affected.length - MAX_AFFECTED_NODES
  const described = {
    ...rest,
    hostname,
    severity: context.isSeverityByImpact ? impact.severity : impact.fixedSeverity,
    ...((isNew || isUnsent || isCorrected) && getWording()),
    ...(impact.affected.length > 0 && { affected: impact.affected.slice(0, MAX_AFFECTED_NODES) }),
    ...(omittedNodes > 0 && { omittedNodes }),
    ...(isPlausible && { cause }),
    ...(plannedOn && { plannedOn }),
    ...(labels && { labels }),
    since: members.reduce((since, member) => Math.min(since, getStartTime(member)), alert.since),
  }
  if (alert.state !== 'firing') return described
  const endCount = countLostEnds(current, confirmed, graph)
  const { hasSpread, ...notified } = withNotification(described, members, impact, endCount, context)
  if (notified.notification === alert.notification || !notified.headline) return notified
  // A cable that paged for a share of its packets now loses all of them.
  if (hasSpread && faults.flat().some((view) => getDiagnosis(view).isSevered))
    return { ...notified, ...getWording() }
  // Each page names those who are affected by then.
  const { hasSpread: _, ...headline } = notified.headline
  const loss = findLoss(headline.fault)
  return { ...notified, headline: { ...headline, ...(loss && { loss }), ...(hasSpread && { hasSpread }) } }
}

/** True for a view that tells more about a fault than those that have paged for it. */
const correctsSubject = ({ kind, hasPolledWitness, isLimitReached }: Diagnosis): boolean =>
  kind === 'link-flaps' || hasPolledWitness === true || isLimitReached === true

const listFilteredFlows = (members: readonly TrackedCondition[]): string[] =>
  limitFlowNames(
    members.flatMap((member) => {
      const { isFilter, flows = [] } = getDiagnosis(member.condition)
      return isFilter && isOpen(member) ? flows : []
    }),
  )

function withNotification(
  alert: StoredAlert,
  members: readonly TrackedCondition[],
  { affected, fixedSeverity }: Impact,
  endCount: number,
  context: RowContext,
): StoredAlert & { readonly hasSpread: boolean } {
  const { now, areNotificationsOn, router, isAcknowledged } = context
  const open = members
    .filter(isOpen)
    .map(({ condition }) => condition)
    .filter(({ isSentAsEvent, alwaysNotify }) => !isSentAsEvent && (areNotificationsOn || alwaysNotify))
  const { lostNodeCount: known = endCount } = alert
  const faults = listOwnFaults(members)
  const { kind, isFilter } = getDiagnosis(faults[0]![0]!)
  const isRoute = kind === 'loopback-gap' || kind === 'prefix-gap'
  const isLagging = open.some((condition) => getDiagnosis(condition).loss?.from.some(context.watermarks.lags))
  // A second fault can take the same route from more nodes, and shows in no other way.
  // A later edit of a filter can leave more traffic to the same last rule.
  const onsetMs =
    (isRoute ? OUTAGE_WAIT_MS + SKEW_MS : isFilter ? ONSET_MS : AFTERMATH_MS) +
    (isLagging ? getMaxLagMs('tables') : 0)
  // Counters that find a cable severed only confirm the probes that get no reply across it.
  const isConfirmation =
    open.some((one) => getDiagnosis(one).isSevered) &&
    faults.flat().some((one) => getDiagnosis(one).isUnanswered)
  const isOnset = isConfirmation || now - alert.firedAt! <= onsetMs
  const hasSpread = endCount > GROWTH_FACTOR * known && (known === 0 || !isOnset)
  const { recurrence } = alert
  const { lastingMs = LASTING_RETURN_MS } = recurrence ?? {}
  const returnedAt = Math.min(
    ...members.flatMap((one) => (one.isOriginal && isOpen(one) ? one.detectedAt : [])),
  )
  const isLasting = isFlapping(recurrence) && returnedAt > alert.firedAt! && now - returnedAt >= lastingMs
  const lasting = isLasting ? `has now lasted for ${formatAge(lastingMs)}` : undefined
  const { filteredFlows: knownFlows = [] } = alert
  const filtered = listFilteredFlows(members)
  const addedFlows =
    isOnset || knownFlows.includes(UNNAMED_FLOWS) ? [] : filtered.filter((one) => !knownFlows.includes(one))
  const spread =
    addedFlows.length > 0 ? `now also drops ${formatNames(addedFlows, 2, 'other flow')}` : undefined
  const { acknowledgedSeverity: earlier = alert.severity, ...unacknowledged } = alert
  const acknowledgedSeverity = isAcknowledged(alert.id) ? earlier : undefined
  const notification = router.findNotification(alert, {
    open,
    faults,
    isPlanned: isPlannedWork(alert, members, context, fixedSeverity),
    fixedSeverity,
    update: hasSpread ? `now affects ${formatNames(affected, 3)}` : (spread ?? lasting),
    acknowledgedSeverity,
    time: now,
  })
  const lostNodeCount = isOnset || hasSpread ? Math.max(known, endCount) : known
  return {
    ...unacknowledged,
    lostNodeCount,
    ...(acknowledgedSeverity && { acknowledgedSeverity }),
    ...(filtered.length > 0 && { filteredFlows: limitFlowNames([...knownFlows, ...filtered]) }),
    ...(isLasting && { recurrence: { ...recurrence!, lastingMs: LASTING_RETURN_FACTOR * lastingMs } }),
    ...(notification && { notification }),
    hasSpread: hasSpread && notification?.update !== undefined,
  }
}
