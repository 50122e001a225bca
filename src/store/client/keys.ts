import { createHash } from 'node:crypto'
import { FORMAT_VERSIONS, requireSupportedVersion } from '../../platform/storage-format.ts'

/** What the store says of a server's role: "<role> <since>". */
export interface StoredRole {
  readonly role: string
  /** Since when, ms since the epoch. */
  readonly since: number
}

export function parseStoredRole(text: string): StoredRole {
  const [role = '', since] = text.split(' ')
  return { role, since: Number(since) }
}

/** How the keys are laid out; lua/cluster.lua writes it into the store. */
export const STORE_FORMAT_VERSION = String(FORMAT_VERSIONS.store)

/** Throws NewerFormatError for the field `format` of a store that a later release has written. */
export function requireSupportedStore(format: string | null | undefined): void {
  requireSupportedVersion('store', 'the store', Number(format ?? 1))
}

/**
 * The names of the keys that readers use; lua/prelude.lua, the beginning of the only writer, has the whole
 * list and what is in them.
 * @param prefix the cluster's secret key prefix (see config/secrets.ts)
 */
export function buildStoreKeys(prefix: string) {
  return {
    hosts: `${prefix}d:hosts`,
    agent: (host: string) => `${prefix}d:agent:${host}`,
    state: (table: string, host: string) => `${prefix}d:s:${table}:${host}`,
    owners: `${prefix}d:owners`,
    asking: `${prefix}d:asking`,
    log: `${prefix}d:log`,
    stats: `${prefix}d:stats`,
    applied: `${prefix}d:applied`,
    cluster: `${prefix}c:cluster`,
    roles: `${prefix}c:roles`,
    events: `${prefix}c:events`,
    observed: `${prefix}c:observed`,
    cursors: `${prefix}c:cursors`,
    notifications: `${prefix}c:notifications`,
    settings: `${prefix}c:settings`,
    tokens: `${prefix}c:tokens`,
    moments: `${prefix}c:moments`,
    suppressions: `${prefix}c:suppressions`,
    validations: `${prefix}c:validations`,
    checks: `${prefix}c:checks`,
    limits: `${prefix}c:limits`,
    totals: `${prefix}d:totals`,
    enrolment: `${prefix}c:enrolment`,
    enrolmentTokens: `${prefix}c:enrolment-tokens`,
    /** Keys of a backup that is being restored are behind this, by their names in the store. */
    staged: `${prefix}r:`,
  }
}

/** Identifies a store without revealing its secret key prefix. It changes when a server joins a cluster. */
export const computeStoreDigest = ({ log }: { readonly log: string }): string =>
  createHash('sha256').update(log).digest('hex').slice(0, 16)
