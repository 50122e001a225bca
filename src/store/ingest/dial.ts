import type { TLSSocket } from 'node:tls'
import type { Redis } from 'ioredis'
import { REDIS_CERT_SUBJECT } from '../../model/cluster/connections.ts'
import { errorMessage } from '../../platform/log.ts'
import { getPeerIssuerFingerprint } from '../../platform/net/tls-connect.ts'
import { connectRedis, retryOnDisconnect } from '../client/connection.ts'
import { toTlsPort } from '../client/constants.ts'

/** The servers' certificates as an agent knows them. */
export interface ServerPinStore {
  isPinned(address: string): boolean
  /**
   * Throws one sentence if this is not the certificate by which the server is known. A server seen first is
   * known from now on.
   */
  verify(address: string, fingerprint: string | undefined): void
}

/** A connection to a server, and whether it is over TLS, with the certificate by which it is known. */
export interface DialedConnection {
  readonly redis: Redis
  readonly secure: boolean
}

export type Dialer = (endpoint: { readonly host: string; readonly port: number }) => Promise<DialedConnection>

/** How long a search waits for a connection and for the answer to a question, in milliseconds. */
const DIAL_TIMEOUTS = { connectMs: 300, commandMs: 800 }
/** How long TLS is not tried again where its port does not answer at all, in milliseconds. */
const TLS_BACKOFF_MS = 60_000
/**
 * How often it must be late until that is believed. A server that a whole fabric comes to at once is
 * late, too: an agent gave it its secret in clear text for one slow handshake.
 */
const MAX_TLS_TIMEOUTS = 3

/** In clear text: for who is no agent. */
export const dialPlaintext: Dialer = async (endpoint) => ({
  redis: await connectRedis({ ...endpoint, ...DIAL_TIMEOUTS }),
  secure: false,
})

/**
 * As an agent: over TLS wherever it is offered. A server that was ever known by its certificate is spoken
 * with over TLS only: whoever is in its place cannot talk an agent into clear text. One that was never seen
 * with TLS (build f0105f5, or a firewall that lets the page's ports through only) is spoken with as before.
 * It is its Redis that shows that first: in an upgrade a Sentinel has TLS before. Where clear text is
 * refused, TLS is on the page's port, and nothing on the one beside it.
 * @param redisPort where the Redis of the servers is in clear text
 * @param vrf the VRF in which the servers are; the default one if left out
 */
export function createAgentDialer(
  pins: ServerPinStore,
  redisPort: number,
  vrf: string | undefined,
  timeouts = DIAL_TIMEOUTS,
): Dialer {
  const options = { ...timeouts, ...(vrf === undefined ? {} : { vrf }) }
  const tlsBackoffUntil = new Map<string, number>()
  const tlsTimeoutCounts = new Map<string, number>()
  const connectTls = async (host: string, port: number): Promise<DialedConnection> => {
    const verifyCertificate = (socket: TLSSocket) => pins.verify(host, getSignerFingerprint(socket))
    return {
      redis: await connectRedis({ host, port, verifyCertificate: verifyCertificate, ...options }),
      secure: true,
    }
  }
  const connectPlaintext = async (host: string, port: number): Promise<DialedConnection> => {
    const redis = await connectRedis({ host, port, ...options })
    try {
      // Who speaks TLS only takes the connection, and ends it at the first word.
      await redis.ping()
    } catch (error) {
      // A refusal is a word, too.
      if ((error as Error).name !== 'ReplyError') {
        redis.disconnect()
        throw new Error(`${host}:${port} closes clear-text connections (${errorMessage(error)})`)
      }
    }
    return { redis, secure: false }
  }
  return async ({ host, port }) => {
    const endpoint = `${host}:${port}`
    // A Redis that is promoted ends the connections that are being made. To try TLS on its port of clear text
    // then cost 0.8 s, in a fifth of all failovers (measured).
    const connectOnTlsPort = () => retryOnDisconnect(() => connectTls(host, toTlsPort(port)))
    const connectTlsOnPlainPort = () => connectTls(host, port)
    if (pins.isPinned(host)) return fallBackIfRefused(connectOnTlsPort, connectTlsOnPlainPort)
    const startedMs = performance.now()
    const shouldTryTls = port === redisPort && startedMs >= (tlsBackoffUntil.get(endpoint) ?? 0)
    try {
      if (shouldTryTls) return await connectOnTlsPort()
    } catch (error) {
      if (pins.isPinned(host)) throw error
      // Refused at once, it costs nothing to ask the next time, too.
      if (performance.now() - startedMs >= DIAL_TIMEOUTS.connectMs) {
        tlsTimeoutCounts.set(endpoint, (tlsTimeoutCounts.get(endpoint) ?? 0) + 1)
        if (tlsTimeoutCounts.get(endpoint)! < MAX_TLS_TIMEOUTS) throw error
        tlsBackoffUntil.set(endpoint, performance.now() + TLS_BACKOFF_MS)
      }
    }
    return fallBackIfRefused(() => connectPlaintext(host, port), connectTlsOnPlainPort)
  }
}

/** Whether the Redis of a server speaks TLS now; it is known by its certificate then. Never rejects. */
export async function probeTlsSupport(
  pins: ServerPinStore,
  endpoint: Parameters<Dialer>[0],
  vrf: string | undefined,
): Promise<boolean> {
  const connection = await createAgentDialer(pins, endpoint.port, vrf)(endpoint).catch(() => undefined)
  connection?.redis.disconnect()
  return connection?.secure === true
}

/**
 * The second way, if the first one was refused at once: what does not answer will not in another way either.
 * If neither goes, the first one says why.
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
 * The fingerprint of the server whose word this certificate has: the one that its operator sees, and that
 * 9001 shows. Throws a sentence if it is none of a telemetry server.
 */
export function getSignerFingerprint(socket: TLSSocket): string {
  const signer = getPeerIssuerFingerprint(socket, REDIS_CERT_SUBJECT)
  if (signer !== undefined) return signer
  throw new Error('its certificate was not issued by a telemetry server')
}
