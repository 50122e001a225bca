import { type ThresholdRule, thresholdSetting } from './schema.ts'

const MINUTE_MS = 60_000

function defineDefault(
  eventId: string,
  minutes: number,
  limits: Pick<ThresholdRule, 'threshold' | 'recovery'> = {},
): ThresholdRule {
  return {
    name: `${eventId}_DEFAULT`,
    created: 0,
    by: 'default',
    eventId,
    hostname: '*',
    object: '*',
    severity: 'WARNING',
    isActive: true,
    durationMs: minutes * MINUTE_MS,
    channels: [],
    ...limits,
    isDefault: true,
  }
}

/** Faults on any network. High CPU, traffic and drops are normal on some, so they have no default. */
const DEFAULT_RULES: readonly ThresholdRule[] = [
  defineDefault('TCA_DISK_UTILIZATION_UPPER', 5, { threshold: 95, recovery: 90 }),
  defineDefault('TCA_DISK_READ_ONLY', 0, { threshold: 0 }),
  defineDefault('TCA_MEMORY_UTILIZATION_UPPER', 10, { threshold: 95, recovery: 90 }),
  defineDefault('TCA_RX_ERRORS_UPPER', 5, { threshold: 60, recovery: 6 }),
  defineDefault('TCA_TX_ERRORS_UPPER', 5, { threshold: 60, recovery: 6 }),
  defineDefault('TCA_DOM_RX_POWER_ALARM_LOWER', 3),
  defineDefault('TCA_DOM_RX_POWER_ALARM_UPPER', 3),
  defineDefault('TCA_DOM_MODULE_TEMPERATURE_ALARM_UPPER', 3),
]

export const findDefaultRule = (name: string): ThresholdRule | undefined =>
  DEFAULT_RULES.find((rule) => rule.name === name)

/** A stored rule replaces the default rule of the same name. */
export function withDefaultRules(stored: readonly ThresholdRule[]): ThresholdRule[] {
  const unchanged = DEFAULT_RULES.filter(({ name }) => !stored.some((rule) => rule.name === name))
  return [...stored, ...unchanged].sort(thresholdSetting.compare)
}
