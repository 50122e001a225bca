import { createHash } from 'node:crypto'
import { FORMAT_VERSIONS, requireSupportedVersion } from '../../base/platform/storage-format.ts'

/** A server's role as stored in Redis: `<role> <since>`. */
export interface StoredServerRole {
  readonly role: string
  /** When the server took the role, in ms since the epoch. */
  readonly since: number
}

export function parseStoredRole(text: string): StoredServerRole {
  const [role = '', since] = text.split(' ')
  return { role, since: Number(since) }
}

/** The version of the key layout. lua/cluster.lua records it in the store. */
export const STORE_FORMAT_VERSION = String(FORMAT_VERSIONS.store)

/** Throws NewerFormatError for the field `format` of a store that a later release has written. */
export function requireSupportedStoreFormat(format: string | null | undefined): void {
  requireSupportedVersion('store', 'the store', Number(format ?? 1))
}

/** True for the field `format` of a store that awaits its migration. A new store has no such field. */
export const isUnmigrated = (format: string | null | undefined): boolean =>
  Boolean(format) && Number(format) < FORMAT_VERSIONS.store

/**
 * Builds the names of the Redis keys that readers use. lua/prelude.lua documents all keys and their contents.
 * @param prefix the cluster's secret key prefix (see base/config/secrets.ts)
 */
export function buildStoreKeys(prefix: string) {
  return {
    hosts: `${prefix}d:hosts`,
    agent: (host: string) => `${prefix}d:agent:${host}`,
    state: (table: string, host: string) => `${prefix}d:s:${table}:${host}`,
    /** The only table that the servers write for a host. */
    cableBalances: (host: string) => `${prefix}d:s:cable-balance:${host}`,
    renames: `${prefix}d:renames`,
    owners: `${prefix}d:owners`,
    unaccepted: `${prefix}d:unaccepted`,
    logins: `${prefix}d:logins`,
    asking: `${prefix}d:asking`,
    log: `${prefix}d:log`,
    stats: `${prefix}d:stats`,
    samples: (host: string) => `${prefix}d:samples:${host}`,
    pollers: `${prefix}d:pollers`,
    assignments: `${prefix}d:assignments`,
    /** Hash: by device, which servers it has answered since its poller found it silent. */
    reach: `${prefix}d:reach`,
    applied: `${prefix}d:applied`,
    cluster: `${prefix}c:cluster`,
    roles: `${prefix}c:roles`,
    events: `${prefix}c:events`,
    observed: `${prefix}c:observed`,
    baseline: `${prefix}c:baseline`,
    alerting: `${prefix}c:alerting`,
    cursors: `${prefix}c:cursors`,
    notifications: `${prefix}c:notifications`,
    audit: (category: string) => `${prefix}c:audit:${category}`,
    auditState: `${prefix}c:audit-state`,
    settings: `${prefix}c:settings`,
    /** A control hash by name. migrations/read.ts reads those that a migration changes. */
    control: (name: string) => `${prefix}c:${name}`,
    /** Written and deleted whenever a scalar setting changes, for those who watch it. */
    scalarsChanged: `${prefix}c:scalars-changed`,
    checks: `${prefix}c:checks`,
    blueprint: `${prefix}c:blueprint`,
    intent: `${prefix}c:intent`,
    labels: `${prefix}c:labels`,
    probes: `${prefix}c:probes`,
    devices: `${prefix}c:devices`,
    credentials: `${prefix}c:credentials`,
    profiles: `${prefix}c:profiles`,
    pollerKey: `${prefix}c:poller-key`,
    limits: `${prefix}c:limits`,
    totals: `${prefix}d:totals`,
    serverAgents: `${prefix}c:server-agents`,
    serverHosts: `${prefix}c:server-hosts`,
    departed: `${prefix}c:departed`,
    /** During a restore, the backup's keys are staged under this prefix. */
    staged: `${prefix}r:`,
  }
}

/** Identifies a store without revealing its secret key prefix. It changes when a server joins a cluster. */
export const computeStoreIdDigest = ({ log }: { readonly log: string }): string =>
  createHash('sha256').update(log).digest('hex').slice(0, 16)

/** Returns the field of the `observed` hash that holds a row about the whole cluster. */
export const formatClusterField = (key: string): string => `cluster\tcluster\t${key}`
