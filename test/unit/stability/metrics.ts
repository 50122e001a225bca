import { createHealthServer } from '../../../src/cluster/health/http.ts'
import { listNetworkMetrics } from '../../../src/query/metrics/catalog.ts'
import {
  COMPLETE_SNAPSHOTS,
  HISTORY_STATS,
  QUERY_LATENCIES,
  STORE_STATS,
} from '../../support/server/health/complete-sample.ts'
import { NOW } from '../../support/server/health/snapshots.ts'
import { describeJson } from './describe.ts'

/** Lists the metrics with their types and labels, and the JSON of the health endpoints. */
export async function listMetricFacts(): Promise<string[]> {
  const facts: string[] = []
  for (const snapshot of COMPLETE_SNAPSHOTS) {
    const server = createHealthServer({
      version: '1',
      log: { error: () => {} },
      snapshot: () => snapshot,
      store: { readStats: async () => STORE_STATS, readRoleSince: async () => NOW },
      readHistoryStats: async () => HISTORY_STATS,
      readQueryLatencies: async () => QUERY_LATENCIES,
    })
    const { body } = await server.inject('/metrics')
    for (const [, name, type] of body.matchAll(/^# TYPE (\w+) (\w+)$/gm))
      facts.push(`metric ${name}: ${type}`)
    for (const [, name, labels] of body.matchAll(/^(\w+)\{(.*)\}/gm))
      for (const [, label] of labels!.matchAll(/(\w+)="/g)) facts.push(`metric ${name}: label ${label}`)
    facts.push(...describeJson('json /health', (await server.inject('/health')).json()))
    await server.close()
  }
  for (const { name, type, labels, collector } of listNetworkMetrics()) {
    facts.push(`metric ${name}: ${type}`, ...labels.map((label) => `metric ${name}: label ${label}`))
    if (collector) facts.push(`metric ${name}: collector ${collector}`)
  }
  return facts
}
