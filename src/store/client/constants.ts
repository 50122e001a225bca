/** Standard ports, as documented in the NetQ 1.2 HA guide. */
export const REDIS_PORT = 6379
export const SENTINEL_PORT = 26379
export const SENTINEL_MASTER_NAME = 'netq'
/**
 * The Redis user for cts-auth, which administers the local Redis and Sentinel over their unix sockets.
 * Redis' `default` user has no password, and no right to any key.
 */
export const ADMIN_USER = 'netq-local'
export const READER_USER = 'netq-reader'
export const REPLICA_USER = 'netq-replica'
export const SENTINEL_USER = 'netq-sentinel'
export const NOTIFIER_USER = 'netq-notifier'
export const POLLER_USER = 'netq-poller'
