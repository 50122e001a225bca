import { pluralize } from '../../text/format/prose.ts'
import { numberFact } from '../schemas.ts'
import { type CatalogValue, defineCatalog, template } from './catalog.ts'

/**
 * The reasons that the store rejects a host's updates, keyed by the codes in lua/limits.lua. The agent keeps
 * rejected updates in its spool and retries.
 */
export const quotaReasons = defineCatalog({
  rows: template(
    { limit: numberFact },
    (f) => `it has reached the per-host limit of ${pluralize(f.limit, 'row')}`,
  ),
  tables: template(
    { limit: numberFact },
    (f) => `it has reached the per-host limit of ${pluralize(f.limit, 'table')}`,
  ),
  bytes: template(
    { limit: numberFact },
    (f) => `its rows have reached the per-host memory limit of ${Math.round(f.limit / 2 ** 20)} MiB`,
  ),
  changes: template(
    { limit: numberFact },
    (f) => `it exceeds the sustained per-host rate of ${pluralize(f.limit, 'change')} per second`,
  ),
  pace: template(
    { limit: numberFact },
    (f) =>
      `the change log is low on space, so each host is limited to a sustained ${pluralize(f.limit, 'byte')} per second`,
  ),
  readings: template(
    { limit: numberFact },
    (f) => `full syncs of more than ${pluralize(f.limit, 'row')} are accepted one at a time`,
  ),
  hosts: template(
    { limit: numberFact },
    (f) => `the limit of ${pluralize(f.limit, 'host')} has been reached`,
  ),
  arrivals: template(
    { limit: numberFact },
    (f) => `the limit of ${pluralize(f.limit, 'new host')} per minute has been reached`,
  ),
})

/** A limit counts as reached for this long after the last rejection. */
export const LIMIT_ACTIVE_MS = 60_000

/** A limit that a host has reached, with the first and latest rejection in epoch milliseconds. */
export interface QuotaViolation {
  readonly limitation: QuotaReason
  readonly since: number
  readonly last: number
}

/** Hellos from new hosts that were told to retry later: the total, and the latest in epoch milliseconds. */
export interface DeferredHellos {
  readonly refused: number
  readonly last: number
}

export type QuotaReason = CatalogValue<typeof quotaReasons>

/** Returns undefined for a code that this version does not know. */
export function parseQuotaReason(code: string, limit: number): QuotaReason | undefined {
  return quotaReasons.schema.safeParse({ code, facts: { limit } }).data
}

/** The limits that are reported per host. `readings` is excluded because it clears within seconds. */
export const PER_HOST_QUOTA_CODES = quotaReasons.codes.filter(
  (code) => code !== 'hosts' && code !== 'arrivals' && code !== 'readings',
)
