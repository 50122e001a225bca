import type { TLSSocket } from 'node:tls'
import type { Redis } from 'ioredis'
import { succeeds } from '../../base/attempt.ts'
import { errorMessage } from '../../base/platform/log.ts'
import { getPeerIssuerFingerprint } from '../../base/platform/net/tls-connect.ts'
import { formatEndpoint } from '../../base/text/net/endpoint.ts'
import { REDIS_CERT_SUBJECT } from '../../cluster/definitions/connection-stats.ts'
import { connectRedis, RedisConnectError, retryOnDisconnect } from '../client/connection.ts'
import { toTlsPort } from '../client/constants.ts'

/** The server certificates that an agent has pinned. */
export interface ServerPinStore {
  isPinned(address: string): boolean
  /** Throws if the fingerprint differs from the server's pin. An unpinned server is pinned on first use. */
  verifyOrPin(address: string, fingerprint: string | undefined): void
}

/** A connection to a server. `secure` means TLS with the server's pinned certificate. */
export interface DialedConnection {
  readonly redis: Redis
  readonly secure: boolean
  /** Returns false if the server's pin has changed since the handshake. */
  readonly isTrusted?: () => boolean
}

/** How an agent reaches the servers. */
export interface DialOptions {
  /** The VRF that contains the servers; the default VRF if omitted. */
  readonly vrf?: string
  /** The source address; chosen by the system if omitted. */
  readonly localAddress?: string
  /** Identifies the agent to the rate limiter (base/protocol/connection-name.ts). */
  readonly name?: string
}

export type RedisDialer = (endpoint: {
  readonly host: string
  readonly port: number
}) => Promise<DialedConnection>

/** Timeouts for connecting, which allows for one lost SYN, and for each command to a Sentinel. */
const DIAL_TIMEOUTS = { connectMs: 1500, commandMs: 800 }
/**
 * The timeout of an agent's commands to Redis. It is long, because a reconnect would add a TLS handshake to
 * the load of a server that is merely slow. Agents learn of a failover from the other servers instead.
 */
export const REDIS_COMMAND_TIMEOUT_MS = 5000
const TLS_PORT_RETRY_MS = 100
/** How long to skip TLS after its port has stopped responding altogether. */
const TLS_BACKOFF_MS = 60_000
/**
 * Number of TLS timeouts before falling back to clear text. A server is also slow when a whole fabric
 * connects at once, and one slow handshake must not make an agent send its secret in clear text.
 */
const MAX_TLS_TIMEOUTS = 3

/** Connects in clear text, for clients that are not agents. */
export const dialPlaintext: RedisDialer = async (endpoint) => ({
  redis: await connectRedis({ ...endpoint, ...DIAL_TIMEOUTS }),
  secure: false,
})

/**
 * Creates the dialer for agents, which uses TLS wherever it is offered. A pinned server is only ever reached
 * over TLS, so an impostor cannot downgrade the agent to clear text. A server that has never offered TLS
 * (protocol 1, or a firewall that allows only the standard ports) is reached in clear text. TLS support is
 * detected on the Redis port only, because during an upgrade Sentinel gains TLS earlier. When clear text is
 * refused, TLS is served on the standard port and the TLS port is closed.
 * @param redisPort the clear-text port of the servers' Redis
 */
export function createAgentDialer(
  pins: ServerPinStore,
  redisPort: number,
  dialOptions: DialOptions = {},
  timeouts = DIAL_TIMEOUTS,
): RedisDialer {
  const { name, ...route } = dialOptions
  const buildOptions = (host: string, port: number) => {
    const isRedis = port === redisPort || port === toTlsPort(redisPort)
    const forRedis = { commandMs: REDIS_COMMAND_TIMEOUT_MS, ...(name === undefined ? {} : { name }) }
    return { host, port, ...route, ...timeouts, ...(isRedis ? forRedis : {}) }
  }
  const tlsBackoffUntil = new Map<string, number>()
  const tlsTimeoutCounts = new Map<string, number>()
  const connectTls = async (host: string, port: number): Promise<DialedConnection> => {
    let fingerprint: string | undefined
    const verifyCertificate = (socket: TLSSocket) => {
      fingerprint = getSignerFingerprint(socket)
      pins.verifyOrPin(host, fingerprint)
    }
    const isTrusted = () => succeeds(() => pins.verifyOrPin(host, fingerprint))
    const options = { ...buildOptions(host, port), verifyCertificate }
    return { redis: await connectRedis(options), secure: true, isTrusted }
  }
  const connectPlaintext = async (host: string, port: number): Promise<DialedConnection> => {
    const redis = await connectRedis(buildOptions(host, port))
    try {
      // A TLS-only server accepts the connection, then closes it on the first command.
      await redis.ping()
    } catch (error) {
      // An error reply also proves that the server speaks clear text.
      if ((error as Error).name !== 'ReplyError') {
        redis.disconnect()
        const message = `${formatEndpoint(host, port)} closes clear-text connections (${errorMessage(error)})`
        throw new Error(message, { cause: error })
      }
    }
    return { redis, secure: false }
  }
  return async ({ host, port }) => {
    const endpoint = formatEndpoint(host, port)
    // A Redis that is being promoted closes connections in progress, so retry. Falling back to TLS on its
    // clear-text port instead cost 0.8 s in a fifth of all failovers (measured).
    const connectOnTlsPort = () => retryOnDisconnect(() => connectTls(host, toTlsPort(port)))
    const connectTlsOnPlainPort = () => connectTls(host, port)
    if (pins.isPinned(host))
      return fallBackIfRefused(connectOnTlsPort, () =>
        raceWithRetry(connectTlsOnPlainPort(), connectOnTlsPort),
      )
    const startedMs = performance.now()
    const shouldTryTls = port === redisPort && startedMs >= (tlsBackoffUntil.get(endpoint) ?? 0)
    try {
      if (shouldTryTls) return await connectOnTlsPort()
    } catch (error) {
      if (pins.isPinned(host)) throw error
      // Only timeouts count: an immediate refusal is cheap to try again.
      if (performance.now() - startedMs >= DIAL_TIMEOUTS.connectMs) {
        tlsTimeoutCounts.set(endpoint, (tlsTimeoutCounts.get(endpoint) ?? 0) + 1)
        if (tlsTimeoutCounts.get(endpoint)! < MAX_TLS_TIMEOUTS) throw error
        tlsBackoffUntil.set(endpoint, performance.now() + TLS_BACKOFF_MS)
      }
    }
    const connectTlsIfListening = (error: unknown) =>
      error instanceof RedisConnectError && error.isNotRunning
        ? Promise.reject(error)
        : connectTlsOnPlainPort()
    return fallBackIfRefused(() => connectPlaintext(host, port), connectTlsIfListening)
  }
}

/** Checks whether a server's Redis offers TLS, and pins its certificate if so. Never rejects. */
export async function probeTlsSupport(
  pins: ServerPinStore,
  endpoint: Parameters<RedisDialer>[0],
  options: DialOptions,
): Promise<boolean> {
  const connection = await createAgentDialer(pins, endpoint.port, options)(endpoint).catch(() => undefined)
  connection?.redis.disconnect()
  return connection?.secure === true
}

/**
 * Tries `fallback` only if `primary` failed quickly, because a host that times out would time out again, and
 * without a reply from Redis, because a TLS handshake on a clear-text port hangs. If both fail, rethrows the
 * error of `primary`.
 */
async function fallBackIfRefused<T>(
  primary: () => Promise<T>,
  fallback: (error: unknown) => Promise<T>,
): Promise<T> {
  const startedMs = performance.now()
  try {
    return await primary()
  } catch (error) {
    const hasReplied = error instanceof RedisConnectError && error.hasReplied
    if (hasReplied || performance.now() - startedMs >= DIAL_TIMEOUTS.connectMs) throw error
    return fallback(error).catch(() => {
      throw error
    })
  }
}

/**
 * Waits for a TLS handshake on the standard port, and retries the TLS port if that takes long. Redis may have
 * started just after it refused the TLS port, and it never answers a handshake on its clear-text port.
 */
async function raceWithRetry(
  handshake: Promise<DialedConnection>,
  retry: () => Promise<DialedConnection>,
): Promise<DialedConnection> {
  const { promise: winner, resolve, reject } = Promise.withResolvers<DialedConnection>()
  const offer = async (connection: DialedConnection) => {
    resolve(connection)
    if ((await winner.catch(() => undefined)) !== connection) connection.redis.disconnect()
  }
  const onRetryFailure = (error: unknown) =>
    error instanceof RedisConnectError && error.hasReplied && reject(error)
  handshake.then(offer, reject)
  const timer = setTimeout(() => retry().then(offer, onRetryFailure), TLS_PORT_RETRY_MS)
  return winner.finally(() => clearTimeout(timer))
}

/**
 * Returns the fingerprint of the server certificate that signed this connection's certificate. That is the
 * fingerprint shown to operators and served on port 9001. Throws if no telemetry server signed it.
 */
export function getSignerFingerprint(socket: TLSSocket): string {
  const signer = getPeerIssuerFingerprint(socket, REDIS_CERT_SUBJECT)
  if (signer !== undefined) return signer
  throw new Error('its certificate was not issued by a telemetry server')
}
