import type { Socket } from 'node:net'
import { openRedisSocket, type RedisTlsEndpoint } from './connection.ts'

const PING = Buffer.from('PING\r\n')
const NEWLINE = 0x0a
/** The first byte of each kind of reply. */
const [ERROR_REPLY, STATUS_REPLY, ECHO_REPLY] = Buffer.from('-+$')

type PingTarget = RedisTlsEndpoint & { readonly name?: string }

/** An error reply, as from a Redis that is loading, still proves the path. */
export type PingResult = 'pong' | 'error' | 'closed'

/**
 * A connection to a Redis or a Sentinel that only pings. The servers ping twenty times a second, and test a
 * dozen paths every few seconds, and an ioredis client costs several times as much for each.
 */
export class PingConnection {
  /** True if the server has answered the first ping with an error. */
  wasRefused = false
  private readonly socket: Socket
  private pending: { resolve(result: PingResult): void; kind?: number; lines: number } | undefined

  private constructor(socket: Socket) {
    this.socket = socket
    socket.setNoDelay().on('error', () => {})
    socket.on('data', (bytes: Buffer) => this.receive(bytes))
    socket.once('close', () => this.pending?.resolve('closed'))
  }

  /**
   * Connects and pings once.
   * @param timeoutMs closes it after this long without any traffic
   * @returns undefined unless the server has answered
   */
  static async open(target: PingTarget, timeoutMs: number): Promise<PingConnection | undefined> {
    const socket = await openRedisSocket(target, timeoutMs).catch(() => undefined)
    if (!socket) return undefined
    const connection = new PingConnection(socket.setTimeout(timeoutMs, () => socket.destroy()))
    const result = await connection.ping()
    connection.wasRefused = result === 'error'
    if (target.name !== undefined) await connection.request(Buffer.from(`CLIENT SETNAME ${target.name}\r\n`))
    return result === 'closed' ? undefined : connection
  }

  /** Calls must not overlap. @param payload text without a space, which the server sends back */
  ping(payload?: string): Promise<PingResult> {
    return this.request(payload === undefined ? PING : Buffer.from(`PING ${payload}\r\n`))
  }

  onClose(listener: () => void): void {
    if (this.socket.closed) queueMicrotask(listener)
    else this.socket.once('close', listener)
  }

  close(): void {
    this.socket.destroy()
  }

  private request(command: Buffer): Promise<PingResult> {
    if (this.socket.destroyed) return Promise.resolve('closed')
    this.socket.write(command)
    return new Promise((resolve) => {
      this.pending = { resolve, lines: 0 }
    })
  }

  /** A status and an error take one line. An echo takes two: its length and its text. */
  private receive(bytes: Buffer): void {
    const { pending } = this
    if (!pending) return
    pending.kind ??= bytes[0]!
    for (let at = bytes.indexOf(NEWLINE); at >= 0; at = bytes.indexOf(NEWLINE, at + 1)) pending.lines++
    const isError = pending.kind === ERROR_REPLY
    if (!isError && pending.kind !== STATUS_REPLY && pending.kind !== ECHO_REPLY) {
      this.close()
      return
    }
    if (pending.lines < (pending.kind === ECHO_REPLY ? 2 : 1)) return
    this.pending = undefined
    pending.resolve(isError ? 'error' : 'pong')
  }
}
