import { truncatePrintable } from '../../base/text/format/table.ts'
import type { LabeledNode } from '../../base/text/net/node-selector.ts'
import type { AlertCondition } from '../../protocol/alerts/condition.ts'
import { findThresholdEvent, formatQuantity, type ThresholdEvent } from '../../settings/thresholds/events.ts'
import type { Measurement } from '../../settings/thresholds/measurements.ts'
import type { ThresholdRule } from '../../settings/thresholds/schema.ts'
import { compileScope, rankSpecificity, type ScopeMatcher } from '../../settings/thresholds/scope.ts'

/** An active rule, prepared for evaluation. */
export interface CompiledRule extends ScopeMatcher {
  readonly rule: ThresholdRule
  readonly event: ThresholdEvent
  /** Tells apart two rules that had the same name at different times. */
  readonly id: string
  readonly specificity: number
  /** The rule's channels that still exist. */
  readonly channels: readonly string[]
}

/** Leaves out the rules that are not active, and those of a later release. */
export function compileRules(
  rules: readonly ThresholdRule[],
  integrations: readonly string[],
  nodes: readonly LabeledNode[] = [],
): CompiledRule[] {
  return rules.flatMap((rule) => {
    const event = findThresholdEvent(rule.eventId)
    if (!event || !rule.isActive) return []
    const channels = rule.channels.filter((name) => integrations.includes(name))
    const id = `${rule.name}/${event.id}`
    return { rule, event, id, specificity: rankSpecificity(rule), channels, ...compileScope(rule, nodes) }
  })
}

const MAX_DECIMALS = 6

/** Rounds to three significant digits, or to as many as it takes to differ from the threshold. */
function roundValue(value: number, threshold: number): number {
  const initial = Math.max(0, 2 - Math.floor(Math.log10(Math.abs(value) || 1)))
  for (let decimals = initial; decimals <= MAX_DECIMALS; decimals++) {
    const rounded = Number(value.toFixed(decimals))
    if (Math.sign(rounded - threshold) === Math.sign(value - threshold)) return rounded
  }
  return value
}

/** Reports the first value beyond the threshold, so that the text stays true while the condition lasts. */
export function describeBreach(
  { rule, event }: CompiledRule,
  hostname: string,
  { label, state, quantities }: Measurement,
  value: number,
  threshold: number,
): string {
  const subject = `${hostname}${label && ` ${truncatePrintable(label)}`}: ${quantities?.[event.metric] ?? event.quantity}`
  if (state !== undefined && event.fixedThreshold !== undefined)
    return `${subject} became ${truncatePrintable(state)}`
  const verb = event.bound === 'upper' ? 'rose' : 'fell'
  const side = event.bound === 'upper' ? 'above' : 'below'
  const limit = rule.threshold === undefined ? "the module's limit" : 'the threshold'
  const shown = formatQuantity(roundValue(value, threshold), event)
  return `${subject} ${verb} to ${shown}, ${side} ${limit} of ${formatQuantity(threshold, event)}`
}

/** Without any channel that still exists, the filters route the alert, so that it is not lost. */
export function buildCondition(
  { rule, event, id, channels }: CompiledRule,
  hostname: string,
  label: string,
  { message, since }: Pick<AlertCondition, 'message' | 'since'>,
): AlertCondition {
  return {
    key: `${id} ${hostname} ${label}`,
    breach: { ruleId: id, label },
    source: 'threshold',
    name: rule.name,
    scope: 'local',
    severity: rule.severity,
    hostname,
    message,
    since,
    ...(event.object === 'interface' ? { interface: label } : {}),
    ...(rule.durationMs > 0 ? { forMs: rule.durationMs } : {}),
    ...(channels.length > 0 ? { channels } : {}),
  }
}
