/** Display names of the Redis processes that accept connections from the network. */
export const REDIS_PROCESS_NAMES = { redis: 'Redis', sentinel: 'Sentinel' } as const
export type RedisProcess = keyof typeof REDIS_PROCESS_NAMES

/** Connection statistics of Redis or Sentinel. Counters start at zero when the process starts. */
export interface ConnectionStats {
  readonly connections: number
  readonly connectionsMax: number
  /** Current and maximum memory used by client connections. Redis only. */
  readonly bytes?: number
  readonly bytesMax?: number
  /** Connections rejected at the connection limit, and connections evicted for using too much memory. */
  readonly refused: number
  readonly evicted: number
  /** Connections that cts-auth has closed since it started, because their address held too many. */
  readonly ended: number
}

/** The subject of the TLS certificate that Redis and Sentinel present. */
export const REDIS_CERT_SUBJECT = 'CN=netq-telemetry-store'
/** The subject of the TLS certificate that netqd and the console present. */
export const HTTPS_CERT_SUBJECT = 'CN=netq-telemetry-door'
/** The DNS name in every generated HTTPS certificate, whatever the server's address. */
export const HTTPS_SERVER_NAME = 'netq-telemetry-server'

/** The maximum number of throttled addresses that a server reports. */
export const MAX_THROTTLED_ADDRESSES = 20

/** The client addresses that a server is throttling for sending too much traffic. */
export interface ClientThrottlingStatus {
  readonly held: readonly string[]
  /** The reason that kernel rate limiting is unavailable for Redis and Sentinel. */
  readonly off?: string
}
