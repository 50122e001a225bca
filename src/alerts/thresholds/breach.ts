import type { AlertCondition } from '../../protocol/alerts/condition.ts'
import { SKEW_MS } from '../../protocol/alerts/timing.ts'
import type { HostMeasurements, Measurement } from '../../settings/thresholds/measurements.ts'
import { buildCondition, type CompiledRule, describeBreach } from './conditions.ts'

/** A module's limit has no recovery value, so this share of it keeps a value at the limit from flapping. */
const VENDOR_HYSTERESIS = 0.02

/** One value of one object, and the threshold that applies to it. */
export interface Reading {
  readonly host: HostMeasurements
  readonly object: Measurement
  readonly value: number
  readonly threshold: number
}

export const isBeyond = ({ event }: CompiledRule, value: number, limit: number): boolean =>
  event.bound === 'upper' ? value > limit : value < limit

/** One rule that is true for one object, from the first value beyond the threshold until the recovery. */
export class Breach {
  condition: AlertCondition
  /** Set while a more specific rule reports the same object. */
  isOverridden = false
  /** Set once the condition was due and not overridden, so that its alert may have fired. */
  mayHaveFired = false
  /** The time of the first sample in a row without the object. */
  missingSince: number | undefined
  /** Set once a sample has shown that the condition lasted for the rule's duration. */
  private isConfirmed = false
  /** The latest sample with a value. Undefined for a condition from the store, until there is one. */
  private latest: Pick<HostMeasurements, 'time' | 'isStale'> | undefined
  private threshold: number | undefined
  private readonly wasPending: boolean

  /** @param wasPending true for a condition from the store whose alert has not fired */
  constructor(condition: AlertCondition, wasPending = false) {
    this.condition = condition
    this.wasPending = wasPending
  }

  static begin(rule: CompiledRule, reading: Reading): Breach {
    const { host, object, value, threshold } = reading
    const message = describeBreach(rule, host.hostname, object, value, threshold)
    const breach = new Breach(
      buildCondition(rule, host.hostname, object.label, { message, since: host.time }),
    )
    breach.update(rule, reading)
    return breach
  }

  /** When the alert fires, in epoch milliseconds. */
  get dueAt(): number {
    return this.condition.since + (this.condition.forMs ?? 0)
  }

  get isDue(): boolean {
    return this.isConfirmed
  }

  /** Applies a new value. Returns false if the condition has ended. */
  update(rule: CompiledRule, { host, object, value, threshold }: Reading): boolean {
    let { message, since } = this.condition
    if (!this.latest && !this.wasPending && host.time >= this.dueAt) this.isConfirmed = true
    const hasNewThreshold = this.threshold !== undefined && this.threshold !== threshold
    const limit = this.isConfirmed && !hasNewThreshold ? findRecovery(rule, threshold) : threshold
    if (!isBeyond(rule, value, limit)) return false
    // Nothing shows that the condition held during a gap, so the duration starts again.
    const restarts = !this.isConfirmed && (this.hasGap(host) || host.time < since)
    if (restarts) since = host.time
    if (restarts || hasNewThreshold) message = describeBreach(rule, host.hostname, object, value, threshold)
    this.condition = buildCondition(rule, host.hostname, object.label, { message, since })
    if (host.time >= this.dueAt) this.isConfirmed = true
    this.latest = { time: host.time, isStale: host.isStale }
    this.threshold = threshold
    return true
  }

  /** True if the condition is pending, and has had no value for so long that its duration would restart. */
  isAbandoned(host: HostMeasurements): boolean {
    return !this.isConfirmed && this.hasGap(host)
  }

  private hasGap(host: HostMeasurements): boolean {
    if (this.latest) return this.latest.isStale(host.time)
    // With a sample at the due time, the previous master would have fired the alert.
    const overdueMs = host.time - this.dueAt
    return this.wasPending && host.isStale(host.time + overdueMs)
  }

  /** From its due time, a pending condition needs a sample to confirm it, so a silent host cannot fire. */
  isActive(now: number): boolean {
    if (!this.latest || this.latest.isStale(now) || this.isOverridden) return false
    // The engine reads its clock a moment after it lists the conditions.
    return this.isConfirmed || now < this.dueAt - SKEW_MS
  }
}

function findRecovery({ rule, event }: CompiledRule, threshold: number): number {
  if (rule.threshold !== undefined) return rule.recovery ?? threshold
  const margin = Math.abs(threshold) * VENDOR_HYSTERESIS
  return event.bound === 'upper' ? threshold - margin : threshold + margin
}
