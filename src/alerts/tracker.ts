import { isDeepStrictEqual } from 'node:util'
import { addReturn, FaultMemory, markFlapping, type PastFault } from '../notifier/fault-memory.ts'
import type { AlertAcknowledgment, StoredAlert } from '../protocol/alerts/alert.ts'
import { isMeasuredLoss } from '../protocol/alerts/diagnosis.ts'
import { getResolveWaitMs, isFlapping } from '../protocol/alerts/resolution-wait.ts'
import {
  AGENT_CYCLE_MS,
  BATCH_MS,
  FLAP_HOLD_MS,
  LEFTOVER_MS,
  OUTAGE_WAIT_MS,
  REFRESH_MS,
  RETENTION_MS,
  STABLE_MS,
} from '../protocol/alerts/timing.ts'
import type { Acceptance } from '../settings/acceptances/schema.ts'
import { applyAcceptances } from './accepted-conditions.ts'
import { describeAlert, identifyFault, isPlannedWork, listOwnFaults, type RowContext } from './alert-row.ts'
import { ConditionTable, type PolledSource } from './condition-table.ts'
import { isSeenByNeighbors } from './dead-nodes.ts'
import { CauseGrouper, splitIntoFaults } from './grouping.ts'
import { findUserLoss } from './impact.ts'
import { findLastTopologyChange } from './lagging-views.ts'
import { listConditions } from './listing.ts'
import type { NetworkGraph } from './network-graph.ts'
import { findWait, recordWait } from './page-waits.ts'
import { listObjects } from './relations.ts'
import { hasOnlyRemains, isAwaitingRemoval, listAboutNodes } from './removed-nodes.ts'
import { findEarlierFaults } from './repeated-losses.ts'
import { getDiagnosis, getDueTime, getKind, isOpen, type TrackedCondition } from './tracked-condition.ts'

const MAX_RESOLVED_ALERTS = 100
/** Beyond this number, all new conditions form one alert, which collects them for longer. */
const MAX_OPEN_ALERTS = 500
const MAX_CLEARED_EFFECTS = 200
/** Each write logs the whole row, so they are batched. An alert's start and end need this many in a row. */
const LISTING_BURST = 10

export interface TrackerState {
  readonly nextId: number
  readonly alerts: ReadonlyMap<string, StoredAlert>
  /** The members of the open alerts, and the accepted conditions, by `formatConditionId`. */
  readonly conditions: ReadonlyMap<string, TrackedCondition>
  readonly pastFaults: ReadonlyMap<string, PastFault>
}

/** Everything that a step depends on, other than the conditions. */
export interface StepInputs extends Omit<RowContext, 'cuts'> {
  readonly acceptances: readonly Acceptance[]
  /** Returns true if the alert's probable cause is about to be known. */
  isSearching(id: string): boolean
  /** The nodes that were decommissioned since the last step. */
  readonly removedNodes?: ReadonlySet<string>
  /** The setting `flap-hold`. */
  readonly flapHoldMs?: number
}

interface TrackerContext extends StepInputs, RowContext {
  /** Who has accepted each firing alert that closes in this step. */
  readonly accepted: ReadonlyMap<string, AlertAcknowledgment>
}

/**
 * The state machine of the alerts. Conditions that no firing alert explains are grouped again in every step,
 * into pending alerts. A pending alert fires once a condition has lasted, and from then on keeps its subject.
 * It resolves when its own fault and the effects have ended, or an operator accepts them. An effect that
 * outlives the fault moves to another alert.
 *
 * It does no I/O. A value that has not changed keeps its identity, so the caller finds what to store by
 * comparing two states.
 */
export class AlertTracker {
  private nextId: number
  private readonly alerts: Map<string, StoredAlert>
  private readonly conditions: ConditionTable
  private readonly pastFaults: FaultMemory
  private loadedAt: number
  private steppedAt: number
  /** The last change of a node, link or session. It outlives the alert that showed it. */
  private changedAt = Number.NEGATIVE_INFINITY
  /** For each firing alert, the time by which its recent writes are paid off. */
  private readonly writeDebts = new Map<string, number>()

  constructor(state: TrackerState, now: number) {
    this.nextId = state.nextId
    this.alerts = new Map(state.alerts)
    this.conditions = new ConditionTable(state.conditions)
    this.pastFaults = new FaultMemory(state.pastFaults)
    this.loadedAt = this.steppedAt = now
  }

  /** The number of active conditions that exceeded a limit in the last step. */
  get untrackedCount(): number {
    return this.conditions.untrackedCount
  }

  getState(): TrackerState {
    const { nextId, alerts, conditions, pastFaults } = this
    return {
      nextId,
      alerts: new Map(alerts),
      conditions: new Map(conditions.members),
      pastFaults: new Map(pastFaults),
    }
  }

  step(sources: readonly PolledSource[], inputs: StepInputs): void {
    const { now, router, removedNodes } = inputs
    this.followClockStep(now)
    if (removedNodes?.size)
      for (const member of listAboutNodes(this.conditions.list(), removedNodes))
        this.conditions.put({ ...member, removedAt: now })
    const paged = this.conditions
      .list()
      .filter((member) => isOpen(member) && !this.isPageWithheld(member.alertId))
    const cuts = this.conditions.update(sources, {
      ...inputs,
      isPlaced: (member) => this.isPlaced(member),
      isNodeSilenced: (hostname) => router.isNodeSilenced(hostname),
      isExemptFromPaging: (member) =>
        router.isSilenced(member.condition) || (this.isPlaced(member) && this.isPageWithheld(member.alertId)),
    })
    const context = {
      ...inputs,
      cuts,
      accepted: applyAcceptances(this.conditions, this.alerts, inputs.acceptances, now),
      isSeen: (node: string) => isSeenByNeighbors(node, this.conditions.list(), inputs),
    }
    this.markRepeats(paged, context)
    this.changedAt = Math.min(now, Math.max(this.changedAt, findLastTopologyChange(this.conditions.list())))
    this.expireAcceptances(context)
    this.regroup(context)
    const members = Map.groupBy(this.conditions.list(), ({ alertId }) => alertId)
    for (const alert of this.alerts.values()) {
      if (alert.state === 'pending') this.advancePending(alert, members.get(alert.id) ?? [], context)
      else if (alert.state === 'firing') this.advanceFiring(alert, members.get(alert.id) ?? [], context)
    }
    this.expireResolvedAlerts(now)
    this.pastFaults.expire(now, context.flapHoldMs)
  }

  /** After the clock was set back, every wait would be longer, and old faults would seem to begin now. */
  private followClockStep(now: number): void {
    const stepMs = Math.max(0, this.steppedAt - now)
    const correct = (time: number) => Math.min(time - stepMs, now)
    if (stepMs > 0) this.writeDebts.clear()
    this.steppedAt = now
    this.loadedAt = correct(this.loadedAt)
    for (const member of this.conditions.list()) {
      const { detectedAt, clearedAt } = member
      if (stepMs === 0 && (clearedAt ?? detectedAt) <= now) continue
      const cleared = clearedAt !== undefined && { clearedAt: correct(clearedAt) }
      this.conditions.put({ ...member, detectedAt: correct(detectedAt), ...cleared })
    }
  }

  /** A repeated loss counts once it has outlived the fault that first caused it, or that is silenced. */
  private markRepeats(paged: readonly TrackedCondition[], { now, graph }: TrackerContext): void {
    const members = this.conditions.list()
    const lasting = new Set(
      members.flatMap(({ alertId, condition, isOriginal, clearedAt = now }) =>
        isOriginal && now - clearedAt < STABLE_MS && !this.isPageWithheld(alertId)
          ? listObjects(condition)
          : [],
      ),
    )
    for (const member of members.filter(isOpen)) {
      const isNew = member.detectedAt === now && lasting.size > 0
      const repeats = isNew ? findEarlierFaults(member, paged, graph) : member.repeats
      if (!repeats) continue
      const { repeats: _, ...plain } = member
      this.conditions.put(repeats.every((name) => lasting.has(name)) ? { ...plain, repeats } : plain)
    }
  }

  /** The effects of a node or a link are accepted only for as long as it stays down. */
  private expireAcceptances({ now, hasAgent }: TrackerContext): void {
    const accepted = this.conditions.list().filter(({ isAccepted }) => isAccepted)
    for (const members of Map.groupBy(accepted, ({ alertId }) => alertId).values()) {
      const expired = members.filter(({ clearedAt = now }) => now - clearedAt >= LEFTOVER_MS)
      const isRepaired = (member: TrackedCondition) =>
        member.isOriginal &&
        ['node-down', 'link-down'].includes(getKind(member)) &&
        hasAgent(member.condition.hostname) &&
        !member.condition.evidence?.isRemoval
      if (expired.some(isRepaired)) this.releaseLeftovers(members, LEFTOVER_MS, now)
      for (const member of expired) this.conditions.delete(member)
    }
  }

  private regroup(context: TrackerContext): void {
    const { now } = context
    const firing = this.conditions.list().filter(({ alertId }) => this.isFiring(alertId))
    const byAlert = [...Map.groupBy(firing, ({ alertId }) => alertId)]
    const silenced = new Set(
      byAlert.flatMap(([id, members]) =>
        this.isSilencedOrPlanned(this.alerts.get(id)!, members, context) ? id : [],
      ),
    )
    // What is still broken at the end of a silence pages under its own name, not that of a fault that is
    // over.
    const hasSilenceEnded = (id: string) => this.isFiring(id) && this.isPageWithheld(id) && !silenced.has(id)
    const orphans = byAlert.flatMap(([id, members]) =>
      this.releaseLeftovers(members, hasSilenceEnded(id) ? 0 : LEFTOVER_MS, now),
    )
    const byPlacement = Map.groupBy(this.conditions.list(), (member) => this.isPlaced(member))
    // What a pattern has accepted is in no alert, and explains nothing.
    const placed = (byPlacement.get(true) ?? []).filter(({ alertId }) => alertId !== '')
    const loose = byPlacement.get(false) ?? []
    if (loose.length + orphans.length === 0) return
    const explaining = placed.filter((member) => isOpen(member) || !hasSilenceEnded(member.alertId))
    const isSilencedOrAccepted = (id: string) => !this.isFiring(id) || silenced.has(id)
    const grouper = new CauseGrouper(explaining, { ...context, isSilencedOrAccepted })
    const adopted = orphans.flatMap((member) => grouper.adopt(member) ?? [])
    const { joined, groups } = grouper.group(loose)
    for (const member of [...adopted, ...joined])
      this.conditions.put(this.isFiring(member.alertId) ? member : { ...member, isAccepted: true })
    for (const member of groups.filter((group) => !group.some(isOpen)).flat())
      this.conditions.put({ ...member, alertId: '' })
    this.assignPendingAlerts(
      groups.filter((group) => group.some(isOpen)),
      now,
    )
  }

  /** Takes the effects that have long outlived their fault out of its alert. Returns the more recent ones. */
  private releaseLeftovers(
    members: readonly TrackedCondition[],
    waitMs: number,
    now: number,
  ): TrackedCondition[] {
    const endByObject = new Map<string, number>()
    for (const { condition, isOriginal, clearedAt = Infinity } of members)
      for (const name of isOriginal ? listObjects(condition) : [])
        endByObject.set(name, Math.max(clearedAt, endByObject.get(name) ?? 0))
    const isRepaired = members.every(
      (member) => isMeasuredLoss(getKind(member)) || now - (member.clearedAt ?? now) >= AGENT_CYCLE_MS,
    )
    const recent: TrackedCondition[] = []
    for (const member of members.filter((one) => isOpen(one) && !one.isOriginal)) {
      const { condition, causes = [...endByObject.keys()], removedAt } = member
      const endedAt = Math.max(0, ...causes.map((name) => endByObject.get(name) ?? 0))
      const isOverdue = now - endedAt >= waitMs || (isRepaired && getDiagnosis(condition).isUnanswered)
      if (isOverdue)
        this.conditions.put({ condition, alertId: '', detectedAt: now, ...(removedAt && { removedAt }) })
      else if (endedAt !== Infinity) recent.push(member)
    }
    return recent
  }

  /** Pending alerts merge as conditions connect them. A group keeps the lowest ID among its members. */
  private assignPendingAlerts(groups: TrackedCondition[][], now: number): void {
    const firingCount = [...this.alerts.keys()].filter((id) => this.isFiring(id)).length
    const overflow = groups.splice(Math.max(0, MAX_OPEN_ALERTS - firingCount - 1)).flat()
    const taken = new Set<string>()
    for (const group of overflow.length > 0 ? [...groups, overflow] : groups) {
      const ids = group.map(({ alertId }) => alertId).filter((id) => id !== '' && !taken.has(id))
      const id = ids.sort((a, b) => Number(a) - Number(b))[0] ?? String(this.nextId++)
      taken.add(id)
      for (const member of group) this.conditions.put({ ...member, alertId: id })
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
    const { now, graph } = context
    if (hasOnlyRemains(members, now)) {
      for (const member of members) this.conditions.put({ ...member, isAccepted: true })
      return void this.alerts.delete(alert.id)
    }
    // Of the effects of a bounce, only lost traffic pages before routing has had its time to converge.
    const isConverging = members.some((member) => member.isOriginal && (member.hasBounced || !isOpen(member)))
    const due = members.filter(
      (member) =>
        isOpen(member) &&
        this.isDue(member, now) &&
        !isAwaitingRemoval([member], now) &&
        (!isConverging || member.isOriginal || isOutage(member, graph)),
    )
    const floodMs = this.alerts.size > MAX_OPEN_ALERTS ? 2 * OUTAGE_WAIT_MS : 0
    const wait = findWait(members, due, {
      ...context,
      changedAt: this.changedAt,
      isSearching: context.isSearching(alert.id),
      batchMs: due[0] && this.isSpreading(due[0], now) ? BATCH_MS : floodMs,
    })
    if (wait) return this.put(describeAlert(recordWait(alert, wait, now), members, context))
    // A condition whose duration has not passed yet stays pending, in another alert.
    const byReadiness = Map.groupBy(members, (member) => !member.condition.forMs || this.isDue(member, now))
    for (const member of byReadiness.get(false) ?? []) this.conditions.put({ ...member, alertId: '' })
    const own = byReadiness.get(true)!
    // Planned work is no flapping.
    const recurrence = this.isSilencedOrPlanned(alert, own, context)
      ? undefined
      : this.pastFaults.recall(identifyFault(own, context.findCause(alert.id)), now)
    const fired: StoredAlert = { ...alert, state: 'firing', firedAt: now, ...(recurrence && { recurrence }) }
    this.put(describeAlert(withFlaps(fired, own), own, context))
  }

  /** Returns true if the same fault outside the forwarding path has just paged for several other nodes. */
  private isSpreading(member: TrackedCondition, now: number): boolean {
    const { scope, name } = member.condition
    if (scope !== 'local' && getKind(member) !== 'silent') return false
    return this.alerts.values().some(({ firedAt = now, conditions }) => {
      if (firedAt >= now || now - firedAt >= BATCH_MS) return false
      return new Set(conditions.flatMap((other) => (other.name === name ? other.hostname : []))).size > 1
    })
  }

  private advanceFiring(stored: StoredAlert, members: readonly TrackedCondition[], context: TrackerContext) {
    const { now } = context
    const alert = followRecurrence(withFlaps(withHold(stored, context), members), members, now)
    const isOver =
      members.every(({ clearedAt = now }) => now - clearedAt >= STABLE_MS) &&
      now - alert.clearedAt! >= getResolveWaitMs(alert.recurrence)
    const isAccepted = context.accepted.has(alert.id) || hasOnlyRemains(members, now)
    if (isOver || isAccepted) return this.resolve(alert, members, isAccepted, context)
    const clearedEffects = members.filter((member) => !isOpen(member) && !member.isOriginal)
    for (const member of clearedEffects.slice(0, -MAX_CLEARED_EFFECTS)) this.conditions.delete(member)
    // One of several faults that has ended must page if it returns while the others go on.
    const faults = splitIntoFaults(members.filter(({ isOriginal }) => isOriginal))
    for (const views of faults.flat().some(isOpen) && !isFlapping(alert.recurrence) ? faults : [])
      if (views.every(({ clearedAt = now }) => now - clearedAt >= LEFTOVER_MS))
        for (const member of views) this.conditions.delete(member)
    const updated = describeAlert(alert, members, context)
    if (isDeepStrictEqual(updated, stored)) return
    const paidOffAt = Math.max(now, this.writeDebts.get(alert.id) ?? now)
    const isUrgent = (['notification', 'severity', 'clearedAt', 'lostNodeCount'] as const).some(
      (field) => updated[field] !== stored[field],
    )
    if (!isUrgent && paidOffAt - now >= LISTING_BURST * BATCH_MS) return
    this.writeDebts.set(alert.id, Math.min(paidOffAt, now + LISTING_BURST * BATCH_MS) + BATCH_MS)
    this.alerts.set(alert.id, updated)
  }

  private resolve(
    alert: StoredAlert,
    members: readonly TrackedCondition[],
    isAccepted: boolean,
    context: TrackerContext,
  ): void {
    const { id, recurrence, clearedAt } = alert
    for (const member of members) {
      if (isOpen(member)) this.conditions.put({ ...member, isAccepted: true })
      else this.conditions.delete(member)
    }
    if (recurrence && !isAccepted) this.pastFaults.set(id, { ...recurrence, clearedAt: clearedAt! })
    const { omitted: _, ...rest } = alert
    const listed = members.length > 0 ? listConditions(members, context.graph) : {}
    this.writeDebts.delete(id)
    this.put({
      ...rest,
      ...listed,
      state: 'resolved',
      resolvedAt: context.now,
      ...(isAccepted && { isAccepted }),
      ...(context.accepted.has(id) && { acceptance: context.accepted.get(id)! }),
    })
  }

  private expireResolvedAlerts(now: number): void {
    const resolved = [...this.alerts.values()].filter(({ state }) => state === 'resolved')
    // A resolution must be stored once, because its row change is the notification.
    for (const [index, { id, resolvedAt }] of resolved
      .sort((a, b) => b.resolvedAt! - a.resolvedAt!)
      .entries())
      if (now - resolvedAt! > RETENTION_MS || (index >= MAX_RESOLVED_ALERTS && resolvedAt !== now))
        this.alerts.delete(id)
  }

  /**
   * A duration must be seen to pass. Another condition that turned unknown was last seen failing, but a new
   * master's sources first get their turn to refute it.
   */
  private isDue(member: TrackedCondition, now: number): boolean {
    if (getDueTime(member) > now) return false
    if (this.conditions.isActive(member)) return true
    return !member.condition.forMs && now - this.loadedAt >= REFRESH_MS
  }

  private isSilencedOrPlanned(
    alert: StoredAlert,
    members: readonly TrackedCondition[],
    context: TrackerContext,
  ): boolean {
    return context.router.areFaultsSilenced(listOwnFaults(members)) || isPlannedWork(alert, members, context)
  }

  private isFiring(id: string): boolean {
    return this.alerts.get(id)?.state === 'firing'
  }

  private isPlaced({ alertId, isAccepted }: TrackedCondition): boolean {
    return isAccepted === true || this.isFiring(alertId)
  }

  /** Returns true if a silence has held the alert back, or an operator has accepted it. */
  private isPageWithheld(id: string): boolean {
    return !this.isFiring(id) || this.alerts.get(id)!.notification?.silenced === true
  }

  private put(alert: StoredAlert): void {
    if (!isDeepStrictEqual(alert, this.alerts.get(alert.id))) this.alerts.set(alert.id, alert)
  }
}

/** True if users lose traffic now. Partial loss is measured over a time that may include a bounce. */
function isOutage(member: TrackedCondition, graph: NetworkGraph): boolean {
  const { kind, isUnanswered = false } = getDiagnosis(member.condition)
  return findUserLoss(member, graph) !== undefined && (isUnanswered || !isMeasuredLoss(kind))
}

/** Notes when the alert's own fault has ended, and counts its returns. A brief bounce is neither. */
function followRecurrence(
  alert: StoredAlert,
  members: readonly TrackedCondition[],
  now: number,
): StoredAlert {
  const ends = members.flatMap(({ isOriginal, clearedAt = now }) => (isOriginal ? clearedAt : []))
  const endedAt = Math.max(0, ...ends)
  if (now - endedAt >= STABLE_MS) return { ...alert, clearedAt: endedAt }
  const { clearedAt, recurrence, ...rest } = alert
  if (clearedAt === undefined) return alert
  return { ...rest, ...(recurrence && { recurrence: addReturn(recurrence, now - clearedAt) }) }
}

/** A link that the check finds flapping is damped like one that has paged each time. */
function withFlaps(alert: StoredAlert, members: readonly TrackedCondition[]): StoredAlert {
  const { recurrence } = alert
  const hasFlaps = members.some((member) => member.isOriginal && getKind(member) === 'link-flaps')
  return recurrence && hasFlaps ? { ...alert, recurrence: markFlapping(recurrence) } : alert
}

/** The row has the hold, so that queries can predict the resolution. */
function withHold(alert: StoredAlert, { flapHoldMs: holdMs = FLAP_HOLD_MS }: TrackerContext): StoredAlert {
  const { recurrence } = alert
  return recurrence && holdMs !== (recurrence.holdMs ?? FLAP_HOLD_MS)
    ? { ...alert, recurrence: { ...recurrence, holdMs } }
    : alert
}
