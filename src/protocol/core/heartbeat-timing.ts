const MIN_HEARTBEAT_TIMEOUT_MS = 90_000

/**
 * Returns the silence after which an agent counts as down: three heartbeats, but at least 90 s. After the
 * same time the store may give its hostname to another agent (store/lua/agent-sessions.lua).
 * @param heartbeatMs the agent's heartbeat interval
 */
export function computeHeartbeatTimeoutMs(heartbeatMs: number): number {
  return Math.max(MIN_HEARTBEAT_TIMEOUT_MS, 3 * heartbeatMs)
}

/**
 * The master writes a heartbeat every second. An older one means that it cannot write or that replication has
 * stalled. The CLI and the health endpoints share this threshold, so that they never disagree.
 */
export const MASTER_HEARTBEAT_STALE_MS = 5000

/** Checks whether the local replica is too old to count as current. Times are in ms since the epoch. */
export function isReplicaStale(replica: { readonly markerTime: number }, now: number): boolean {
  return now - replica.markerTime > MASTER_HEARTBEAT_STALE_MS
}
