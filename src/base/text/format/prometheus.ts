import { escapeUnprintable } from './json.ts'

export const PROMETHEUS_CONTENT_TYPE = 'text/plain; version=0.0.4; charset=utf-8'

/** One metric with its samples. Names end in a plural unit, and counter names in `_total`. */
export interface MetricFamily {
  readonly name: string
  readonly type: 'gauge' | 'counter' | 'histogram'
  readonly help: string
  readonly samples: readonly MetricSample[]
}

export interface MetricSample {
  /** Appended to the name, in a histogram. */
  readonly suffix?: '_bucket' | '_sum' | '_count'
  readonly labels: Readonly<Record<string, string>>
  readonly value: number
}

/** Formats metrics in the Prometheus text format 0.0.4. Families without samples are omitted. */
export function formatPrometheusMetrics(families: readonly MetricFamily[]): string {
  return families
    .filter(({ samples }) => samples.length > 0)
    .map(({ name, type, help, samples }) => {
      const lines = samples.map(
        ({ suffix = '', labels, value }) => `${name}${suffix}${formatLabels(labels)} ${formatValue(value)}\n`,
      )
      return `${formatFamilyHeader({ name, type, help })}${lines.join('')}`
    })
    .join('')
}

export function formatFamilyHeader({ name, type, help }: Omit<MetricFamily, 'samples'>): string {
  return `# HELP ${name} ${escapeText(help)}\n# TYPE ${name} ${type}\n`
}

export function formatLabelPair(name: string, value: string): string {
  // Most values are printable ASCII without a quote or backslash, and a scrape has up to a million.
  return `${name}="${/^[ !#-[\]-~]*$/.test(value) ? value : escapeText(value).replace(/"/g, '\\"')}"`
}

function formatLabels(labels: MetricSample['labels']): string {
  const pairs = Object.entries(labels).map(([name, value]) => formatLabelPair(name, value))
  return pairs.length > 0 ? `{${pairs.join(',')}}` : ''
}

function escapeText(text: string): string {
  // Escape unprintable characters first, so that names that differ only in those stay distinct.
  return escapeUnprintable(text).replace(/\\/g, '\\\\').replace(/\n/g, '\\n')
}

function formatValue(value: number): string {
  if (value === Number.POSITIVE_INFINITY) return '+Inf'
  return value === Number.NEGATIVE_INFINITY ? '-Inf' : String(value)
}
