import { createHash } from 'node:crypto'
import { type ClusterSecrets, derivePollerPassword, deriveSecrets } from '../../base/config/secrets.ts'
import {
  ADMIN_USER,
  NOTIFIER_USER,
  READER_USER,
  REPLICA_USER,
  SENTINEL_USER,
} from '../../store/client/constants.ts'
import { buildStoreKeys } from '../../store/client/keys.ts'

/*
 * All ACL users of Redis and Sentinel, as ACL SETUSER arguments with hashed passwords.
 * docs/reference/accounts.md lists which credentials cross the network.
 */

const hashPassword = (password: string) => createHash('sha256').update(password).digest('hex')

const formatUser = (user: string, hashes: readonly string[], rights: string) =>
  `${user} reset on ${hashes.map((hash) => `#${hash}`).join(' ')} ${rights}`

/** The passwords of each `alternateKey`. Cached, because every check of every user needs them. */
const alternates = new WeakMap<ClusterSecrets, ClusterSecrets>()

/** Returns the hashes of the passwords that a user accepts: two during a key rotation, otherwise one. */
export function listPasswordHashes(
  secrets: ClusterSecrets,
  name: 'reader' | 'notifier' | 'replica' | 'sentinel' | 'poller',
): string[] {
  const { alternateKey } = secrets
  if (alternateKey && !alternates.has(secrets)) alternates.set(secrets, deriveSecrets(alternateKey))
  const accepted = alternateKey ? [secrets, alternates.get(secrets)!] : [secrets]
  return accepted.map((passwords) =>
    hashPassword(name === 'poller' ? derivePollerPassword(passwords) : passwords[name]),
  )
}

export function buildRedisAcl(secrets: ClusterSecrets, admin: string): string[] {
  const { prefix } = secrets
  return [
    // Redis replays a function's multi-write transactions from the AOF as the default user, and silently
    // skips what that user may not do (measured on 7.0.15): heartbeats and whole restores. So until the data
    // is loaded, this user has all permissions and is disabled.
    'default reset off ~* &* +@all',
    formatUser(ADMIN_USER, [hashPassword(admin)], '~* &* +@all'),
    // Local read-only access for netqd, netq-stats-pushd, backups and health checks.
    formatUser(
      READER_USER,
      listPasswordHashes(secrets, 'reader'),
      `%R~${prefix}* -@all +@read +@connection +info +role -keys`,
    ),
    // Read access, plus the writes of netq_observe, netq_notified, netq_alerts, netq_baseline,
    // netq_cable_balances, netq_configure and, until the migration, the last release's netq_settings.
    formatUser(
      NOTIFIER_USER,
      listPasswordHashes(secrets, 'notifier'),
      `%R~${prefix}* ${['observed', 'cursors', 'notifications', 'settings', 'alerting', 'alert-conditions', 'baseline', 'acceptances'].map((key) => `~${prefix}c:${key}`).join(' ')} ~${prefix}d:log ~${buildStoreKeys(prefix).cableBalances('*')} resetchannels -@all +@read -keys +@connection +role +info +wait +time +fcall +hset +hdel +xadd`,
    ),
    // Replication, which exposes all data.
    formatUser(
      REPLICA_USER,
      listPasswordHashes(secrets, 'replica'),
      'resetchannels -@all +psync +replconf +ping',
    ),
    // Sentinels: INFO and PING for monitoring, hello messages, and the transaction that promotes or demotes.
    // Valkey 9.0.0 starts that transaction with FAILOVER ABORT, and cannot fail over if it is denied.
    // Members also use SLAVEOF to detach a removed server (evictRemovedServers).
    formatUser(
      SENTINEL_USER,
      listPasswordHashes(secrets, 'sentinel'),
      'resetchannels &__sentinel__:hello -@all +multi +exec +slaveof +failover +config|rewrite +client|setname +client|kill +script|kill +ping +info +publish +subscribe',
    ),
  ]
}

/** The control keys that the ingest functions read. `enrol*` has the tokens, also before the migration. */
const INGEST_CONTROL_KEYS = ['cluster', 'enrol*', 'probes']

/** Enough to find the master, and to ask for a login with netq_hello. */
const CONNECTION_RIGHTS = 'resetchannels -@all +ping +wait +role +client|setname +fcall +time'
const ROW_COMMANDS = '+hget +hmget +hset +hdel +hkeys +hlen +scard +sadd +srem +smembers +sismember +del'
const APPEND_COMMANDS = '+incr +incrby +xadd'

/**
 * The rights to write for any host. The control keys are limited to looking up the fields that ingest needs.
 */
function listIngestRights(prefix: string): string[] {
  const controlKeys = INGEST_CONTROL_KEYS.map((key) => `%R~${prefix}c:${key}`).join(' ')
  const rights = `${CONNECTION_RIGHTS} ${ROW_COMMANDS} ${APPEND_COMMANDS} %RW~${prefix}d:*`
  return [...rights.split(' '), `(+hget +hmget ${controlKeys})`]
}

/** Permissions of unauthenticated clients once Redis has loaded its data: no right to any key. */
export const DEFAULT_USER_ACL: readonly string[] = `reset on nopass ${CONNECTION_RIGHTS}`.split(' ')

/** An agent's user can change the keys that end in its hostname, and append to the shared streams. */
export function buildAgentAcl(prefix: string, hostname: string, passwordHash: string): string[] {
  const { cluster, probes, owners, unaccepted, log, stats, applied } = buildStoreKeys(prefix)
  const keys = `~${prefix}d:*:${hostname} %R~${cluster} %R~${probes} %R~${owners} %R~${unaccepted}`
  const rights = `reset on #${passwordHash} ${CONNECTION_RIGHTS} ${ROW_COMMANDS} ${keys}`
  return [...rights.split(' '), `(${APPEND_COMMANDS} ~${log} ~${stats} ~${applied})`]
}

export function buildPollerAcl(prefix: string, passwordHashes: readonly string[]): string[] {
  return ['reset', 'on', ...passwordHashes.map((hash) => `#${hash}`), ...listIngestRights(prefix)]
}

export function buildSentinelAcl(secrets: ClusterSecrets, admin: string): string[] {
  return [
    // Unauthenticated clients may only ask for the master's address.
    'default reset on nopass resetchannels -@all +ping +sentinel|get-master-addr-by-name',
    formatUser(ADMIN_USER, [hashPassword(admin)], '~* &* +@all'),
    // Peer Sentinels: hello messages, and master-down queries, which also carry vote requests. Members use
    // REMOVE to make a removed server's Sentinel forget the cluster (evictRemovedServers).
    formatUser(
      SENTINEL_USER,
      listPasswordHashes(secrets, 'sentinel'),
      'resetchannels &__sentinel__:hello -@all +ping +publish +client|setname +sentinel|is-master-down-by-addr +sentinel|remove',
    ),
  ]
}
