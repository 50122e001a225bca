import type { Redis } from 'ioredis'

/** After this long without an acknowledgment, the master may be partitioned. */
const REPLICA_ACK_TIMEOUT_MS = 1000

/**
 * Waits until the last write on this master connection has reached a replica.
 * @param clusterSize the number of servers; with 1 there is no replica to wait for
 * @returns false on timeout
 */
export async function waitForReplicaAck(redis: Redis, clusterSize: number): Promise<boolean> {
  return clusterSize === 1 || Number(await redis.call('WAIT', 1, REPLICA_ACK_TIMEOUT_MS)) >= 1
}

/** A replica that lags more does not count toward a write. Also used for Redis' min-replicas-max-lag. */
export const MAX_REPLICA_LAG_S = 3

/**
 * Keeps the replicas that the master itself counts before a write. A replica acknowledges every second, but a
 * hung one stays in the master's list for 20 s (repl-timeout).
 * @param replicas `lag` is the number of seconds since the replica's last acknowledgment
 */
export function filterResponsiveReplicas<R extends { readonly lag: number }>(replicas: readonly R[]): R[] {
  return replicas.filter(({ lag }) => lag <= MAX_REPLICA_LAG_S)
}
