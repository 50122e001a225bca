import { AUDIT_CATEGORIES } from '../../model/events/audit.ts'
import { resolveLimits } from '../../model/settings/limits.ts'
import type { StoreHandle } from '../../store/client/local-connection.ts'

const DAY_MS = 86_400_000
export const AUDIT_RETENTION_INTERVAL_MS = 60_000

/** Deletes up to an hour of the entries that are older than the history's retention. Master only. */
export async function expireAuditEntries({ redis, keys }: StoreHandle, now: number): Promise<void> {
  const days = resolveLimits(await redis.hgetall(keys.limits))['past-days']
  const cutoff = now - days * DAY_MS
  if (cutoff <= 0) return
  const expired = AUDIT_CATEGORIES.map((category) =>
    redis.xrange(keys.audit(category), '-', cutoff, 'COUNT', 1),
  )
  if ((await Promise.all(expired)).flat().length === 0) return
  await redis.call('FCALL', 'netq_audit_expire', 0, cutoff, ...AUDIT_CATEGORIES)
}
