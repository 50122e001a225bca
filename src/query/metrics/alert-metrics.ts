import type { Alert, AlertingStatus, AlertState, ContinuousCheckResult } from '../../protocol/alerts/alert.ts'
import type { InEffectCounts } from '../../protocol/alerts/in-effect.ts'
import type { Severity } from '../../protocol/alerts/notifications.ts'
import type { ValidationResult } from '../../protocol/alerts/validation-result.ts'
import { defineGauge, type MetricDefinition, type MetricSet, toTimestampSeconds } from './metric-set.ts'

/** The item is undefined if nothing evaluates alerts. */
export const alertingMetrics: MetricSet<AlertingStatus | undefined> = {
  labels: {},
  metrics: [
    defineGauge(
      'alerting_up',
      'Whether a server evaluates checks and alerts. If not, the absence of alerts proves nothing.',
      (status) => status !== undefined,
    ),
    defineGauge(
      'alerting_problems',
      'Number of reasons that some conditions cannot be evaluated, as shown by netq show alerts.',
      (status) => status?.problems.length,
    ),
  ],
}

interface AlertCount {
  readonly state: AlertState
  readonly severity: Severity
  readonly count: number
}

export const alertCountMetrics: MetricSet<AlertCount> = {
  labels: { state: ({ state }) => state, severity: ({ severity }) => severity.toLowerCase() },
  metrics: [
    defineGauge(
      'alerts',
      'Number of open alerts; omitted while alerts are not evaluated.',
      ({ count }) => count,
    ),
  ],
}

/** `netq_alerts` counts the acknowledgments, by its label `state`. */
export const inEffectMetrics: MetricSet<Omit<InEffectCounts, 'acknowledgments'>> = {
  labels: {},
  metrics: [
    defineGauge(
      'silences',
      'Number of active silences, as shown by netq show silences.',
      ({ silences }) => silences,
    ),
    defineGauge(
      'acceptances',
      'Number of acceptances in effect, as shown by netq show acceptances.',
      ({ acceptances }) => acceptances,
    ),
  ],
}

export const openAlertMetrics: MetricSet<Alert> = {
  labels: {
    id: ({ id }) => id,
    hostname: ({ hostname }) => hostname,
    severity: ({ severity }) => severity.toLowerCase(),
  },
  metrics: [
    defineGauge(
      'alert_firing',
      'Whether the open alert has fired, acknowledged or not; 0 while it is pending.',
      ({ state }) => state !== 'pending',
    ),
    defineGauge(
      'alert_acknowledged',
      'Whether an operator has acknowledged the alert.',
      ({ acknowledgment }) => acknowledgment !== undefined,
    ),
    defineGauge('alert_start_timestamp_seconds', 'Time at which the alert began.', ({ since }) =>
      toTimestampSeconds(since),
    ),
    defineGauge(
      'alert_conditions',
      'Number of conditions in the alert that have not cleared.',
      ({ conditions, omitted = 0 }) => conditions.filter(({ clearedAt }) => !clearedAt).length + omitted,
    ),
  ],
}

function defineResultMetrics<T extends ContinuousCheckResult>(noun: string): MetricDefinition<T>[] {
  return [
    defineGauge(`${noun}_passed`, `Whether the ${noun} passed.`, ({ verdict }) => verdict === 'passed'),
    defineGauge(
      `${noun}_failed`,
      `Whether the ${noun} failed. If it neither passed nor failed, its verdict is unknown.`,
      ({ verdict }) => verdict === 'failed',
    ),
    defineGauge(`${noun}_items`, 'Number of items checked, such as sessions.', ({ judged }) => judged),
    defineGauge(`${noun}_failed_items`, 'Number of items that failed.', ({ failed }) => failed),
    defineGauge(`${noun}_unknown_items`, 'Number of items whose state is unknown.', ({ unknown }) => unknown),
    defineGauge(`${noun}_timestamp_seconds`, `Time at which the ${noun} last ran.`, ({ time }) =>
      toTimestampSeconds(time),
    ),
  ]
}

export const checkMetrics: MetricSet<ContinuousCheckResult> = {
  labels: { check: ({ check }) => check },
  metrics: defineResultMetrics('check'),
}

export const validationMetrics: MetricSet<
  ValidationResult & { readonly name: string; readonly time: number }
> = {
  labels: { validation: ({ name }) => name, check: ({ check }) => check },
  metrics: defineResultMetrics('validation'),
}
