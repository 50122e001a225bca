import type { Socket } from 'node:net'
import { createSecureContext, type SecureContext, type TLSSocket } from 'node:tls'
import { AbstractConnector, Redis } from 'ioredis'
import { connectTls } from '../../base/platform/net/tls-connect.ts'
import { formatEndpoint } from '../../base/text/net/endpoint.ts'

/** Connections over the network always use TLS. */
export interface RedisTlsEndpoint {
  readonly host: string
  readonly port: number
  /** Must throw if the certificate is not the expected server's; nothing is sent then. */
  readonly verifyCertificate: (socket: TLSSocket) => void
  /** The VRF to connect in. If omitted, the default VRF. */
  readonly vrf?: string
  /** The source address. If omitted, the system chooses it. */
  readonly localAddress?: string
}

type RedisEndpoint = RedisTlsEndpoint | { readonly path: string }

export type RedisConnectOptions = RedisEndpoint & ConnectionSettings

interface ConnectionSettings {
  /** If omitted, the connection uses the unauthenticated `default` user. */
  readonly login?: { readonly username: string; readonly password: string }
  /** The connection's name in CLIENT LIST. A server that does not permit names ignores it. */
  readonly name?: string
  /** Timeout for establishing the connection. */
  readonly connectMs?: number
  /** Timeout for each command. */
  readonly commandMs?: number
}

/**
 * Opens and authenticates a connection that never reconnects: ioredis only provides the protocol. Its
 * reconnect and resend features are disabled because they break guarantees. A WAIT resent after a reconnect
 * refers to a different master, and its Sentinel mode left clients dead in 5-6 of 20 master kills (measured).
 * Any later error closes the connection and rejects all its commands.
 * @throws RedisConnectError
 */
export async function connectRedis(options: RedisConnectOptions): Promise<Redis> {
  const connectMs = options.connectMs ?? 500
  const commandMs = options.commandMs ?? 800
  const endpoint = 'path' in options ? options.path : formatEndpoint(options.host, options.port)
  const redis = new Redis({
    ...('path' in options
      ? { path: options.path }
      : { Connector: createConnectorClass(() => openRedisSocket(options, connectMs)) }),
    ...(options.login ?? {}),
    ...(options.name === undefined ? {} : { connectionName: options.name }),
    lazyConnect: true,
    connectTimeout: connectMs,
    commandTimeout: commandMs,
    retryStrategy: null,
    maxRetriesPerRequest: 0,
    autoResendUnfulfilledCommands: false,
    enableOfflineQueue: false,
    enableReadyCheck: false,
    // Redis 7.0 has no CLIENT SETINFO, and the `default` user may not call it anyway.
    disableClientInfo: true,
    keepAlive: 10_000,
    noDelay: true,
  })
  translateCommandErrors(redis, endpoint, commandMs)
  let lastError: Error | undefined
  redis.on('error', (error: Error) => {
    lastError = error
  })
  try {
    await redis.connect()
    return redis
  } catch (error) {
    redis.disconnect()
    const cause = lastError ?? (error as Error)
    const detail =
      cause instanceof CertificateRejectedError ? `: ${cause.message}` : ` ${describeConnectError(cause)}`
    throw new RedisConnectError(`${endpoint}${detail}`, { cause })
  }
}

/** A failure of a command, whose message names the server. */
export class EndpointError extends Error {}

/**
 * Replaces ioredis errors such as "Command timed out" and "Unknown RESP type 72" with messages that name the
 * endpoint and the problem.
 */
function translateCommandErrors(redis: Redis, endpoint: string, commandMs: number): void {
  const closed = `${endpoint} closed the connection`
  const timedOut = `${endpoint} did not respond within ${commandMs / 1000} s`
  const notRedis = `${endpoint} sent a non-Redis reply: another program or a proxy is listening on that port`
  const send = redis.sendCommand.bind(redis)
  redis.sendCommand = (command, stream) => {
    const { reject } = command
    command.reject = (error) => {
      const options = { cause: error }
      if (error.message === 'Command timed out')
        reject(Object.assign(new EndpointError(timedOut, options), { code: 'ETIMEDOUT' }))
      else if (isDisconnectError(error))
        reject(Object.assign(new EndpointError(closed, options), { code: 'ECONNRESET' }))
      else
        reject(error.message.startsWith('Unknown RESP type') ? new EndpointError(notRedis, options) : error)
    }
    return send(command, stream)
  }
}

/** When a whole fabric connects, handshakes queue for seconds, and an abandoned one is wasted work. */
const TLS_HANDSHAKE_TIMEOUT_MS = 5000

/**
 * With Node's default key exchange groups, a handshake costs a Redis on OpenSSL 3.0 five times as much: 3.5
 * instead of 0.7 ms (measured).
 */
const KEY_EXCHANGE_GROUPS = 'X25519:prime256v1'
let secureContext: SecureContext | undefined

/** Opens a socket, and verifies the server. */
export async function openRedisSocket(
  { vrf, localAddress, verifyCertificate, host, port }: RedisTlsEndpoint,
  connectMs: number,
): Promise<Socket> {
  const source = localAddress === undefined ? {} : { localAddress }
  const timeouts = { connectMs, handshakeMs: TLS_HANDSHAKE_TIMEOUT_MS }
  secureContext ??= createSecureContext({ ecdhCurve: KEY_EXCHANGE_GROUPS })
  const socket = await connectTls({ host, port }, { vrf, secureContext, ...source, ...timeouts })
  try {
    verifyCertificate(socket)
  } catch (error) {
    socket.destroy()
    throw new CertificateRejectedError((error as Error).message, { cause: error })
  }
  return socket
}

function createConnectorClass(open: () => Promise<Socket>) {
  return class extends AbstractConnector {
    constructor() {
      // The disconnect timeout in milliseconds; same as the ioredis default.
      super(2000)
    }

    async connect(): Promise<Socket> {
      this.connecting = true
      const socket = await open()
      this.stream = socket
      socket.once('error', (error) => {
        this.firstError = error
      })
      // The connection was abandoned while it was being opened.
      if (!this.connecting) this.disconnect()
      return socket
    }
  }
}

/** The peer's TLS certificate failed verification. */
class CertificateRejectedError extends Error {}

/** Connecting to Redis failed. The message names the endpoint and the reason. */
export class RedisConnectError extends Error {
  /** True if nothing is listening at the endpoint. */
  get isNotRunning(): boolean {
    return isConnectionRefused(this.cause as Error)
  }
}

const isConnectionRefused = ({ code }: Error & { code?: string }) =>
  code === 'ECONNREFUSED' || code === 'ENOENT'

/** In one failover, both the leading Sentinel and another one may assign a Redis its role. */
const MAX_DISCONNECT_RETRIES = 2

/**
 * Reruns an operation if Redis closed the connection. When Sentinel assigns a role it closes all client
 * connections (CLIENT KILL TYPE normal), and Redis accepts new ones immediately.
 * @param attempt must be read-only, and must reconnect when needed
 */
export async function retryOnDisconnect<T>(attempt: () => Promise<T>): Promise<T> {
  for (let retries = 0; ; retries++) {
    try {
      return await attempt()
    } catch (error) {
      if (retries === MAX_DISCONNECT_RETRIES || !isDisconnectError(error as Error)) throw error
    }
  }
}

/** Checks whether a command or the login failed because the connection was closed. */
function isDisconnectError(error: Error & { code?: string }): boolean {
  if (error instanceof RedisConnectError) return isDisconnectError(error.cause as Error)
  const { code, message } = error
  return code === 'ECONNRESET' || code === 'EPIPE' || /^Connection is closed|^Stream isn't/.test(message)
}

/** Checks whether Redis denied access, by its ACL or its protected mode, in this error or in a cause. */
export function isAccessDenied(error: unknown): boolean {
  if (!(error instanceof Error)) return false
  if (error.name !== 'ReplyError') return isAccessDenied(error.cause)
  return /^(NOAUTH|NOPERM|WRONGPASS|DENIED) /.test(error.message)
}

function describeConnectError(error: Error & { code?: string }): string {
  if (isConnectionRefused(error)) return 'refused the connection (not running)'
  if (error.code === 'EHOSTUNREACH' || error.code === 'ENETUNREACH')
    return 'is unreachable (no route to host)'
  if (isDisconnectError(error)) return 'closed the connection'
  if (error.code === 'ETIMEDOUT' || /timeout|timed out/i.test(error.message)) return 'did not respond in time'
  if (/WRONGPASS|NOAUTH/.test(error.message))
    return 'rejected the credentials (it belongs to another cluster, or the secrets have changed)'
  return error.message
}
