import { isDeepStrictEqual } from 'node:util'
import { FaultMemory, type PastFault } from '../notifier/fault-memory.ts'
import type { AlertAcknowledgment, StoredAlert } from '../protocol/alerts/alert.ts'
import { getResolveWaitMs } from '../protocol/alerts/resolution-wait.ts'
import { REFRESH_MS, STABLE_MS } from '../protocol/alerts/timing.ts'
import { applyAcceptances } from './accepted-conditions.ts'
import { describeAlert } from './alert-row.ts'
import { AlertTable } from './alert-table.ts'
import { ConditionTable, type PolledSource } from './condition-table.ts'
import type { CutFinder } from './cuts.ts'
import { isSeenByNeighbors } from './dead-nodes.ts'
import { followRecurrence, withLinkFlaps } from './flapping.ts'
import { findLastTopologyChange } from './lagging-views.ts'
import { expireAcceptedMembers, pruneEndedMembers } from './leftovers.ts'
import { listConditions } from './listing.ts'
import { identifyFault } from './own-faults.ts'
import { findWait, recordWait } from './page-waits.ts'
import { getBatchMs, listDueMembers } from './pending-rules.ts'
import { findSilenceReason } from './planned-work.ts'
import { regroup } from './regrouping.ts'
import { hasOnlyRemains, listAboutNodes } from './removed-nodes.ts'
import { markRepeats } from './repeated-losses.ts'
import type { StepContext, StepInputs } from './step-context.ts'
import { getDueTime, isOpen, type TrackedCondition } from './tracked-condition.ts'
import { WriteBudget } from './write-budget.ts'

export interface TrackerState {
  readonly nextId: number
  readonly alerts: ReadonlyMap<string, StoredAlert>
  /** The members of the open alerts, and the accepted conditions, by `formatConditionId`. */
  readonly conditions: ReadonlyMap<string, TrackedCondition>
  readonly pastFaults: ReadonlyMap<string, PastFault>
}

type Members = readonly TrackedCondition[]

interface TrackerContext extends StepContext {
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
  private readonly alerts: AlertTable
  private readonly conditions: ConditionTable
  private readonly pastFaults: FaultMemory
  private readonly writeBudget = new WriteBudget()
  private loadedAt: number
  private steppedAt: number
  /** The last change of a node, link or session. It outlives the alert that showed it. */
  private changedAt = Number.NEGATIVE_INFINITY

  constructor(state: TrackerState, now: number) {
    this.alerts = new AlertTable(state.alerts, state.nextId)
    this.conditions = new ConditionTable(state.conditions)
    this.pastFaults = new FaultMemory(state.pastFaults)
    this.loadedAt = now
    this.steppedAt = now
  }

  /** The number of active conditions that exceeded a limit in the last step. */
  get untrackedCount(): number {
    return this.conditions.untrackedCount
  }

  getState(): TrackerState {
    return {
      nextId: this.alerts.nextId,
      alerts: new Map(this.alerts.rows),
      conditions: new Map(this.conditions.members),
      pastFaults: new Map(this.pastFaults),
    }
  }

  step(sources: readonly PolledSource[], inputs: StepInputs): void {
    const { alerts, conditions } = this
    const { now, removedNodes } = inputs
    this.followClockStep(now)
    if (removedNodes?.size)
      for (const member of listAboutNodes(conditions.list(), removedNodes))
        conditions.put({ ...member, removedAt: now })
    const paged = conditions.list().filter((one) => isOpen(one) && !alerts.isPageWithheld(one.alertId))
    const context: TrackerContext = {
      ...inputs,
      cuts: this.pollSources(sources, inputs),
      accepted: applyAcceptances(conditions, alerts.rows, inputs.acceptances, now, inputs),
      isSeen: (node) => isSeenByNeighbors(node, conditions.list(), inputs),
    }
    markRepeats(conditions, alerts, paged, context)
    this.changedAt = Math.min(now, Math.max(this.changedAt, findLastTopologyChange(conditions.list())))
    expireAcceptedMembers(conditions, context)
    regroup(conditions, alerts, context)
    const members = Map.groupBy(conditions.list(), ({ alertId }) => alertId)
    for (const alert of alerts.rows.values()) {
      if (alert.state === 'pending') this.advancePending(alert, members.get(alert.id) ?? [], context)
      else if (alert.state === 'firing') this.advanceFiring(alert, members.get(alert.id) ?? [], context)
    }
    alerts.expireResolved(now)
    this.pastFaults.expire(now)
  }

  /** After the clock was set back, every wait would be longer, and old faults would seem to begin now. */
  private followClockStep(now: number): void {
    const stepMs = Math.max(0, this.steppedAt - now)
    const correct = (time: number) => Math.min(time - stepMs, now)
    if (stepMs > 0) this.writeBudget.clear()
    this.steppedAt = now
    this.loadedAt = correct(this.loadedAt)
    for (const member of this.conditions.list()) {
      const { detectedAt, clearedAt } = member
      if (stepMs === 0 && (clearedAt ?? detectedAt) <= now) continue
      const cleared = clearedAt !== undefined && { clearedAt: correct(clearedAt) }
      this.conditions.put({ ...member, detectedAt: correct(detectedAt), ...cleared })
    }
  }

  private pollSources(sources: readonly PolledSource[], inputs: StepInputs): CutFinder {
    const { alerts } = this
    const { router } = inputs
    return this.conditions.update(sources, {
      ...inputs,
      isPlaced: (member) => alerts.isPlaced(member),
      isNodeSilenced: (hostname) => router.isNodeSilenced(hostname),
      isExemptFromPaging: (member) =>
        router.isSilenced(member.condition) ||
        (alerts.isPlaced(member) && alerts.isPageWithheld(member.alertId)),
    })
  }

  private advancePending(alert: StoredAlert, members: Members, context: TrackerContext): void {
    const { now } = context
    // The fault has ended before it paged, or it was the port to a node that has been decommissioned.
    if (members.length === 0 || hasOnlyRemains(members, now)) {
      for (const member of members) this.conditions.put({ ...member, isAccepted: true })
      this.alerts.rows.delete(alert.id)
      return
    }
    const due = listDueMembers(members, (member) => this.hasMetDuration(member, now), context)
    const wait = findWait(members, due, {
      ...context,
      changedAt: this.changedAt,
      isSearching: context.isSearching(alert.id),
      batchMs: getBatchMs(due[0], this.alerts, now),
    })
    if (wait) this.alerts.put(describeAlert(recordWait(alert, wait, now), members, context))
    else this.fire(alert, members, context)
  }

  private hasMetDuration(member: TrackedCondition, now: number): boolean {
    if (getDueTime(member) > now) return false
    if (this.conditions.isActive(member)) return true
    // A disk must be full for 2 minutes, and its host has fallen silent. A duration must be seen to pass.
    if (member.condition.forMs) return false
    // Any other condition was last seen failing. A new master's sources first get their turn to refute it.
    return now - this.loadedAt >= REFRESH_MS
  }

  private fire(alert: StoredAlert, members: Members, context: TrackerContext): void {
    const { now } = context
    // One rule is breached on two nodes, but has met its duration on only one. The other stays pending.
    const isEarly = (member: TrackedCondition) => member.condition.forMs && !this.hasMetDuration(member, now)
    for (const member of members.filter(isEarly)) this.conditions.put({ ...member, alertId: '' })
    const own = members.filter((member) => !isEarly(member))
    // An operator restarts a silenced switch three times. That is not flapping.
    const recurrence = findSilenceReason(alert, own, context)
      ? undefined
      : this.pastFaults.recall(identifyFault(own, context.findCause(alert.id)))
    const fired: StoredAlert = { ...alert, state: 'firing', firedAt: now, ...(recurrence && { recurrence }) }
    this.alerts.put(describeAlert(withLinkFlaps(fired, own), own, context))
  }

  private advanceFiring(stored: StoredAlert, members: Members, context: TrackerContext): void {
    const { now } = context
    const alert = followRecurrence(withLinkFlaps(stored, members), members, now)
    if (context.accepted.has(alert.id) || hasOnlyRemains(members, now))
      this.resolveAsAccepted(alert, members, context)
    else if (isRepaired(alert, members, now)) this.resolveAsRepaired(alert, members, context)
    else this.keepFiring(stored, alert, members, context)
  }

  private keepFiring(stored: StoredAlert, alert: StoredAlert, members: Members, context: StepContext): void {
    pruneEndedMembers(this.conditions, alert, members, context.now)
    const updated = describeAlert(alert, members, context)
    if (isDeepStrictEqual(updated, stored)) return
    if (this.writeBudget.admit(stored, updated, context.now)) this.alerts.rows.set(alert.id, updated)
  }

  /** The fault is not remembered, so accepting a flapping alert makes its next failure a first one. */
  private resolveAsAccepted(alert: StoredAlert, members: Members, context: TrackerContext): void {
    const acceptance = context.accepted.get(alert.id)
    this.resolve({ ...alert, isAccepted: true, ...(acceptance && { acceptance }) }, members, context)
  }

  private resolveAsRepaired(alert: StoredAlert, members: Members, context: StepContext): void {
    const { id, recurrence, clearedAt } = alert
    if (recurrence) this.pastFaults.set(id, { ...recurrence, clearedAt: clearedAt! })
    this.resolve(alert, members, context)
  }

  private resolve({ omitted: _, ...alert }: StoredAlert, members: Members, context: StepContext): void {
    for (const member of members) {
      if (isOpen(member)) this.conditions.put({ ...member, isAccepted: true })
      else this.conditions.delete(member)
    }
    const listed = members.length > 0 ? listConditions(members, context.graph) : {}
    this.writeBudget.forget(alert.id)
    this.alerts.put({ ...alert, ...listed, state: 'resolved', resolvedAt: context.now })
  }
}

/** True once the alert's own fault has stayed away, and all its effects have ended. */
function isRepaired({ clearedAt, recurrence }: StoredAlert, members: Members, now: number): boolean {
  if (clearedAt === undefined || now - clearedAt < getResolveWaitMs(recurrence)) return false
  return members.every((member) => now - (member.clearedAt ?? now) >= STABLE_MS)
}
