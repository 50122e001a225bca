import type { Socket } from 'node:net'
import type { TLSSocket } from 'node:tls'
import { AbstractConnector, Redis } from 'ioredis'
import { connectInVrf } from '../../platform/native/vrf.ts'
import { connectTls } from '../../platform/net/tls-connect.ts'

interface RedisLogin {
  readonly username: string
  readonly password: string
}

/** Where a Redis or a Sentinel listens: on the network, or on a unix socket. */
type RedisEndpoint = { readonly host: string; readonly port: number } | { readonly path: string }

export type RedisConnectOptions = RedisEndpoint & ConnectionSettings

interface ConnectionSettings {
  /** Without it the connection is the network's unauthenticated user. */
  readonly login?: RedisLogin
  /** The VRF that the connection is made in; the default one if left out. */
  readonly vrf?: string
  /**
   * Over TLS: throws a sentence if what was shown in the handshake is not the server's; nothing is sent then.
   */
  readonly verifyCertificate?: (socket: TLSSocket) => void
  /** Milliseconds until connecting is given up, and after it the handshake of TLS. */
  readonly connectMs?: number
  /** Milliseconds until the answer to a command is given up, and with it the connection. */
  readonly commandMs?: number
}

/**
 * One connection that never heals itself: ioredis carries the protocol only. Its own reconnecting and
 * resending is off because both break promises: a WAIT that is sent again after a reconnect speaks of another
 * master, and its Sentinel mode left clients dead in 5-6 of 20 kills (measured). Resolves once connected and
 * logged in; rejects with one sentence. Any error later ends the connection, and every command on it rejects.
 */
export async function connectRedis(options: RedisConnectOptions): Promise<Redis> {
  const connectMs = options.connectMs ?? 500
  const commandMs = options.commandMs ?? 800
  const endpoint = 'path' in options ? options.path : `${options.host}:${options.port}`
  const redis = new Redis({
    ...('path' in options ? { path: options.path } : { host: options.host, port: options.port }),
    ...(options.login ?? {}),
    ...selectConnector(options, connectMs),
    lazyConnect: true,
    connectTimeout: connectMs,
    commandTimeout: commandMs,
    retryStrategy: null,
    maxRetriesPerRequest: 0,
    autoResendUnfulfilledCommands: false,
    enableOfflineQueue: false,
    enableReadyCheck: false,
    // Redis 7.0 has no CLIENT SETINFO, and the network's user may not call it anyway.
    disableClientInfo: true,
    keepAlive: 10_000,
    noDelay: true,
  })
  translateCommandErrors(redis, {
    closed: `${endpoint} closed the connection`,
    late: `${endpoint} did not respond within ${commandMs / 1000} s`,
    other: `${endpoint} sent a reply that is not in the Redis protocol: another program or a proxy is listening there`,
  })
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
    throw new RedisConnectError(`${endpoint}${detail}`, { cause: cause })
  }
}

/**
 * A command that is answered late, never, or by something else than Redis ends with a sentence of ours.
 * "Command timed out." and "Unknown RESP type 72" were all that `netq` and the logs had to say of it.
 */
function translateCommandErrors(
  redis: Redis,
  { closed, late: timedOut, other: notRedis }: Readonly<Record<'gone' | 'late' | 'other', string>>,
): void {
  const send = redis.sendCommand.bind(redis)
  redis.sendCommand = (command, stream) => {
    const { reject } = command
    command.reject = (error) => {
      if (error.message === 'Command timed out')
        reject(Object.assign(new Error(timedOut), { code: 'ETIMEDOUT' }))
      else if (isDisconnectError(error)) reject(Object.assign(new Error(closed), { code: 'ECONNRESET' }))
      else reject(error.message.startsWith('Unknown RESP type') ? new Error(notRedis) : error)
    }
    return send(command, stream)
  }
}

/** How long a handshake may take that nobody gave another time, in milliseconds: a busy server signs it. */
const TLS_HANDSHAKE_TIMEOUT_MS = 800

/** How ioredis is made to connect in a VRF or over TLS; it has no say in it otherwise. */
function selectConnector(
  options: RedisConnectOptions,
  connectMs: number,
): { Connector?: ReturnType<typeof createConnectorClass> } {
  if ('path' in options) return {}
  const { vrf, verifyCertificate, host, port } = options
  const open = async (): Promise<Socket> => {
    if (!verifyCertificate) return connectInVrf(vrf!, { host, port })
    const socket = await connectTls({ host, port }, { vrf, connectMs, handshakeMs: TLS_HANDSHAKE_TIMEOUT_MS })
    try {
      verifyCertificate(socket)
    } catch (error) {
      socket.destroy()
      throw new CertificateRejectedError((error as Error).message)
    }
    return socket
  }
  return verifyCertificate || vrf !== undefined ? { Connector: createConnectorClass(open) } : {}
}

function createConnectorClass(open: () => Promise<Socket>) {
  return class extends AbstractConnector {
    constructor() {
      // How long an end that is not answered is waited for, in milliseconds: as ioredis has it.
      super(2000)
    }

    async connect(): Promise<Socket> {
      this.connecting = true
      const socket = await open()
      this.stream = socket
      socket.once('error', (error) => {
        this.firstError = error
      })
      // It was given up meanwhile.
      if (!this.connecting) this.disconnect()
      return socket
    }
  }
}

/** What was shown in a handshake is not the server's. */
class CertificateRejectedError extends Error {}

/** There is no connection to a Redis; the message has its place and why. */
export class RedisConnectError extends Error {
  /** Whether it is because no Redis runs there. */
  get isNotRunning(): boolean {
    return isConnectionRefused(this.cause as Error)
  }
}

const isConnectionRefused = ({ code }: Error & { code?: string }) =>
  code === 'ECONNREFUSED' || code === 'ENOENT'

/** In one failover the Sentinel that leads it, and another, may each tell a Redis its role. */
const MAX_DISCONNECT_RETRIES = 2

/**
 * Does once more, from its beginning, what Redis hung up on. A Sentinel that gives a Redis its role ends all
 * of its connections (CLIENT KILL TYPE normal), and that Redis answers again at once.
 * @param attempt changes nothing, and connects where it has no connection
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

/** Whether a command, or the log-in, failed because its connection ended. */
function isDisconnectError(error: Error & { code?: string }): boolean {
  if (error instanceof RedisConnectError) return isDisconnectError(error.cause as Error)
  const { code, message } = error
  return code === 'ECONNRESET' || code === 'EPIPE' || /^Connection is closed|^Stream isn't/.test(message)
}

/** What went wrong with a connection, in an operator's words. */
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
