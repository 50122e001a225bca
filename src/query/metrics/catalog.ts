import type { MetricFamily } from '../../base/text/format/prometheus.ts'
import {
  alertCountMetrics,
  alertingMetrics,
  checkMetrics,
  inEffectMetrics,
  openAlertMetrics,
  validationMetrics,
} from './alert-metrics.ts'
import { channelMetrics } from './channel-metrics.ts'
import { flowMetrics } from './flow-metrics.ts'
import {
  agentInfoMetrics,
  deviceMetrics,
  hostLabelMetrics,
  hostMetrics,
  stateMetrics,
  tableProblemMetrics,
} from './host-metrics.ts'
import type { Collector, MetricSet } from './metric-set.ts'
import { sampleSources, sampleStatusMetrics } from './sample-metrics.ts'
import { tableMetricSets } from './table-metrics.ts'

export interface NetworkMetric extends Omit<MetricFamily, 'samples'> {
  /** Undefined for the freshness metrics, which accompany any collector. */
  readonly collector: Collector | undefined
  readonly labels: readonly string[]
}

/** Lists every metric of the endpoint, for the reference and the contract. */
export function listNetworkMetrics(): NetworkMetric[] {
  const describe = (collector: Collector | undefined, ...sets: readonly MetricSet<never>[]) =>
    sets.flatMap(({ labels, metrics }) =>
      metrics.map(({ name, type, help }) => ({ name, type, help, collector, labels: Object.keys(labels) })),
    )
  return [
    ...describe(undefined, stateMetrics, sampleStatusMetrics),
    ...describe('hosts', hostMetrics, agentInfoMetrics, deviceMetrics, hostLabelMetrics, tableProblemMetrics),
    ...tableMetricSets.flatMap((set) => describe(set.collector, set)),
    ...describe('checks', checkMetrics, validationMetrics),
    ...describe(
      'alerts',
      alertingMetrics,
      alertCountMetrics,
      inEffectMetrics,
      openAlertMetrics,
      channelMetrics,
    ),
    ...describe('flows', flowMetrics),
    ...sampleSources.flatMap(({ collector, sets }) => describe(collector, ...sets)),
  ]
}
