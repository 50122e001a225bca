import type { TLSSocket } from 'node:tls'
import type { Redis } from 'ioredis'
import { succeeds } from '../../base/attempt.ts'
import { getPeerIssuerFingerprint } from '../../base/platform/net/tls-connect.ts'
import { REDIS_CERT_SUBJECT } from '../../protocol/cluster/connection-stats.ts'
import { connectRedis, retryOnDisconnect } from '../client/connection.ts'

/** The server certificates that an agent has pinned. */
export interface ServerPinStore {
  /** Throws if the fingerprint differs from the server's pin. An unpinned server is pinned on first use. */
  verifyOrPin(address: string, fingerprint: string | undefined): void
}

/** A TLS connection to a server that has presented its pinned certificate. */
export interface DialedConnection {
  readonly redis: Redis
  /** Returns false if the server's pin has changed since the handshake. */
  readonly isTrusted: () => boolean
}

/** How an agent reaches the servers. */
export interface DialOptions {
  /** The VRF that contains the servers; the default VRF if omitted. */
  readonly vrf?: string
  /** The source address; chosen by the system if omitted. */
  readonly localAddress?: string
  /** Identifies the agent to the rate limiter (protocol/core/connection-name.ts). */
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

/**
 * Creates the dialer with which an agent reaches the servers' Redis and Sentinel.
 * @param redisPort the port of the servers' Redis
 */
export function createAgentDialer(
  pins: ServerPinStore,
  redisPort: number,
  dialOptions: DialOptions = {},
  timeouts = DIAL_TIMEOUTS,
): RedisDialer {
  const { name, ...route } = dialOptions
  const forRedis = { commandMs: REDIS_COMMAND_TIMEOUT_MS, ...(name === undefined ? {} : { name }) }
  return async ({ host, port }) => {
    let fingerprint: string | undefined
    const verifyCertificate = (socket: TLSSocket) => {
      fingerprint = getSignerFingerprint(socket)
      pins.verifyOrPin(host, fingerprint)
    }
    const options = {
      host,
      port,
      verifyCertificate,
      ...route,
      ...timeouts,
      ...(port === redisPort && forRedis),
    }
    // A Redis that is being promoted closes connections in progress.
    const redis = await retryOnDisconnect(() => connectRedis(options))
    return { redis, isTrusted: () => succeeds(() => pins.verifyOrPin(host, fingerprint)) }
  }
}

/** Returns the check that a Redis or Sentinel belongs to the server with this fingerprint. */
export const requireSigner =
  (pin: string | undefined) =>
  (socket: TLSSocket): void => {
    if (getSignerFingerprint(socket) !== pin)
      throw new Error('the certificate does not match the pinned fingerprint')
  }

/**
 * Returns the fingerprint of the server certificate that signed this connection's certificate. That is the
 * fingerprint shown to operators and served on port 9001. Throws if no telemetry server signed it.
 */
function getSignerFingerprint(socket: TLSSocket): string {
  const signer = getPeerIssuerFingerprint(socket, REDIS_CERT_SUBJECT)
  if (signer !== undefined) return signer
  throw new Error('its certificate was not issued by a telemetry server')
}
