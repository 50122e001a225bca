import { isDeepStrictEqual } from 'node:util'
import type { ProbableCause } from '../../protocol/alerts/alert.ts'
import { OUTAGE_WAIT_MS, REFRESH_MS, STEP_MS } from '../../protocol/alerts/timing.ts'
import { MIN_OUTAGE_MS, type Outage, type OutageState } from '../../protocol/outages/outage.ts'
import { formatConditionId, isOpen } from '../tracked-condition.ts'
import type { TrackerState } from '../tracker.ts'
import { GapRecorder } from './gap-recorder.ts'
import type { LossUpdate } from './loss-feed.ts'
import { LossSelector, type UserLoss } from './loss-selection.ts'
import { OutageBuilder, type OutageContext, toOutageRow } from './outage-builder.ts'
import { createRowId, expireRows } from './recent-rows.ts'

export interface RecorderContext extends OutageContext {
  findCause(outageId: string): ProbableCause | undefined
}

/**
 * Turns the losses of the alerts into outages. An outage lasts for as long as traffic is lost without a
 * pause, so a flapping alert has many, and a loss that moves to another alert continues its outage. A row
 * that has not changed keeps its identity.
 */
export class OutageRecorder {
  private readonly selector = new LossSelector()
  private readonly gaps: GapRecorder
  private readonly builders: Set<OutageBuilder>
  private readonly rows: Map<string, Outage>
  private readonly writes = new WeakMap<OutageBuilder, { readonly outage: Outage; readonly time: number }>()
  /** The start of the unknown paths that are too recent to have a row. */
  private doubtedSince = Infinity

  constructor(state: OutageState, now: number) {
    this.gaps = new GapRecorder(state)
    this.rows = new Map(state.outages)
    this.builders = new Set(state.outages.values().map((outage) => new OutageBuilder(outage, now)))
  }

  getState(): OutageState {
    const { rows, evaluatedUntil } = this.gaps
    const drafts = [...this.builders].flatMap(({ isDraft, outage }) => (isDraft ? outage.start.time : []))
    const recordedUntil = evaluatedUntil && Math.min(evaluatedUntil, this.doubtedSince, ...drafts)
    return { outages: new Map(this.rows), gaps: new Map(rows), recordedUntil }
  }

  /** Call after each step of the tracker. */
  step(state: TrackerState, { changes, coverage }: LossUpdate, context: RecorderContext): void {
    const { now, graph } = context
    expireRows(this.rows, ({ end }) => end?.time, now)
    const losses = this.selector.select(state, changes, graph, now)
    this.discardAbsorbedDrafts(state)
    const continued = this.assignLosses(losses, state, context)
    for (const builder of this.builders) {
      if (!continued.has(builder) && !builder.outage.end) this.close(builder, state, now)
      if (!builder.isDraft && !this.rows.has(builder.outage.id)) this.builders.delete(builder)
      if (this.builders.has(builder)) this.publish(builder, context)
    }
    const unverified = this.selector.selectUnverified(state, graph, now)
    this.doubtedSince = unverified.pendingSince
    this.gaps.step(coverage, unverified, now)
    this.selector.expire(state, now)
  }

  /**
   * The probes of one fault fail one after another, and each is pending before it joins the fault's alert.
   * Their draft would live on as a second outage, so it starts again whenever one of them has joined.
   */
  private discardAbsorbedDrafts(state: TrackerState): void {
    for (const builder of this.builders) {
      if (!builder.isDraft || !builder.outage.isSampled) continue
      const hasJoined = builder.losses.keys().some((id) => {
        const { alertId = '' } = state.conditions.get(id) ?? {}
        return alertId !== builder.alertId && state.alerts.get(alertId)?.state === 'firing'
      })
      if (hasJoined && isDisposable(builder, state)) this.builders.delete(builder)
    }
  }

  /** Returns the outages that go on. */
  private assignLosses(
    losses: readonly UserLoss[],
    state: TrackerState,
    context: RecorderContext,
  ): Set<OutageBuilder> {
    const { now } = context
    const byAlert = Map.groupBy(losses, ({ member }) => member.alertId)
    const members = Map.groupBy(byAlert.size > 0 ? state.conditions.values() : [], ({ alertId }) => alertId)
    const continued = new Set<OutageBuilder>()
    for (const [alertId, own] of byAlert) {
      const starts = own.map(({ member }) => this.selector.findStart(member, now))
      const start = starts.reduce((first, next) => (next.time < first.time ? next : first))
      const candidates = [...this.builders].filter(
        (other) => !continued.has(other) && other.lastsUntil(start),
      )
      const isHandedOver = (other: OutageBuilder) =>
        own.some(({ member }) => other.losses.has(formatConditionId(member.condition))) ||
        other.sharesPaths(own)
      const builder =
        candidates.find((other) => other.alertId === alertId) ??
        candidates.find((other) => !byAlert.has(other.alertId ?? '') && isHandedOver(other)) ??
        OutageBuilder.begin(start, now)
      builder.extend(state.alerts.get(alertId)!, members.get(alertId)!, own, start, context)
      this.builders.add(builder)
      continued.add(builder)
    }
    return continued
  }

  private close(builder: OutageBuilder, state: TrackerState, now: number): void {
    const isAccepted = builder.losses.keys().some((id) => state.conditions.get(id)?.isAccepted)
    // Its losses have turned out to be those of another fault, or to affect no user.
    if (builder.isDraft && isDisposable(builder, state)) this.builders.delete(builder)
    else builder.end(builder.findEnd(this.selector, now), isAccepted)
  }

  private publish(builder: OutageBuilder, { now, findCause }: RecorderContext): void {
    if (builder.isDraft) {
      const { start, end, alertId } = builder.outage
      // Another loss may continue it.
      if (end && now - builder.seenAt < MIN_OUTAGE_MS + STEP_MS) return
      if (end && end.time - start.time < MIN_OUTAGE_MS) return void this.builders.delete(builder)
      const lastedMs = Math.min(now, this.gaps.evaluatedUntil ?? now) - start.time
      // An alert may stay pending for long after its grouping has settled.
      const isDue =
        (alertId !== undefined && lastedMs >= MIN_OUTAGE_MS) ||
        now - builder.createdAt >= OUTAGE_WAIT_MS + REFRESH_MS
      if (!end && !isDue) return
      builder.outage = { ...builder.outage, id: createRowId(this.rows, now) }
    }
    const cause = findCause(builder.outage.id)
    if (cause) builder.setCause(cause)
    const { outage } = builder
    const written = this.writes.get(builder)
    if (outage === written?.outage) return
    const isUrgent = (['end', 'cause', 'alertId'] as const).some(
      (field) => outage[field] !== written?.outage[field],
    )
    if (written && !isUrgent && Math.abs(now - written.time) < REFRESH_MS) return
    this.writes.set(builder, { outage, time: now })
    const row = toOutageRow(outage)
    if (!isDeepStrictEqual(row, this.rows.get(row.id))) this.rows.set(row.id, row)
  }
}

/** Returns true if every loss that the builder has seen goes on unchanged, so that it knows nothing else. */
function isDisposable({ losses, hasOutlivedLosses }: OutageBuilder, { conditions }: TrackerState): boolean {
  const goesOn = ([id, { member }]: [string, UserLoss]) => {
    const after = conditions.get(id)
    return (
      after &&
      isOpen(after) &&
      isDeepStrictEqual(member.condition.diagnosis?.loss, after.condition.diagnosis?.loss)
    )
  }
  return !hasOutlivedLosses && losses.entries().every(goesOn)
}
