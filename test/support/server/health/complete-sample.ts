/** Inputs that give every metric a sample. The contract test and scripts/docs read the labels from them. */

import type { QueryLatencies } from '../../../../src/protocol/query/query-latency.ts'
import { healthSnapshot, master, NOW, replica } from './snapshots.ts'

export const STORE_STATS = {
  memoryUsedBytes: 1,
  memoryMaxBytes: 2,
  logEntries: 1,
  reporting: 1,
  pendingApproval: 1,
  spooledSum: 1,
  unacknowledged: { sum: 1, max: 1 },
  backlogUnknown: 1,
  spooledMax: 1,
  hellosRefused: 1,
  agents: { fresh: 1, waiting: 1, rotten: 1 },
  unreadable: { bgp: 1 },
  limited: { rows: 1 },
}

export const HISTORY_STATS = { begin: NOW, until: NOW, unknownMs: 0, bytes: 1, most: 2 }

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

/** The snapshots of a master and of a replica. */
export const COMPLETE_SNAPSHOTS = ROLES.map((redis) =>
  healthSnapshot(redis, {
    mine: { installedCertificate: { validFrom: NOW, validUntil: NOW }, duties: [] },
    top: { gapMs: 300, connections: { redis: CONNECTIONS }, policed: { held: [] } },
  }),
)

export const QUERY_LATENCIES: QueryLatencies = {
  boundsSeconds: [0.1, 1],
  queries: [{ query: 'ip-routes', queryClass: 'now', buckets: [2, 3], count: 4, sumSeconds: 2.5 }],
}
