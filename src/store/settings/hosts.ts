import type { Redis } from 'ioredis'
import type { DecommissionPeerResponse } from '../../model/protocol/peer.ts'
import { waitForReplicaAck } from '../client/replication.ts'

/** Keys that are looked at in one call: Redis answers others in between. */
const KEYS_AT_ONCE = 1000

/**
 * Removes hosts from the store of a master, and returns once a replica has that, where there are any. Rejects
 * if that cannot be proven.
 */
export async function removeHosts(
  redis: Redis,
  prefix: string,
  servers: number,
  hosts: readonly string[],
  { thoughHeard = false } = {},
): Promise<DecommissionPeerResponse> {
  const removal = thoughHeard ? 'netq_purge' : 'netq_decommission'
  const tables = await tablesOf(redis, prefix, hosts)
  const gone: string[] = []
  const heard: string[] = []
  for (const host of hosts) {
    const answer = await redis.call('FCALL', removal, 0, host, ...(tables.get(host) ?? []))
    if (answer === 'OK') gone.push(host)
    else if (answer === 'HEARD') heard.push(host)
  }
  if (gone.length > 0 && !(await waitForReplicaAck(redis, servers)))
    throw new Error('no replica acknowledged the change within 1 s, so it may not have been saved')
  return { gone, heard }
}

/**
 * The tables of each of these hosts, whatever their names: anybody on the network could push one of any name.
 */
async function tablesOf(
  redis: Redis,
  prefix: string,
  hosts: readonly string[],
): Promise<ReadonlyMap<string, ReadonlySet<string>>> {
  const tables = new Map(hosts.map((host) => [host, new Set<string>()]))
  let cursor = '0'
  do {
    const [next, keys] = await redis.scan(cursor, 'MATCH', `${prefix}d:s*:*:*`, 'COUNT', KEYS_AT_ONCE)
    for (const key of keys) {
      const [, , table = '', host = ''] = key.slice(prefix.length).split(':')
      tables.get(host)?.add(table)
    }
    cursor = next
  } while (cursor !== '0')
  return tables
}
