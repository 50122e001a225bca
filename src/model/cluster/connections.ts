/** The programs of a server that anybody on the network may connect to, as they are called. */
export const REDIS_PROCESS_NAMES = { redis: 'Redis', sentinel: 'Sentinel' } as const
export type RedisProcess = keyof typeof REDIS_PROCESS_NAMES

/** What is known of the connections of one of them. Counts are since it was started. */
export interface ConnectionStats {
  readonly connections: number
  readonly connectionsMax: number
  /** What they take, and may take, of the memory, in bytes; of Redis only. */
  readonly bytes?: number
  readonly bytesMax?: number
  /** Refused because all were taken, and ended by itself for their memory. */
  readonly refused: number
  readonly evicted: number
  /** Ended by cts-auth, since that was started, because their address held too many. */
  readonly ended: number
}

/** Whose certificates they show over TLS. */
export const REDIS_CERT_SUBJECT = 'CN=netq-telemetry-store'
/** The same of netqd and the console. */
export const HTTPS_CERT_SUBJECT = 'CN=netq-telemetry-door'

/** Addresses that are named at a time. */
export const MAX_THROTTLED_ADDRESSES = 20

/** Whom a server holds back, as they send too much to one of its ports. */
export interface PolicingStatus {
  readonly held: readonly string[]
  /** Why its kernel does not do that for Redis and the Sentinel. */
  readonly off?: string
}
