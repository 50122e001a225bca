import type { Socket } from 'node:net'
import type { TLSSocket } from 'node:tls'
import { AbstractConnector, Redis } from 'ioredis'
import { connectInVrf } from '../../platform/native/vrf.ts'
import { connectTls } from '../../platform/net/tls-connect.ts'

interface Login {
  readonly username: string
  readonly password: string
}

/** Where a Redis or a Sentinel listens: on the network, or on a unix socket. */
type Place = { readonly host: string; readonly port: number } | { readonly path: string }

export type RedisConnectOptions = Place & Terms

interface Terms {
  /** Without it the connection is the network's unauthenticated user. */
  readonly login?: Login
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
export async function connectRedis(target: RedisConnectOptions): Promise<Redis> {
  const connectMs = target.connectMs ?? 500
  const commandMs = target.commandMs ?? 800
  const place = 'path' in target ? target.path : `${target.host}:${target.port}`
  const redis = new Redis({
    ...('path' in target ? { path: target.path } : { host: target.host, port: target.port }),
    ...(target.login ?? {}),
    ...connectorOf(target, connectMs),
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
  inWords(redis, {
    gone: `${place} closed the connection`,
    late: `${place} did not respond within ${commandMs / 1000} s`,
    other: `${place} sent a reply that is not in the Redis protocol: another program or a proxy is listening there`,
  })
  let reason: Error | undefined
  redis.on('error', (error: Error) => {
    reason = error
  })
  try {
    await redis.connect()
    return redis
  } catch (error) {
    redis.disconnect()
    const why = reason ?? (error as Error)
    const said = why instanceof Misjudged ? `: ${why.message}` : ` ${connectionProblem(why)}`
    throw new RedisConnectError(`${place}${said}`, { cause: why })
  }
}

/**
 * A command that is answered late, never, or by something else than Redis ends with a sentence of ours.
 * "Command timed out." and "Unknown RESP type 72" were all that `netq` and the logs had to say of it.
 */
function inWords(
  redis: Redis,
  { gone, late, other }: Readonly<Record<'gone' | 'late' | 'other', string>>,
): void {
  const send = redis.sendCommand.bind(redis)
  redis.sendCommand = (command, stream) => {
    const { reject } = command
    command.reject = (error) => {
      if (error.message === 'Command timed out') reject(Object.assign(new Error(late), { code: 'ETIMEDOUT' }))
      else if (isHungUp(error)) reject(Object.assign(new Error(gone), { code: 'ECONNRESET' }))
      else reject(error.message.startsWith('Unknown RESP type') ? new Error(other) : error)
    }
    return send(command, stream)
  }
}

/** How long a handshake may take that nobody gave another time, in milliseconds: a busy server signs it. */
const HANDSHAKE_MS = 800

/** How ioredis is made to connect in a VRF or over TLS; it has no say in it otherwise. */
function connectorOf(
  target: RedisConnectOptions,
  connectMs: number,
): { Connector?: ReturnType<typeof connectorWith> } {
  if ('path' in target) return {}
  const { vrf, verifyCertificate, host, port } = target
  const open = async (): Promise<Socket> => {
    if (!verifyCertificate) return connectInVrf(vrf!, { host, port })
    const socket = await connectTls({ host, port }, { vrf, connectMs, handshakeMs: HANDSHAKE_MS })
    try {
      verifyCertificate(socket)
    } catch (error) {
      socket.destroy()
      throw new Misjudged((error as Error).message)
    }
    return socket
  }
  return verifyCertificate || vrf !== undefined ? { Connector: connectorWith(open) } : {}
}

function connectorWith(open: () => Promise<Socket>) {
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
class Misjudged extends Error {}

/** There is no connection to a Redis; the message has its place and why. */
export class RedisConnectError extends Error {
  /** Whether it is because no Redis runs there. */
  get isNotRunning(): boolean {
    return isRefused(this.cause as Error)
  }
}

const isRefused = ({ code }: Error & { code?: string }) => code === 'ECONNREFUSED' || code === 'ENOENT'

/** In one failover the Sentinel that leads it, and another, may each tell a Redis its role. */
const HANG_UPS = 2

/**
 * Does once more, from its beginning, what Redis hung up on. A Sentinel that gives a Redis its role ends all
 * of its connections (CLIENT KILL TYPE normal), and that Redis answers again at once.
 * @param attempt changes nothing, and connects where it has no connection
 */
export async function retryOnDisconnect<T>(attempt: () => Promise<T>): Promise<T> {
  for (let hangUps = 0; ; hangUps++) {
    try {
      return await attempt()
    } catch (error) {
      if (hangUps === HANG_UPS || !isHungUp(error as Error)) throw error
    }
  }
}

/** Whether a command, or the log-in, failed because its connection ended. */
function isHungUp(error: Error & { code?: string }): boolean {
  if (error instanceof RedisConnectError) return isHungUp(error.cause as Error)
  const { code, message } = error
  return code === 'ECONNRESET' || code === 'EPIPE' || /^Connection is closed|^Stream isn't/.test(message)
}

/** What went wrong with a connection, in an operator's words. */
function connectionProblem(error: Error & { code?: string }): string {
  if (isRefused(error)) return 'refused the connection (not running)'
  if (error.code === 'EHOSTUNREACH' || error.code === 'ENETUNREACH')
    return 'is unreachable (no route to host)'
  if (isHungUp(error)) return 'closed the connection'
  if (error.code === 'ETIMEDOUT' || /timeout|timed out/i.test(error.message)) return 'did not respond in time'
  if (/WRONGPASS|NOAUTH/.test(error.message))
    return 'rejected the credentials (it belongs to another cluster, or the secrets have changed)'
  return error.message
}
