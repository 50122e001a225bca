import type { Redis } from 'ioredis'

/** How long a WAIT for a replica may take, in milliseconds; past it the master may be cut off. */
const REPLICA_ACK_TIMEOUT_MS = 1000

/**
 * Whether what was written last on this connection to the master is on a replica, where there are any.
 * @param clusterSize of the cluster; 1: there is no replica
 */
export async function waitForReplicaAck(redis: Redis, clusterSize: number): Promise<boolean> {
  return clusterSize === 1 || Number(await redis.call('WAIT', 1, REPLICA_ACK_TIMEOUT_MS)) >= 1
}

/*
 * After how much silence the cluster's parts no longer count as heard. One place: the screens, the health
 * endpoints and Redis itself must not judge the same silence in two ways.
 */

/**
 * The master marks its copy every second; a mark older than this says that it does not, or does not arrive;
 * ms.
 */
export const MASTER_HEARTBEAT_STALE_MS = 5000

/**
 * A replica that the master has not heard for longer does not count for a write (min-replicas-max-lag), in
 * seconds.
 */
export const MAX_REPLICA_LAG_S = 3

/**
 * Of the replicas that a master names, those that it hears, as it counts them before a write itself. A
 * replica confirms what it has every second; one whose process hangs stays in the master's list for 20 s
 * (repl-timeout).
 * @param replicas `lag`: seconds since the master heard the replica
 */
export function filterResponsiveReplicas<R extends { readonly lag: number }>(replicas: readonly R[]): R[] {
  return replicas.filter(({ lag }) => lag <= MAX_REPLICA_LAG_S)
}
