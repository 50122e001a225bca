import type { TLSSocket } from 'node:tls'
import type { Redis } from 'ioredis'
import { REDIS_CERT_SUBJECT } from '../../model/cluster/connection-stats.ts'
import { errorMessage } from '../../platform/log.ts'
import { getPeerIssuerFingerprint } from '../../platform/net/tls-connect.ts'
import { connectRedis, retryOnDisconnect } from '../client/connection.ts'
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
}

export type RedisDialer = (endpoint: {
  readonly host: string
  readonly port: number
}) => Promise<DialedConnection>

/** Timeouts for connecting and for each command during master discovery. */
const DIAL_TIMEOUTS = { connectMs: 300, commandMs: 800 }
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
 * (build f0105f5, or a firewall that allows only the standard ports) is reached in clear text. TLS support is
 * detected on the Redis port only, because during an upgrade Sentinel gains TLS earlier. When clear text is
 * refused, TLS is served on the standard port and the TLS port is closed.
 * @param redisPort the clear-text port of the servers' Redis
 * @param vrf the VRF that contains the servers; undefined for the default VRF
 */
export function createAgentDialer(
  pins: ServerPinStore,
  redisPort: number,
  vrf: string | undefined,
  timeouts = DIAL_TIMEOUTS,
): RedisDialer {
  const options = { ...timeouts, ...(vrf === undefined ? {} : { vrf }) }
  const tlsBackoffUntil = new Map<string, number>()
  const tlsTimeoutCounts = new Map<string, number>()
  const connectTls = async (host: string, port: number): Promise<DialedConnection> => {
    const verifyCertificate = (socket: TLSSocket) => pins.verifyOrPin(host, getSignerFingerprint(socket))
    return { redis: await connectRedis({ host, port, verifyCertificate, ...options }), secure: true }
  }
  const connectPlaintext = async (host: string, port: number): Promise<DialedConnection> => {
    const redis = await connectRedis({ host, port, ...options })
    try {
      // A TLS-only server accepts the connection, then closes it on the first command.
      await redis.ping()
    } catch (error) {
      // An error reply also proves that the server speaks clear text.
      if ((error as Error).name !== 'ReplyError') {
        redis.disconnect()
        const message = `${host}:${port} closes clear-text connections (${errorMessage(error)})`
        throw new Error(message, { cause: error })
      }
    }
    return { redis, secure: false }
  }
  return async ({ host, port }) => {
    const endpoint = `${host}:${port}`
    // A Redis that is being promoted closes connections in progress, so retry. Falling back to TLS on its
    // clear-text port instead cost 0.8 s in a fifth of all failovers (measured).
    const connectOnTlsPort = () => retryOnDisconnect(() => connectTls(host, toTlsPort(port)))
    const connectTlsOnPlainPort = () => connectTls(host, port)
    if (pins.isPinned(host)) return fallBackIfRefused(connectOnTlsPort, connectTlsOnPlainPort)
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
    return fallBackIfRefused(() => connectPlaintext(host, port), connectTlsOnPlainPort)
  }
}

/** Checks whether a server's Redis offers TLS, and pins its certificate if so. Never rejects. */
export async function probeTlsSupport(
  pins: ServerPinStore,
  endpoint: Parameters<RedisDialer>[0],
  vrf: string | undefined,
): Promise<boolean> {
  const connection = await createAgentDialer(pins, endpoint.port, vrf)(endpoint).catch(() => undefined)
  connection?.redis.disconnect()
  return connection?.secure === true
}

/**
 * Tries `fallback` only if `primary` failed quickly: a host that times out would time out again. If both
 * fail, rethrows the error of `primary`.
 */
async function fallBackIfRefused<T>(primary: () => Promise<T>, fallback: () => Promise<T>): Promise<T> {
  const startedMs = performance.now()
  try {
    return await primary()
  } catch (error) {
    if (performance.now() - startedMs >= DIAL_TIMEOUTS.connectMs) throw error
    return fallback().catch(() => {
      throw error
    })
  }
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
