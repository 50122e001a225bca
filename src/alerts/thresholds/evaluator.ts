import type { AlertCondition } from '../../protocol/alerts/condition.ts'
import { REFRESH_MS } from '../../protocol/alerts/timing.ts'
import type { MeasurementFeed } from '../../settings/thresholds/events.ts'
import {
  findVendorLimit,
  type HostMeasurements,
  type Measurement,
} from '../../settings/thresholds/measurements.ts'
import { Breach, isBeyond, type Reading } from './breach.ts'
import type { CompiledRule } from './conditions.ts'
import { CountWindow } from './count-window.ts'

interface HostState {
  /** By rule ID, then by the object's label. */
  readonly breaches: Map<string, Map<string, Breach>>
  /** By event ID, then by the object's label. */
  readonly windows: Map<string, Map<string, CountWindow>>
}

/** Compares measurements with rules. A breach ends only on a value, or when its rule or object is gone. */
export class ThresholdEvaluator {
  private readonly hosts = new Map<string, HostState>()
  private rules: ReadonlyMap<string, CompiledRule> = new Map()

  /** The parameters are those of `ConditionSource.start`. */
  constructor(stored: readonly AlertCondition[], now: number, pendingKeys?: ReadonlySet<string>) {
    for (const condition of stored) {
      const { ruleId, label } = condition.breach!
      const { breaches } = this.getHost(condition.hostname)
      const breach = new Breach(condition, pendingKeys?.has(condition.key))
      breach.mayHaveFired = breach.dueAt <= now
      breaches.set(ruleId, (breaches.get(ruleId) ?? new Map<string, Breach>()).set(label, breach))
    }
  }

  /** Ends the breaches of all other rules and hosts. */
  configure(rules: readonly CompiledRule[], hostnames: ReadonlySet<string>): void {
    this.rules = new Map(rules.map((rule) => [rule.id, rule]))
    for (const [hostname, { breaches, windows }] of this.hosts) {
      if (!hostnames.has(hostname)) this.hosts.delete(hostname)
      for (const id of breaches.keys()) if (!this.rules.get(id)?.matchesHost(hostname)) breaches.delete(id)
      for (const id of windows.keys()) if (!rules.some(({ event }) => event.id === id)) windows.delete(id)
    }
  }

  /** Evaluates a host's current data in one feed. Repeating a sample changes nothing. */
  observe(feed: MeasurementFeed, host: HostMeasurements): void {
    const state = this.getHost(host.hostname)
    const rules = [...this.rules.values()].filter(
      (rule) => rule.event.feed === feed && rule.matchesHost(host.hostname),
    )
    for (const rule of rules) evaluateRule(rule, host, state)
    for (const rule of rules) applyPrecedence(rule, rules, state)
  }

  /** Ends a host's breaches in a feed that it no longer sends. */
  removeFeed(feed: MeasurementFeed, hostname: string): void {
    const breaches = this.hosts.get(hostname)?.breaches
    for (const id of breaches?.keys() ?? []) if (this.rules.get(id)?.event.feed === feed) breaches!.delete(id)
  }

  listActive(now: number): AlertCondition[] {
    const conditions: AlertCondition[] = []
    for (const { breaches } of this.hosts.values())
      for (const byLabel of breaches.values())
        for (const breach of byLabel.values()) if (breach.isActive(now)) conditions.push(breach.condition)
    return conditions
  }

  isCleared({ breach, hostname }: AlertCondition): boolean {
    const { ruleId, label } = breach!
    return this.hosts.get(hostname)?.breaches.get(ruleId)?.get(label)?.isOverridden ?? true
  }

  private getHost(hostname: string): HostState {
    const state = this.hosts.get(hostname) ?? { breaches: new Map(), windows: new Map() }
    this.hosts.set(hostname, state)
    return state
  }
}

function evaluateRule(rule: CompiledRule, host: HostMeasurements, state: HostState): void {
  const before = state.breaches.get(rule.id)
  const after = new Map<string, Breach>()
  const missing = new Map(before)
  const windows = rule.event.countsPerEvent === undefined ? undefined : updateWindows(rule, host, state)
  for (const object of host.objects) {
    if (!(rule.event.metric in object.values)) continue
    const breach = before?.get(object.label)
    missing.delete(object.label)
    if (!rule.matchesObject(object)) continue
    if (breach) breach.missingSince = undefined
    const reading = takeReading(rule, host, object, windows?.get(object.label))
    if (breach) {
      if (reading ? breach.update(rule, reading) : !breach.isAbandoned(host)) after.set(object.label, breach)
    } else if (reading && isBeyond(rule, reading.value, reading.threshold))
      after.set(object.label, Breach.begin(rule, reading))
  }
  // One sample without the object may be a failed read. Two mean that it is gone.
  for (const [label, breach] of missing) {
    breach.missingSince ??= host.time
    if (Math.abs(host.time - breach.missingSince) < REFRESH_MS) after.set(label, breach)
  }
  if (after.size > 0) state.breaches.set(rule.id, after)
  else state.breaches.delete(rule.id)
}

/** Adds the sample to the event's windows, and drops those of the objects that are gone. */
function updateWindows({ event }: CompiledRule, host: HostMeasurements, state: HostState) {
  const before = state.windows.get(event.id)
  const windows = new Map<string, CountWindow>()
  for (const { label, values } of host.objects) {
    const total = values[event.metric]
    if (total !== undefined) windows.set(label, before?.get(label) ?? new CountWindow(host.time, total))
  }
  state.windows.set(event.id, windows)
  return windows
}

/** Returns undefined if the value or the threshold is unknown. */
function takeReading(
  rule: CompiledRule,
  host: HostMeasurements,
  object: Measurement,
  window: CountWindow | undefined,
): Reading | undefined {
  const { metric, countsPerEvent = 1 } = rule.event
  const measured = object.values[metric]
  const threshold = rule.rule.threshold ?? findVendorLimit(object, rule.event)
  if (measured === undefined || threshold === undefined) return undefined
  if (!window) return { host, object, value: measured, threshold }
  const value = Math.floor(window.add(host.time, measured) / countsPerEvent)
  return window.isComplete || value > threshold ? { host, object, value, threshold } : undefined
}

/**
 * Overrides a breach if a more specific rule of the same event is true for the object and fires no later. An
 * alert that may have fired is never overridden, because that would report a recovery.
 */
function applyPrecedence(rule: CompiledRule, rules: readonly CompiledRule[], { breaches }: HostState): void {
  const byLabel = breaches.get(rule.id)
  if (!byLabel) return
  const rivals = rules.filter(
    ({ event, specificity }) => event === rule.event && specificity > rule.specificity,
  )
  for (const [label, breach] of byLabel) {
    breach.isOverridden =
      !breach.mayHaveFired &&
      rivals.some(({ id }) => (breaches.get(id)?.get(label)?.dueAt ?? Infinity) <= breach.dueAt)
    breach.mayHaveFired ||= breach.isDue && !breach.isOverridden
  }
}
