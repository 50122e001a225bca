import type { MetricFamily } from '../../base/text/format/prometheus.ts'

/** The parts of the endpoint that a scrape gets without `collect[]`. */
export const DEFAULT_COLLECTORS = [
  ...['hosts', 'interfaces', 'protocols', 'health', 'probes'],
  ...['checks', 'alerts', 'counters', 'resources', 'optics', 'flows'],
] as const
/** The others would double the series of a port, and are rarely needed. */
export const COLLECTORS = [...DEFAULT_COLLECTORS, 'details', 'hardware'] as const
export type Collector = (typeof COLLECTORS)[number]

export interface MetricDefinition<T> extends Pick<MetricFamily, 'name' | 'type' | 'help'> {
  /** Anything but a finite number or a boolean means unknown, and the series is omitted. */
  readonly getValue: (item: T) => unknown
}

/** Metrics that describe the same items and have the same labels. */
export interface MetricSet<T> {
  /** Labels identify an item. Text that changes during its life belongs in a separate `_info` metric. */
  readonly labels: Readonly<Record<string, (item: T) => unknown>>
  readonly metrics: readonly MetricDefinition<T>[]
}

const defineMetric =
  (type: MetricFamily['type']) =>
  <T>(name: string, help: string, getValue: (item: T) => unknown): MetricDefinition<T> => ({
    name: `netq_${name}`,
    type,
    help,
    getValue,
  })

export const defineGauge = defineMetric('gauge')
export const defineCounter = defineMetric('counter')

/** Converts a number to a base unit, such as milliseconds to seconds. */
export const divide = (value: unknown, divisor: number): number | undefined =>
  typeof value === 'number' ? value / divisor : undefined

/** Converts epoch milliseconds to seconds. The store uses 0 for an unknown time. */
export const toTimestampSeconds = (ms: number | undefined): number | undefined => (ms ? ms / 1000 : undefined)
