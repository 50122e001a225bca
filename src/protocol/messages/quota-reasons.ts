import { pluralize } from '../../base/text/format/plurals-and-periods.ts'
import { numberFactSchema } from '../values/schemas.ts'
import { type CatalogValue, defineCatalog, defineMessage } from './catalog.ts'

const quota = (format: (limit: number) => string) =>
  defineMessage({ limit: numberFactSchema }, (f) => format(f.limit))

/**
 * The reasons that the store rejects a host's updates, keyed by the codes in lua/limits.lua. The agent keeps
 * rejected updates in its spool and retries.
 */
export const quotaReasons = defineCatalog({
  rows: quota((limit) => `it has reached the per-host limit of ${pluralize(limit, 'row')}`),
  tables: quota((limit) => `it has reached the per-host limit of ${pluralize(limit, 'table')}`),
  bytes: quota(
    (limit) => `its rows have reached the per-host memory limit of ${Math.round(limit / 2 ** 20)} MiB`,
  ),
  shared: quota(
    (limit) =>
      `it is unaccepted, and such hosts have used up the ${Math.round(limit / 2 ** 20)} MiB that they share (netq accept agent <hostname>)`,
  ),
  changes: quota(
    (limit) => `it exceeds the sustained per-host rate of ${pluralize(limit, 'change')} per second`,
  ),
  pace: quota(
    (limit) =>
      `the change log is low on space, so each host is limited to a sustained ${pluralize(limit, 'byte')} per second`,
  ),
  readings: quota((limit) => `full syncs of more than ${pluralize(limit, 'row')} are accepted one at a time`),
  hosts: quota((limit) => `the limit of ${pluralize(limit, 'host')} has been reached`),
  arrivals: quota((limit) => `the limit of ${pluralize(limit, 'new host')} per minute has been reached`),
})

/** A limit counts as reached for this long after the last rejection. */
export const QUOTA_VIOLATION_TTL_MS = 60_000

/** A limit that a host has reached, with the first and latest rejection in epoch milliseconds. */
export interface QuotaViolation {
  readonly limitation: QuotaReason
  readonly since: number
  readonly last: number
}

/** Hellos from new hosts that were told to retry later: the total, and the latest in epoch milliseconds. */
export interface DeferredNewHostStats {
  readonly refused: number
  readonly last: number
}

type QuotaReason = CatalogValue<typeof quotaReasons>

/** Returns undefined for a code that this version does not know. */
export function parseQuotaReason(code: string, limit: number): QuotaReason | undefined {
  return quotaReasons.schema.safeParse({ code, facts: { limit } }).data
}

/** The limits that are reported per host. `readings` is excluded because it clears within seconds. */
export const PER_HOST_QUOTA_CODES = quotaReasons.codes.filter(
  (code) => code !== 'hosts' && code !== 'arrivals' && code !== 'readings',
)
