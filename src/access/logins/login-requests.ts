import type { Redis } from 'ioredis'
import type { RedisReport } from '../../protocol/cluster/server-report.ts'

/** An anonymous client can neither write nor publish, so nothing announces its request. */
const POLL_INTERVAL_MS = 250
/** Agents tend to arrive together. */
const BUSY_POLL_INTERVAL_MS = 50

/**
 * Decides the requests for a login that wait in the master's Redis (store/lua/login-requests.lua). Returns
 * the delay until the next call, in milliseconds.
 */
export async function grantLogins(
  redis: RedisReport | undefined,
  openAdmin: () => Promise<Redis>,
): Promise<number> {
  if (redis?.role !== 'master' || redis.isUnmigrated) return Infinity
  try {
    const decided = await (await openAdmin()).call('FCALL', 'netq_grant_logins', 0)
    return decided === 0 ? POLL_INTERVAL_MS : BUSY_POLL_INTERVAL_MS
  } catch {
    // The control loop reports a master that cannot write.
    return POLL_INTERVAL_MS
  }
}
