import { pluralize } from '../../text/format/plural.ts'
import { type CatalogValue, defineCatalog, numberFact, template } from './catalog.ts'

/**
 * Why the servers take nothing of a host now, by the codes of lua/limits.lua. What is not taken stays with
 * its agent, which tries again.
 */
export const quotaReasons = defineCatalog({
  rows: template(
    { limit: numberFact },
    (f) => `it has ${pluralize(f.limit, 'row')}, and no host may have more`,
  ),
  tables: template(
    { limit: numberFact },
    (f) => `it has ${pluralize(f.limit, 'table')}, and no host may have more`,
  ),
  bytes: template(
    { limit: numberFact },
    (f) => `its rows take ${Math.round(f.limit / 2 ** 20)} MiB, and no host may have more`,
  ),
  changes: template(
    { limit: numberFact },
    (f) => `no host may send more than ${pluralize(f.limit, 'change')} a second for long`,
  ),
  pace: template(
    { limit: numberFact },
    (f) =>
      `the log is short of room, and no host may add more than ${pluralize(f.limit, 'byte')} a second to it for long`,
  ),
  readings: template(
    { limit: numberFact },
    (f) => `full readings of more than ${pluralize(f.limit, 'row')} are taken one after the other`,
  ),
  hosts: template(
    { limit: numberFact },
    (f) => `${pluralize(f.limit, 'host is', 'hosts are')} known, and no more are taken`,
  ),
  arrivals: template(
    { limit: numberFact },
    (f) => `no more than ${pluralize(f.limit, 'new host is', 'new hosts are')} taken a minute`,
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
