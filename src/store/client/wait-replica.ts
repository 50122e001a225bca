import type { Redis } from 'ioredis'

/** How long a WAIT for a replica may take, in milliseconds; past it the master may be cut off. */
const WAIT_MS = 1000

/**
 * Whether what was written last on this connection to the master is on a replica, where there are any.
 * @param servers of the cluster; 1: there is no replica
 */
export async function waitForReplicaAck(redis: Redis, servers: number): Promise<boolean> {
  return servers === 1 || Number(await redis.call('WAIT', 1, WAIT_MS)) >= 1
}
