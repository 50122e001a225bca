import { createHash } from 'node:crypto'
import type { ClusterSecrets } from '../../config/secrets.ts'
import {
  ADMIN_USER,
  LEGACY_ADMIN_USER,
  NOTIFIER_USER,
  READER_USER,
  REPLICA_USER,
  SENTINEL_USER,
} from '../../store/client/constants.ts'

/*
 * Who may do what, in Redis and in the Sentinel, and why: all users there are, as arguments of ACL SETUSER,
 * with their passwords as digests. docs/security.md says which of them cross the network.
 */

const formatUser = (user: string, password: string, rights: string) =>
  `${user} reset on #${createHash('sha256').update(password).digest('hex')} ${rights}`

/** Of Redis. */
export function buildRedisAcl(secrets: ClusterSecrets, admin: string): string[] {
  const { prefix } = secrets
  return [
    // What several writes of a function left in the append only file is loaded with the rights of this user,
    // and what it may not is left out without a word (7.0.15, measured): the marks, and all of a restore. So
    // nobody is this user and it may everything, until the data are loaded.
    'default reset off ~* &* +@all',
    formatUser(ADMIN_USER, admin, '~* &* +@all'),
    // netqd, pushd, backup, health: each on its own server, reading.
    formatUser(READER_USER, secrets.reader, `%R~${prefix}* -@all +@read +@connection +info +role -keys`),
    // Reading, and what netq_observe, netq_notified and netq_settings write.
    formatUser(
      NOTIFIER_USER,
      secrets.notifier,
      `%R~${prefix}* ${['observed', 'cursors', 'notifications', 'settings'].map((key) => `~${prefix}c:${key}`).join(' ')} ~${prefix}d:log resetchannels -@all +@read -keys +@connection +role +info +wait +time +fcall +hset +hdel +xadd`,
    ),
    // A replica at its master: the stream of all data.
    formatUser(REPLICA_USER, secrets.replica, 'resetchannels -@all +psync +replconf +ping'),
    // The Sentinels: INFO and PING to see how it is, their hellos, and the one transaction that makes a
    // master or a replica. By SLAVEOF the members also send a former one away (membership.ts).
    formatUser(
      SENTINEL_USER,
      secrets.sentinel,
      'resetchannels &__sentinel__:hello -@all +multi +exec +slaveof +config|rewrite +client|setname +client|kill +script|kill +ping +info +publish +subscribe',
    ),
  ]
}

/**
 * Everyone on the network, once Redis has loaded: through the functions only. They run with the caller's
 * rights (store/lua/prelude.lua says more).
 */
export function buildDefaultUserAcl({ prefix }: ClusterSecrets): string[] {
  const rights = `reset on nopass resetchannels -@all +ping +wait +role +fcall +time +hget +hmget +hset +hdel +hkeys +incr +sadd +srem +smembers +sismember +del +xadd %RW~${prefix}d:* %R~${prefix}c:*`
  return rights.split(' ')
}

/**
 * Lets a master of build f0105f5 hand over to this server, which it does by logging in: for as long as there
 * is such a member.
 */
export function buildLegacyAdminAcl(secrets: ClusterSecrets): string[] {
  return formatUser(LEGACY_ADMIN_USER, secrets.legacyAdmin, 'resetchannels -@all +info +replicaof').split(' ')
}

/** Of the Sentinel. */
export function buildSentinelAcl(secrets: ClusterSecrets, admin: string): string[] {
  return [
    // Anyone on the network may ask who the master is, and nothing else.
    'default reset on nopass resetchannels -@all +ping +sentinel|get-master-addr-by-name',
    formatUser(ADMIN_USER, admin, '~* &* +@all'),
    // The other Sentinels: their hellos, and whether this one holds the master for lost, which is also how
    // votes are asked for. By REMOVE the members have the Sentinel of a former one forget the cluster
    // (membership.ts).
    formatUser(
      SENTINEL_USER,
      secrets.sentinel,
      'resetchannels &__sentinel__:hello -@all +ping +publish +client|setname +sentinel|is-master-down-by-addr +sentinel|remove',
    ),
  ]
}
