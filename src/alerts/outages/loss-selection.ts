import type { AlertCondition } from '../../protocol/alerts/condition.ts'
import { isMeasuredLoss, type TrafficLoss } from '../../protocol/alerts/diagnosis.ts'
import { AGENT_CYCLE_MS, SKEW_MS, STABLE_MS } from '../../protocol/alerts/timing.ts'
import { type Boundary, MIN_OUTAGE_MS } from '../../protocol/outages/outage.ts'
import { findUserLoss } from '../impact.ts'
import type { NetworkGraph } from '../network-graph.ts'
import {
  getDiagnosis,
  getKind,
  isOpen,
  selectSmallerEnd,
  type TrackedCondition,
} from '../tracked-condition.ts'
import type { TrackerState } from '../tracker.ts'
import type { LossChange } from './loss-feed.ts'

/** The longest that probes take to show a change: four misses, one reply, or a minute's rate of loss. */
const PROBE_DELAYS_MS = { down: 14_000, up: 6000, rate: 90_000 }

export interface UserLoss {
  readonly member: TrackedCondition
  readonly loss: TrafficLoss
}

/** The expected paths whose verdict is unknown. */
export interface UnverifiedPaths {
  /** Both ends, each with the earliest time at which that may have begun. */
  readonly ends: ReadonlyMap<string, number>
  /** One end of each path. */
  readonly focus: ReadonlySet<string>
  /** The start of those that are too recent to be among them. */
  readonly pendingSince: number
}

export const isMeasured = ({ member }: UserLoss): boolean => isMeasuredLoss(getKind(member))

const getReportedKey = ({ key, diagnosis }: AlertCondition): string => diagnosis?.partOf ?? key

/** Picks the conditions that lose the traffic of users, and knows when they began and ended. */
export class LossSelector {
  private readonly changes = new Map<string, LossChange & { readonly notedAt: number }>()
  /** For each destination, when the model last showed a loss. */
  private readonly modeledAt = new Map<string, number>()

  select(
    { alerts, conditions }: TrackerState,
    changes: ReadonlyMap<string, LossChange>,
    graph: NetworkGraph,
    now: number,
  ): UserLoss[] {
    for (const [key, change] of changes) this.changes.set(key, { ...change, notedAt: now })
    const open = [...conditions.values()].filter(
      (member) => isOpen(member) && getDiagnosis(member.condition).loss,
    )
    for (const member of open.filter((one) => !isMeasuredLoss(getKind(one)) && !one.isAccepted))
      for (const node of getDiagnosis(member.condition).loss!.to) this.modeledAt.set(node, now)
    const losses = open.flatMap((member) => {
      const loss = member.isAccepted || member.alertId === '' ? undefined : findUserLoss(member, graph)
      // Until its alert fires, the link that took a spine's own route may be unreported, or already repaired.
      const isUnplaced = alerts.get(member.alertId)?.state !== 'firing' && getKind(member) !== 'drop'
      const isIncidental = isUnplaced && graph.isIncidental(getDiagnosis(member.condition).loss!)
      return loss && !isIncidental ? { member, loss } : []
    })
    const modeled = new Set(losses.flatMap((one) => (isMeasured(one) ? [] : one.member.alertId)))
    const trailsModel = ({ member, loss }: UserLoss) => {
      const delayMs = getDiagnosis(member.condition).isUnanswered ? AGENT_CYCLE_MS : PROBE_DELAYS_MS.rate
      const isOwnAlert = member.isOriginal && alerts.get(member.alertId)?.state === 'firing'
      const isRecent = (node: string) => now - (this.modeledAt.get(node) ?? 0) <= delayMs
      const isAnyRecent = [...loss.from, ...loss.to].some(isRecent)
      return modeled.has(member.alertId) || (!isOwnAlert && isAnyRecent)
    }
    return losses.filter((one) => !isMeasured(one) || !trailsModel(one))
  }

  selectUnverified({ conditions }: TrackerState, graph: NetworkGraph, now: number): UnverifiedPaths {
    const paths = { ends: new Map<string, number>(), focus: new Set<string>(), pendingSince: Infinity }
    for (const member of conditions.values()) {
      const { doubt } = getDiagnosis(member.condition)
      if (!doubt || !isOpen(member) || member.isAccepted) continue
      if (!member.isOriginal && graph.isIncidental(doubt)) continue
      const { time, uncertaintyMs = 0 } = this.findStart(member, now)
      // Two agents report one change at slightly different times.
      if (now - Math.min(time, member.detectedAt) < MIN_OUTAGE_MS) {
        paths.pendingSince = Math.min(paths.pendingSince, time)
        continue
      }
      for (const name of selectSmallerEnd(doubt)) paths.focus.add(name)
      for (const name of [...selectSmallerEnd(doubt), ...doubt.from, ...doubt.to])
        paths.ends.set(name, Math.min(time - uncertaintyMs, paths.ends.get(name) ?? now))
    }
    return paths
  }

  /** Call after the step, which may still request the end of a condition that has just been deleted. */
  expire({ conditions }: TrackerState, now: number): void {
    const tracked = new Set(conditions.values().map(({ condition }) => getReportedKey(condition)))
    for (const [key, { notedAt }] of this.changes)
      if (now - notedAt > STABLE_MS && !tracked.has(key)) this.changes.delete(key)
    for (const [node, time] of this.modeledAt)
      if (now - time > PROBE_DELAYS_MS.rate) this.modeledAt.delete(node)
  }

  findStart({ condition, detectedAt }: TrackedCondition, now: number): Boundary {
    const { kind, isUnanswered } = getDiagnosis(condition)
    if (isMeasuredLoss(kind)) return toMidpoint(detectedAt, PROBE_DELAYS_MS[isUnanswered ? 'down' : 'rate'])
    const change = this.changes.get(getReportedKey(condition))
    if (change && now - change.notedAt <= STABLE_MS) return change.first
    return { time: detectedAt, uncertaintyMs: SKEW_MS }
  }

  findEnd({ condition }: TrackedCondition, now: number): Boundary {
    const { kind, isUnanswered } = getDiagnosis(condition)
    if (isMeasuredLoss(kind)) return toMidpoint(now, PROBE_DELAYS_MS[isUnanswered ? 'up' : 'rate'])
    const change = this.changes.get(getReportedKey(condition))
    if (change && now - change.notedAt <= (change.isActive ? 0 : SKEW_MS)) return change.last
    // Another fault or a silent agent has hidden it since it was last reported.
    const hiddenMs = change && !change.isActive ? now - change.last.time : 0
    return { time: now, uncertaintyMs: hiddenMs + SKEW_MS }
  }
}

const toMidpoint = (seenAt: number, delayMs: number): Boundary => ({
  time: seenAt - delayMs / 2,
  uncertaintyMs: delayMs / 2,
})
