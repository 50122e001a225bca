import type { Redis } from 'ioredis'
import type { DecommissionPeerResponse } from '../../protocol/cluster/peer.ts'
import { waitForReplicaAck } from '../client/replication.ts'

/** Keys per SCAN call. Redis serves other clients between calls. */
const SCAN_COUNT = 1000

/** Removes hosts on the master and, with HA on, waits for a replica. Rejects if none acknowledges it. */
export async function removeHosts(
  redis: Redis,
  prefix: string,
  clusterSize: number,
  hosts: readonly string[],
  { force = false } = {},
): Promise<DecommissionPeerResponse> {
  const functionName = force ? 'netq_purge' : 'netq_decommission'
  const tables = await scanHostTables(redis, prefix, hosts)
  const gone: string[] = []
  const heard: string[] = []
  for (const host of hosts) {
    const reply = await redis.call('FCALL', functionName, 0, host, ...(tables.get(host) ?? []))
    if (reply === 'OK') gone.push(host)
    else if (reply === 'HEARD') heard.push(host)
  }
  if (gone.length > 0 && !(await waitForReplicaAck(redis, clusterSize)))
    throw new Error('no replica acknowledged the change within 1 s, so it may not have been saved')
  return { gone, heard }
}

/** Finds each host's tables by scanning keys, because a host can push tables with arbitrary names. */
async function scanHostTables(
  redis: Redis,
  prefix: string,
  hosts: readonly string[],
): Promise<ReadonlyMap<string, ReadonlySet<string>>> {
  const tables = new Map(hosts.map((host) => [host, new Set<string>()]))
  let cursor = '0'
  do {
    const [next, keys] = await redis.scan(cursor, 'MATCH', `${prefix}d:s*:*:*`, 'COUNT', SCAN_COUNT)
    for (const key of keys) {
      const [, , table = '', host = ''] = key.slice(prefix.length).split(':')
      tables.get(host)?.add(table)
    }
    cursor = next
  } while (cursor !== '0')
  return tables
}
