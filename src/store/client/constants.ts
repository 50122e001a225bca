/** The ports of the page, the name under which the Sentinels watch the master, and the Redis users. */
export const REDIS_PORT = 6379
export const SENTINEL_PORT = 26379
/** The same over TLS: a step beside them, so that an agent which is told another port finds it, too. */
export const toTlsPort = (port: number) => port + 1
export const SENTINEL_MASTER_NAME = 'netq'
/** The network's own user is Redis' `default`, without a password. */
/** Whoever administers the Redis and the Sentinel of this server: cts-auth, over their unix sockets. */
export const ADMIN_USER = 'netq-local'
/** The administrator of build f0105f5, with one password for the whole cluster, over the network. */
export const LEGACY_ADMIN_USER = 'netq-admin'
export const READER_USER = 'netq-reader'
export const REPLICA_USER = 'netq-replica'
export const SENTINEL_USER = 'netq-sentinel'
export const NOTIFIER_USER = 'netq-notifier'
