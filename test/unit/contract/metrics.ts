import { createHealthServer } from '../../../src/server/health/http.ts'
import { healthSnapshot, master, NOW, replica } from '../../support/server/health/snapshots.ts'
import { describeJson } from './describe.ts'

const FIGURES = {
  ...{ memoryUsedBytes: 1, memoryMaxBytes: 2, logEntries: 1, reporting: 1, pendingApproval: 1 },
  ...{ spooledSum: 1, spooledMax: 1, hellosRefused: 1 },
  agents: { fresh: 1, waiting: 1, rotten: 1 },
  unreadable: { bgp: 1 },
  limited: { rows: 1 },
}
const CONNECTIONS = {
  connections: 1,
  connectionsMax: 2,
  bytes: 1,
  bytesMax: 2,
  refused: 1,
  evicted: 1,
  ended: 1,
}
const ROLES = [{ ...master, filled: { taken: 3, most: 4, log: 1, stats: 1 } }, replica]

/** Lists the metrics with their types and labels, and the JSON of the health endpoints. */
export async function listMetricFacts(): Promise<string[]> {
  const facts: string[] = []
  for (const redis of ROLES) {
    const top = { gapMs: 300, connections: { redis: CONNECTIONS }, policed: { held: [] } }
    const server = createHealthServer({
      version: '1',
      log: { error: () => {} },
      snapshot: () => healthSnapshot(redis, { top }),
      store: { readStats: async () => FIGURES, readRoleSince: async () => NOW },
      readHistoryStats: async () => ({ begin: NOW, until: NOW, unknownMs: 0, bytes: 1, most: 2 }),
    })
    const { body } = await server.inject('/metrics')
    for (const [, name, type] of body.matchAll(/^# TYPE (\w+) (\w+)$/gm))
      facts.push(`metric ${name}: ${type}`)
    for (const [, name, labels] of body.matchAll(/^(\w+)\{(.*)\}/gm))
      for (const [, label] of labels!.matchAll(/(\w+)="/g)) facts.push(`metric ${name}: label ${label}`)
    facts.push(...describeJson('json /health', (await server.inject('/health')).json()))
    await server.close()
  }
  return facts
}
