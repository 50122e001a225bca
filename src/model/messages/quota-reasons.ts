import { pluralize } from '../../text/format/plural.ts'
import { type CatalogValue, defineCatalog, numberFact, template } from './catalog.ts'

/**
 * Why the servers take nothing of a host now, by the codes of lua/limits.lua. What is not taken stays with
 * its agent, which tries again.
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

/** A limit is reached for this long after something was refused for it last, in milliseconds. */
export const LIMIT_ACTIVE_MS = 60_000

/** A limit that a host has reached: since when, and when something was refused for it last, ms. */
export interface QuotaViolation {
  readonly limitation: QuotaReason
  readonly since: number
  readonly last: number
}

/** Hellos of hosts that are not known and were told to come later: how many ever, and when last, ms. */
export interface DeferredHellos {
  readonly refused: number
  readonly last: number
}

export type QuotaReason = CatalogValue<typeof quotaReasons>

/** Undefined: that is no code of this version. */
export function parseQuotaReason(code: string, limit: number): QuotaReason | undefined {
  return quotaReasons.schema.safeParse({ code, facts: { limit } }).data
}

/** The codes of those that one host can reach, and is shown for: `readings` is over in a second or two. */
export const PER_HOST_QUOTA_CODES = quotaReasons.codes.filter(
  (code) => code !== 'hosts' && code !== 'arrivals' && code !== 'readings',
)
