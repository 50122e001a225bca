import { isDeepStrictEqual } from 'node:util'
import type { ProbableCause, StoredAlert, StoredCondition } from '../../model/alerts/alert.ts'
import type { AlertCondition, ConditionSource } from '../../model/alerts/condition.ts'
import type { AlertRouter } from './alert-router.ts'
import { AlertNeighborhood, groupByCause } from './grouping.ts'
import { compareConditions, describeAlert, getSeverityRank } from './summary.ts'
import { formatConditionId, getDueTime, type TrackedCondition } from './tracked-condition.ts'

/** An alert is pending for this long, so that the effects of one fault arrive and transients pass. */
const GROUP_WAIT_MS = 10_000
/** A warning often precedes the errors of the same fault. */
const WARNING_GROUP_WAIT_MS = 15_000
/** An alert resolves this long after its last condition, so that a bouncing link is one alert. */
const RESOLVE_WAIT_MS = 10_000
/** A cleared condition counts in the summary for this long. */
const RECENTLY_CLEARED_MS = 30_000
/** Conditions that outlive everything that was notified by this long have a cause of their own. */
const LEFTOVER_WAIT_MS = 120_000
/** A new master waits this long for a source to confirm a pending condition, and then fires anyway. */
const CONFIRMATION_WAIT_MS = 15_000
const RESOLVED_RETENTION_MS = 15 * 60_000
const MAX_RESOLVED_ALERTS = 100
/** Beyond this number, all new conditions form one alert. */
const MAX_OPEN_ALERTS = 500
export const MAX_CONDITIONS = 20_000
/** Bounds the size of one write to the store. */
const MAX_NEW_CONDITIONS_PER_STEP = 2000
const MAX_LISTED_CONDITIONS = 100
/** The cleared conditions that an alert remembers, besides those that it fired with. */
const MAX_CLEARED_JOINERS = 200
/** Each write logs the whole row, so a flapping member updates the listing only this often. */
const LISTING_INTERVAL_MS = 30_000
/** An alert changes quickly at its start and at its end, so this many writes in a row are not delayed. */
const LISTING_BURST = 10

export interface TrackerState {
  readonly nextId: number
  readonly alerts: ReadonlyMap<string, StoredAlert>
  /** The members of the open alerts, by `formatConditionId`. */
  readonly conditions: ReadonlyMap<string, TrackedCondition>
}

/** Everything that a step depends on, other than the conditions. */
export interface TrackerContext {
  readonly now: number
  readonly areNotificationsOn: boolean
  readonly router: Pick<AlertRouter, 'getRoutingKey' | 'findNotification'>
  hasAgent(hostname: string): boolean
  getLabels?(hostname: string): StoredAlert['labels']
  isAcknowledged(id: string): boolean
  findCause(id: string): ProbableCause | undefined
  /** Returns true if the alert's probable cause is about to be known. */
  isAwaitingCause(id: string): boolean
}

type PolledSource = Pick<ConditionSource, 'name' | 'listActive' | 'isCleared'>

/**
 * The state machine of the alerts. It does no I/O. A value that has not changed keeps its identity, so the
 * caller finds what to store by comparing two states.
 */
export class AlertTracker {
  private nextId: number
  private readonly alerts: Map<string, StoredAlert>
  private readonly conditions: Map<string, TrackedCondition>
  private loadedAt: number
  /** For each firing alert, the time by which its recent writes are paid off. */
  private readonly writeDebts = new Map<string, number>()
  /** The conditions that a source reported in the current step. */
  private active = new Map<string, AlertCondition>()
  /** The number of active conditions that exceeded a limit in the last step. */
  untrackedCount = 0

  constructor(state: TrackerState, now: number) {
    this.nextId = state.nextId
    this.alerts = new Map(state.alerts)
    this.conditions = new Map(state.conditions)
    this.loadedAt = now
  }

  getState(): TrackerState {
    return { nextId: this.nextId, alerts: new Map(this.alerts), conditions: new Map(this.conditions) }
  }

  step(sources: readonly PolledSource[], context: TrackerContext): void {
    this.followClockStep(context.now)
    this.updateConditions(sources, context.now)
    this.joinFiringAlerts(context)
    this.regroupPendingAlerts(context)
    const members = Map.groupBy(this.conditions.values(), ({ alertId }) => alertId)
    for (const alert of this.alerts.values()) {
      if (alert.state === 'pending') this.advancePending(alert, members.get(alert.id) ?? [], context)
      else if (alert.state === 'firing') this.advanceFiring(alert, members.get(alert.id) ?? [], context)
    }
    this.expireResolvedAlerts(context.now)
  }

  /** A time in the future, after the clock was set back, would prolong every wait by the step. */
  private followClockStep(now: number): void {
    if (this.loadedAt > now) this.writeDebts.clear()
    this.loadedAt = Math.min(this.loadedAt, now)
    for (const [id, member] of this.conditions) {
      const { detectedAt, clearedAt = now } = member
      if (detectedAt > now) this.conditions.set(id, { ...member, detectedAt: now })
      else if (clearedAt > now) this.conditions.set(id, { ...member, clearedAt: now })
    }
  }

  private updateConditions(sources: readonly PolledSource[], now: number): void {
    const reported = sources.flatMap((source) => source.listActive())
    this.active = new Map(reported.map((condition) => [formatConditionId(condition), condition]))
    for (const [id, member] of this.conditions) {
      const { clearedAt, ...open } = member
      const condition = this.active.get(id)
      if (!condition) {
        const source = sources.find(({ name }) => name === member.condition.source)
        if (clearedAt !== undefined || !source?.isCleared(member.condition)) continue
        if (this.isFiring(member)) this.conditions.set(id, { ...member, clearedAt: now })
        else this.conditions.delete(id)
      } else if (clearedAt !== undefined && (condition.forMs || now - clearedAt > LEFTOVER_WAIT_MS))
        this.conditions.delete(id)
      else if (member.isBootEffect && now - member.detectedAt > LEFTOVER_WAIT_MS) this.conditions.delete(id)
      else if (clearedAt !== undefined || !isSameCondition(condition, member.condition))
        this.conditions.set(id, { ...open, condition })
    }
    const added = [...this.active].filter(([id]) => !this.conditions.has(id))
    const room = Math.max(0, Math.min(MAX_NEW_CONDITIONS_PER_STEP, MAX_CONDITIONS - this.conditions.size))
    if (added.length > room) added.sort(([, a], [, b]) => compareConditions(a, b))
    for (const [id, condition] of added.slice(0, room))
      this.conditions.set(id, { condition, alertId: '', detectedAt: now })
    this.untrackedCount = Math.max(0, added.length - room)
  }

  private joinFiringAlerts({ now, router }: TrackerContext): void {
    let loose = this.listLoose().filter((member) => this.isDue(member, now))
    if (loose.length === 0) return
    const members = Map.groupBy(this.conditions.values(), ({ alertId }) => alertId)
    const firing = [...this.alerts.values()].filter(({ state }) => state === 'firing')
    for (const alert of firing.sort((a, b) => b.firedAt! - a.firedAt!)) {
      const neighborhood = new AlertNeighborhood(alert.firedAt!, now, (condition) =>
        router.getRoutingKey(condition),
      )
      for (const member of members.get(alert.id) ?? []) neighborhood.add(member)
      loose = loose.filter((member) => {
        if (neighborhood.includes(member.condition)) this.assign(member, alert.id)
        else if (neighborhood.isBootEffect(member.condition))
          this.assign({ ...member, isBootEffect: true }, alert.id)
        else return true
        return false
      })
    }
  }

  /** Pending alerts merge as conditions connect them. A group keeps the lowest ID among its members. */
  private regroupPendingAlerts({ now, router }: TrackerContext): void {
    const loose = this.listLoose()
    const groups = groupByCause(loose, (condition) => router.getRoutingKey(condition))
    const firingCount = [...this.alerts.values()].filter(({ state }) => state === 'firing').length
    const overflow = groups.splice(Math.max(0, MAX_OPEN_ALERTS - firingCount - 1)).flat()
    const taken = new Set<string>()
    for (const group of overflow.length > 0 ? [...groups, overflow] : groups) {
      const ids = group.map(({ alertId }) => alertId).filter((id) => id !== '' && !taken.has(id))
      const id = ids.sort((a, b) => Number(a) - Number(b))[0] ?? String(this.nextId++)
      taken.add(id)
      for (const member of group) this.assign(member, id)
      if (this.alerts.has(id)) continue
      const { severity, hostname } = group[0]!.condition
      this.alerts.set(id, {
        id,
        state: 'pending',
        severity,
        hostname,
        summary: '',
        since: now,
        conditions: [],
      })
    }
  }

  private advancePending(alert: StoredAlert, members: readonly TrackedCondition[], context: TrackerContext) {
    if (members.length === 0) return void this.alerts.delete(alert.id)
    const { now } = context
    const due = members.filter((member) => this.isDue(member, now))
    const hasError = due.some(
      ({ condition }) => getSeverityRank(condition.severity) >= getSeverityRank('ERROR'),
    )
    const waitMs = hasError ? GROUP_WAIT_MS : WARNING_GROUP_WAIT_MS
    if (!due.some((member) => now - getDueTime(member) >= waitMs) || context.isAwaitingCause(alert.id))
      return this.put(this.describe(alert, members, context))
    // A condition whose duration has not passed yet stays pending, in another alert.
    for (const member of members) this.assign(member, '')
    for (const member of due)
      this.conditions.set(formatConditionId(member.condition), { ...member, isOriginal: true })
    const firing = this.describe({ ...alert, state: 'firing', firedAt: now }, due, context)
    this.put(withNotification(firing, due, context))
  }

  private advanceFiring(alert: StoredAlert, members: readonly TrackedCondition[], context: TrackerContext) {
    const { now } = context
    const isClearedFor = (ms: number) => (member: TrackedCondition) =>
      member.clearedAt !== undefined && now - member.clearedAt >= ms
    const originals = members.filter(({ isOriginal }) => isOriginal)
    if (members.every(isClearedFor(RESOLVE_WAIT_MS)) || originals.every(isClearedFor(LEFTOVER_WAIT_MS))) {
      for (const member of members) {
        const { condition, clearedAt } = member
        const id = formatConditionId(condition)
        if (clearedAt === undefined) this.conditions.set(id, { condition, alertId: '', detectedAt: now })
        else this.conditions.delete(id)
      }
      const cleared = members.filter(({ clearedAt }) => clearedAt !== undefined)
      const listed = cleared.length > 0 ? listConditions(cleared) : {}
      const { omitted: _, ...rest } = alert
      this.writeDebts.delete(alert.id)
      return this.put({ ...rest, ...listed, state: 'resolved', resolvedAt: now })
    }
    const clearedJoiners = members.filter(
      ({ clearedAt, isOriginal }) => clearedAt !== undefined && !isOriginal,
    )
    for (const { condition } of clearedJoiners.slice(0, -MAX_CLEARED_JOINERS))
      this.conditions.delete(formatConditionId(condition))
    const open = members.filter(({ clearedAt }) => clearedAt === undefined)
    const updated = withNotification(this.describe(alert, members, context), open, context)
    if (isDeepStrictEqual(updated, alert)) return
    const paidOffAt = Math.max(now, this.writeDebts.get(alert.id) ?? now)
    const isUrgent = updated.notification !== alert.notification || updated.severity !== alert.severity
    if (!isUrgent && paidOffAt - now >= LISTING_BURST * LISTING_INTERVAL_MS) return
    this.writeDebts.set(
      alert.id,
      Math.min(paidOffAt, now + LISTING_BURST * LISTING_INTERVAL_MS) + LISTING_INTERVAL_MS,
    )
    this.alerts.set(alert.id, updated)
  }

  private describe(
    { omitted: _, ...alert }: StoredAlert,
    members: readonly TrackedCondition[],
    { now, hasAgent, findCause, getLabels }: TrackerContext,
  ): StoredAlert {
    const current = members
      .filter(({ clearedAt }) => clearedAt === undefined || now - clearedAt <= RECENTLY_CLEARED_MS)
      .map(({ condition }) => condition)
      .sort(compareConditions)
    if (current.length === 0) return { ...alert, ...listConditions(members) }
    const { cause = findCause(alert.id), labels: notifiedLabels, ...rest } = alert
    const { hostname, ...description } = describeAlert(current, cause, hasAgent)
    const labels = alert.notification ? notifiedLabels : getLabels?.(hostname)
    return {
      ...rest,
      ...description,
      // Receivers identify an incident by its host, and Alertmanager also by its labels.
      ...(alert.notification ? {} : { hostname }),
      ...(labels && { labels }),
      since: members.reduce((since, member) => Math.min(since, getStartTime(member)), alert.since),
      ...listConditions(members),
    }
  }

  private expireResolvedAlerts(now: number): void {
    const resolved = [...this.alerts.values()].filter(({ state }) => state === 'resolved')
    // A resolution must be stored once, because its row change is the notification.
    for (const [index, { id, resolvedAt }] of resolved
      .sort((a, b) => b.resolvedAt! - a.resolvedAt!)
      .entries())
      if (now - resolvedAt! > RESOLVED_RETENTION_MS || (index >= MAX_RESOLVED_ALERTS && resolvedAt !== now))
        this.alerts.delete(id)
  }

  /** A duration must be seen to pass. Another condition that turned unknown was last seen failing. */
  private isDue(member: TrackedCondition, now: number): boolean {
    if (getDueTime(member) > now) return false
    if (this.active.has(formatConditionId(member.condition))) return true
    return !member.condition.forMs && now - this.loadedAt >= CONFIRMATION_WAIT_MS
  }

  private isFiring({ alertId }: TrackedCondition): boolean {
    return this.alerts.get(alertId)?.state === 'firing'
  }

  private listLoose(): TrackedCondition[] {
    return [...this.conditions.values()].filter((member) => !this.isFiring(member))
  }

  private assign(member: TrackedCondition, alertId: string): void {
    if (member.alertId !== alertId)
      this.conditions.set(formatConditionId(member.condition), { ...member, alertId })
  }

  private put(alert: StoredAlert): void {
    if (!isDeepStrictEqual(alert, this.alerts.get(alert.id))) this.alerts.set(alert.id, alert)
  }
}

/** A check's `since` is the last change of a row, which may long precede the failure. */
function getStartTime({ condition, detectedAt }: TrackedCondition): number {
  return condition.source === 'check' ? detectedAt : Math.min(condition.since, detectedAt)
}

/** A source may build a new object, with a new `since`, for a condition that has not changed. */
function isSameCondition(a: AlertCondition, b: AlertCondition): boolean {
  return a === b || isDeepStrictEqual(a.forMs ? a : { ...a, since: b.since }, b)
}

function listConditions(members: readonly TrackedCondition[]): Pick<StoredAlert, 'conditions' | 'omitted'> {
  const isCleared = ({ clearedAt }: TrackedCondition) => Number(clearedAt !== undefined)
  const conditions = members
    .toSorted((a, b) => isCleared(a) - isCleared(b) || compareConditions(a.condition, b.condition))
    .slice(0, MAX_LISTED_CONDITIONS)
    .map((member): StoredCondition => {
      const { evidence: _, ...condition } = { ...member.condition, since: getStartTime(member) }
      const { clearedAt } = member
      return clearedAt === undefined ? condition : { ...condition, clearedAt }
    })
  const omitted = members.length - conditions.length
  return omitted > 0 ? { conditions, omitted } : { conditions }
}

/** @param open the members that have not cleared */
function withNotification(
  alert: StoredAlert,
  open: readonly TrackedCondition[],
  { now, areNotificationsOn, router, isAcknowledged }: TrackerContext,
): StoredAlert {
  const wanted = open
    .map(({ condition }) => condition)
    .filter(({ isSentAsEvent, alwaysNotify }) => !isSentAsEvent && (areNotificationsOn || alwaysNotify))
  const notification = router.findNotification(alert, wanted, isAcknowledged(alert.id), now)
  return notification ? { ...alert, notification } : alert
}
