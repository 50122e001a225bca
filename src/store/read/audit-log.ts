import { AUDIT_CATEGORIES, type AuditCategory, type AuditEntry } from '../../protocol/access/audit-events.ts'
import type { AuditSyslog } from '../../protocol/access/audit-syslog.ts'
import { type LimitOverrides, resolveLimits } from '../../protocol/values/limits.ts'
import type { StoreHandle } from '../client/local-connection.ts'
import { readControlHash } from '../migrations/read.ts'

const PAGE_ENTRIES = 1000
/** Stream IDs have the master's time, and entries that of their own server, whose clock may be ahead. */
const CLOCK_MARGIN_MS = 86_400_000

/** The fields of the hash `c:audit-state`. Times are in epoch milliseconds. */
export interface AuditState {
  readonly syslog: AuditSyslog | undefined
  /** The reason why forwarding fails, if it does. */
  readonly problem: string | undefined
  /** The first failed attempt since the last delivery or change of `syslog`. Only a delivery clears it. */
  readonly failingSince: number | undefined
  /** The stream ID of the last entry that was forwarded. */
  readonly cursors: Readonly<Record<AuditCategory, string>>
  /** Entries from before this time were deleted because of their age. 0 if none were. */
  readonly expiredUntil: number
  /** Entries from before this time were deleted because the category was full. 0 if none were. */
  readonly displacedUntil: Readonly<Record<AuditCategory, number>>
}

export async function readAuditState({ redis, keys }: StoreHandle): Promise<AuditState> {
  const fields = await redis.hgetall(keys.auditState)
  const byCategory = <T>(read: (category: AuditCategory) => T) =>
    Object.fromEntries(AUDIT_CATEGORIES.map((name) => [name, read(name)])) as Record<AuditCategory, T>
  return {
    syslog: fields.syslog === undefined ? undefined : (JSON.parse(fields.syslog) as AuditSyslog),
    problem: fields.problem,
    failingSince: fields['failing-since'] === undefined ? undefined : Number(fields['failing-since']),
    cursors: byCategory((category) => fields[`cursor:${category}`] ?? '0-0'),
    expiredUntil: Number(fields.expired ?? 0),
    displacedUntil: byCategory((category) => Number(fields[`full:${category}`] ?? 0)),
  }
}

/** Reads the limits that are set, with `audit-days`. Until that one is stored, it equals `past-days`. */
export async function readLimitsWithAuditDays(store: StoreHandle): Promise<LimitOverrides> {
  const overrides = await readControlHash(store, 'limits')
  return { 'audit-days': String(resolveLimits(overrides)['past-days']), ...overrides }
}

export interface StoredAuditEntry {
  readonly streamId: string
  readonly entry: AuditEntry
}

/** Reads the entries that follow the stream ID `after`, in the order in which they were stored. */
export async function readAuditPage(
  { redis, keys }: StoreHandle,
  category: AuditCategory,
  after: string,
  count = PAGE_ENTRIES,
): Promise<StoredAuditEntry[]> {
  const page = await redis.xrange(keys.audit(category), `(${after}`, '+', 'COUNT', count)
  return page.map(([streamId, [, text]]) => ({ streamId, entry: JSON.parse(text!) as AuditEntry }))
}

export interface AuditLogExcerpt extends Pick<AuditState, 'expiredUntil' | 'displacedUntil'> {
  /** Newest first, one per ID. A command is `started` only if it has no result. */
  readonly entries: readonly AuditEntry[]
}

/** Reads the entries since `from`, in epoch milliseconds, that `isWanted` selects. */
export async function readAuditLog(
  store: StoreHandle,
  from: number,
  isWanted: (entry: AuditEntry) => boolean,
): Promise<AuditLogExcerpt> {
  const byId = new Map<string, AuditEntry>()
  for (const category of AUDIT_CATEGORIES) {
    let after: string | undefined = `${Math.max(0, Math.floor(from - CLOCK_MARGIN_MS))}-0`
    while (after !== undefined) {
      const page: StoredAuditEntry[] = await readAuditPage(store, category, after)
      for (const { entry } of page) {
        if (entry.time < from || !isWanted(entry)) continue
        if (entry.result !== 'started' || !byId.has(entry.id)) byId.set(entry.id, entry)
      }
      after = page.at(-1)?.streamId
    }
  }
  const { expiredUntil, displacedUntil } = await readAuditState(store)
  const entries = [...byId.values()].reverse().sort((a, b) => b.time - a.time)
  return { entries, expiredUntil, displacedUntil }
}
