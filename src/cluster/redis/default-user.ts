import type { Redis } from 'ioredis'
import { readUser } from './live-credentials.ts'

/** Only an operator's own ACL command can close an open store, and is noticed within this time. */
const RECHECK_INTERVAL_MS = 2000

interface DefaultUserState {
  readonly isDisabled: boolean
  /** True if clients may use the store without a login. */
  readonly isOpen: boolean
}

const seenOpenAt = new WeakMap<Redis, number>()

/**
 * Reads the rights of anonymous clients. Redis 7.0 goes through all its commands to describe a user, so
 * one that is open as it should be is not read each time.
 */
export async function readDefaultUser(admin: Redis, requiresLogins: boolean): Promise<DefaultUserState> {
  const now = performance.now()
  if (requiresLogins) seenOpenAt.delete(admin)
  if (now - (seenOpenAt.get(admin) ?? -Infinity) < RECHECK_INTERVAL_MS)
    return { isDisabled: false, isOpen: true }
  const { flags, keys } = await readUser(admin, 'default')
  const isDisabled = flags?.includes('off') === true
  const isOpen = !isDisabled && Boolean(keys)
  if (isOpen && !requiresLogins) seenOpenAt.set(admin, now)
  return { isDisabled, isOpen }
}
