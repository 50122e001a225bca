import { AUDIT_CATEGORIES, type AuditCategory } from '../../protocol/access/audit-events.ts'
import { parseEntryTime } from '../../protocol/core/entry-id.ts'
import { resolveLimits } from '../../protocol/values/limits.ts'
import type { StoreHandle } from '../../store/client/local-connection.ts'
import { readAuditPage, readLimitsWithAuditDays } from '../../store/read/audit-log.ts'
import { readSettledTime } from '../../store/read/store-clock.ts'

const DAY_MS = 86_400_000
const LEADING_PAGE_ENTRIES = 100
export const AUDIT_RETENTION_INTERVAL_MS = 60_000

/** Deletes up to an hour of the entries older than both `history-days` and `audit-days`. Master only. */
export async function expireAuditEntries(store: StoreHandle, localNow: number): Promise<void> {
  const { redis, keys } = store
  const now = await readSettledTime(store, localNow)
  const limits = resolveLimits(await readLimitsWithAuditDays(store))
  const days = Math.max(limits['past-days'], limits['audit-days'])
  const cutoff = now - days * DAY_MS
  if (cutoff <= 0) return
  for (const category of AUDIT_CATEGORIES) await expireLeadingEntries(store, category, cutoff, now)
  const expired = AUDIT_CATEGORIES.map((category) =>
    redis.xrange(keys.audit(category), '-', cutoff, 'COUNT', 1),
  )
  if ((await Promise.all(expired)).flat().length === 0) return
  await redis.call('FCALL', 'netq_audit_expire', 0, cutoff, ...AUDIT_CATEGORIES)
}

/** After a clock was ahead, the IDs lead it and tell no age. Such entries expire by their own times. */
async function expireLeadingEntries(
  store: StoreHandle,
  category: AuditCategory,
  cutoff: number,
  now: number,
): Promise<void> {
  const page = await readAuditPage(store, category, '0-0', LEADING_PAGE_ENTRIES)
  const current = page.findIndex(({ entry }) => entry.time >= cutoff && entry.time <= now)
  const old = current < 0 ? page : page.slice(0, current)
  const last = old.findLastIndex(
    ({ streamId, entry }) => entry.time < cutoff && parseEntryTime(streamId) > now + DAY_MS,
  )
  if (last < 0 || parseEntryTime(page[0]!.streamId) < cutoff) return
  const { redis, keys } = store
  await redis.xdel(keys.audit(category), ...old.slice(0, last + 1).map(({ streamId }) => streamId))
  await redis.call('FCALL', 'netq_audit_state', 0, 'expired', cutoff)
}
