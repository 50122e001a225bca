import type { Redis } from 'ioredis'
import { readUser } from './live-credentials.ts'

/** Only an operator's own ACL command can disable the user again, and is noticed within this time. */
const RECHECK_INTERVAL_MS = 2000

const seenEnabledAt = new WeakMap<Redis, number>()

/**
 * True while Redis refuses anonymous clients, as it does after a start. Redis 7.0 goes through all its
 * commands to describe a user, so one that is enabled is not read each time.
 */
export async function isDefaultUserDisabled(admin: Redis): Promise<boolean> {
  const now = performance.now()
  if (now - (seenEnabledAt.get(admin) ?? -Infinity) < RECHECK_INTERVAL_MS) return false
  const { flags } = await readUser(admin, 'default')
  const isDisabled = flags?.includes('off') === true
  if (!isDisabled) seenEnabledAt.set(admin, now)
  return isDisabled
}
