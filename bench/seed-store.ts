import type { LabServer } from '../lab/cluster/server.ts'
import { until } from '../lab/util/until.ts'
import { callDaemon } from '../src/http/client/rpc-client.ts'
import { PROTOCOL_VERSION } from '../src/protocol/core/version.ts'
import { formatRowKey } from '../src/tables/core/table.ts'
import { findTable } from '../src/tables/index.ts'
import type { NodeTables } from './clos.ts'
import { connectToStore } from './clusters.ts'

/** Longer than a benchmark, because these agents send no heartbeats. */
const HEARTBEAT_MS = 3_600_000
/** Age of the rows. Checks query history for recently changed rows. */
const ROW_AGE_MS = 2 * 3_600_000

/**
 * Writes the rows directly into a server's store, as if agents had pushed them. @returns the number of rows
 */
export async function seedStore(
  server: LabServer,
  nodes: Iterable<readonly [hostname: string, tables: NodeTables]>,
): Promise<number> {
  await until('the store responds', async () => {
    await callDaemon(server.paths.netqdSocket, '/v1/show', { question: 'agents', args: { json: true } })
    return true
  })
  const { redis, keys } = await connectToStore(server)
  try {
    // A standalone server starts as a fenced replica.
    await until('the store accepts writes', async () => /role:master/.test(await redis.info('replication')))
    let rows = 0
    const now = Date.now()
    const info = JSON.stringify({
      version: '0.1.0',
      protocol: PROTOCOL_VERSION,
      systemStart: now,
      agentStart: now,
    })
    for (const [host, nodeTables] of nodes) {
      const pipeline = redis.pipeline()
      pipeline.sadd(keys.hosts, host)
      pipeline.hset(keys.agent(host), {
        mark: 1,
        seen: now,
        skew: 0,
        initialized: now,
        heartbeat: HEARTBEAT_MS,
        info,
      })
      for (const [name, all] of nodeTables) {
        const table = findTable(name)!
        const fields = all.flatMap((row) => [
          formatRowKey(table, row),
          `${now} ${now - ROW_AGE_MS} ${JSON.stringify(row)}`,
        ])
        pipeline.hset(keys.state(name, host), ...fields)
        rows += all.length
      }
      for (const [error] of (await pipeline.exec()) ?? []) if (error) throw error
    }
    return rows
  } finally {
    redis.disconnect()
  }
}
