/** Standard ports, as documented in the NetQ 1.2 HA guide. */
export const REDIS_PORT = 6379
export const SENTINEL_PORT = 26379
/** The TLS port is derived from the clear-text port, so that agents with a custom port can find it too. */
export const toTlsPort = (port: number) => port + 1
export const SENTINEL_MASTER_NAME = 'netq'
/**
 * The Redis user for cts-auth, which administers the local Redis and Sentinel over their unix sockets.
 * Clients on the network use Redis' `default` user, which has no password.
 */
export const ADMIN_USER = 'netq-local'
export const READER_USER = 'netq-reader'
export const REPLICA_USER = 'netq-replica'
export const SENTINEL_USER = 'netq-sentinel'
export const NOTIFIER_USER = 'netq-notifier'
/** Exists only while store access is `enrolled`, like the agents' users. */
export const POLLER_USER = 'netq-poller'
