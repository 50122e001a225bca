/** Silence that is never held against an agent, however often it says that it lives; milliseconds. */
const MIN_HEARTBEAT_TIMEOUT_MS = 90_000

/**
 * While all is well, an agent asks the other servers how they are this often, and writes down its status
 * then; milliseconds. A connection over TLS costs it 7 ms (measured), and the server its part.
 */
export const HEALTHY_PROBE_INTERVAL_MS = 60_000

/**
 * From how long a silence on an agent counts as not being there: three of its heartbeats, and 90 s at least.
 * The store lets another agent have the host name from then on, too (store/lua/agents.lua).
 * @param heartbeatMs between two heartbeats of the agent, in milliseconds
 */
export function computeHeartbeatTimeoutMs(heartbeatMs: number): number {
  return Math.max(MIN_HEARTBEAT_TIMEOUT_MS, 3 * heartbeatMs)
}
