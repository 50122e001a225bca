import type { Baseline } from '../../network/expectations/baseline.ts'
import { listLearnedFlows, nameLearnedFlow } from '../../network/expectations/intent/learned-flows.ts'
import { UNNAMED_FLOWS } from '../../protocol/alerts/diagnosis.ts'
import { STALE_MS } from '../../protocol/alerts/timing.ts'
import type { OutageState } from '../../protocol/outages/outage.ts'
import { type FLOW_ORIGINS, formatService, type IntentRule } from '../../settings/intent/schema.ts'
import { defineGauge, type MetricSet } from './metric-set.ts'

interface FlowMetricItem {
  readonly name: string
  readonly origin: (typeof FLOW_ORIGINS)[number]
  readonly service: string
  /** Undefined while outages may go unrecorded. */
  readonly isLost: boolean | undefined
}

export const flowMetrics: MetricSet<FlowMetricItem> = {
  labels: { flow: ({ name }) => name, origin: ({ origin }) => origin, service: ({ service }) => service },
  metrics: [
    defineGauge('flow_info', 'Always 1; the labels describe a declared or learned flow.', () => 1),
    defineGauge(
      'flow_outage',
      'Whether an ongoing outage has the flow; omitted while outages may go unrecorded.',
      ({ isLost }) => isLost,
    ),
  ],
}

/** Reads the record of outages, so that a scrape evaluates no path. */
export function listFlowItems(
  rules: readonly IntentRule[],
  baseline: Baseline,
  { outages, gaps, recordedUntil = 0 }: OutageState,
  now: number,
): FlowMetricItem[] {
  const spans = [...outages.values()].flatMap(({ end, flows = [] }) => (end ? [] : flows))
  const lost = new Set(spans.flatMap(({ end, names }) => (end === undefined ? names : [])))
  const isCurrent = now - recordedUntil <= STALE_MS
  // The paths of the flows are not known here, so a gap anywhere counts for all.
  const isComplete = !lost.has(UNNAMED_FLOWS) && gaps.values().every(({ end }) => end !== undefined)
  const flows: Omit<FlowMetricItem, 'isLost'>[] = [
    ...rules
      .filter(({ kind }) => kind === 'reach')
      .map(
        (rule) =>
          ({
            name: rule.name,
            origin: rule.trace ? 'trace' : 'intent',
            service: formatService(rule),
          }) as const,
      ),
    ...listLearnedFlows(baseline).map(
      ([key]) => ({ name: nameLearnedFlow(key), origin: 'learned', service: `tcp/${key.port}` }) as const,
    ),
    // The addresses of a service share its name.
    ...Map.groupBy(baseline.list('kube'), ([key]) => key.service)
      .entries()
      .map(([name, [first]]) => {
        const [{ protocol, port }] = first!
        return { name, origin: 'kubernetes', service: `${protocol}/${port}` } as const
      }),
  ]
  return flows.map((flow) => ({
    ...flow,
    // A scheduled trace that is unknown leaves no gap in the record.
    isLost:
      isCurrent && ((isComplete && flow.origin !== 'trace') || lost.has(flow.name))
        ? lost.has(flow.name)
        : undefined,
  }))
}
