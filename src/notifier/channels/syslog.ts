import { createSocket, type SocketType, type Socket as UdpSocket } from 'node:dgram'
import { once } from 'node:events'
import { connect, isIP, type Socket } from 'node:net'
import { untilAborted } from '../../base/platform/daemon/background-loop.ts'
import { isProgrammingError } from '../../base/platform/log.ts'
import { resolveToOneAddress } from '../../base/platform/net/resolver.ts'
import type { SyslogServer } from '../../settings/notifier/syslog-server.ts'
import type { Channel, Notification, SendResult } from '../channel.ts'
import { BatchSizer } from './batch-sizer.ts'
import type { ChannelContext } from './integration-type.ts'
import { encodeRfc5424Message } from './syslog-format.ts'

/** The size that every receiver should accept (RFC 5426, section 3.2). */
const MAX_DATAGRAM_BYTES = 2048

/** UDP has no acknowledgments, so a message counts as accepted once the kernel has it. */
export class UdpSyslogChannel<Item> {
  private readonly target: Pick<SyslogServer, 'host' | 'port'>
  private readonly encode: (item: Item) => Buffer
  private readonly sockets = new Map<SocketType, UdpSocket>()
  constructor(target: Pick<SyslogServer, 'host' | 'port'>, encode: (item: Item) => Buffer) {
    this.target = target
    this.encode = encode
  }

  async send(items: readonly Item[], signal: AbortSignal): Promise<SendResult> {
    let accepted = 0
    try {
      const address = await untilAborted(resolveToOneAddress(this.target.host), signal)
      for (const item of items) {
        if (!address || signal.aborted)
          return { accepted, problem: 'sending to the syslog server was canceled' }
        await this.sendOne(truncateDatagram(this.encode(item)), address)
        accepted++
      }
    } catch (error) {
      if (isProgrammingError(error)) throw error
      const { code } = error as NodeJS.ErrnoException
      return { accepted, problem: `cannot send to syslog server ${this.target.host} (${code})` }
    }
    return { accepted }
  }

  async close(): Promise<void> {
    const sockets = [...this.sockets.values()]
    this.sockets.clear()
    for (const socket of sockets) await new Promise<void>((resolve) => socket.close(resolve))
  }

  private sendOne(message: Buffer, address: string): Promise<void> {
    const type = isIP(address) === 6 ? 'udp6' : 'udp4'
    const socket = this.sockets.get(type) ?? this.open(type)
    return new Promise((resolve, reject) => {
      socket.send(message, this.target.port, address, (error) => (error ? reject(error) : resolve()))
    })
  }

  private open(type: SocketType): UdpSocket {
    const socket = createSocket(type)
    this.sockets.set(type, socket)
    // Each `send` gets its own errors. Without a listener, a late error would crash the process.
    socket.on('error', () => {})
    return socket.unref()
  }
}

/** Truncates on a UTF-8 character boundary. */
function truncateDatagram(message: Buffer): Buffer {
  if (message.length <= MAX_DATAGRAM_BYTES) return message
  let end = MAX_DATAGRAM_BYTES
  while ((message[end]! & 0xc0) === 0x80) end--
  return message.subarray(0, end)
}

/** Prefixes a message with its length, for TCP (RFC 6587) and TLS (RFC 5425). */
export const frameSyslogMessage = (message: Buffer) =>
  Buffer.concat([Buffer.from(`${message.length} `), message])

/**
 * Sends over one persistent connection. Syslog has no acknowledgments, so a batch counts as accepted once the
 * kernel has it. If the connection then fails with an error, the last batch is sent again before the next
 * one, and collectors can deduplicate by ID. A cleanly closed connection was read to the end.
 */
class TcpSyslogChannel implements Channel {
  private readonly target: SyslogServer
  private readonly server: string
  private readonly timeoutMs: number
  /** Not an `AdaptiveBatcher`: the kernel would accept its trial even if the collector reads nothing. */
  private readonly sizer = new BatchSizer()
  private socket: Socket | undefined
  /** The last batch written. It moves to `unconfirmed`, to be resent, if the connection fails. */
  private lastBatch: Buffer = Buffer.alloc(0)
  private unconfirmed: Buffer = Buffer.alloc(0)

  constructor(target: SyslogServer, { server, timeoutMs }: ChannelContext) {
    this.target = target
    this.server = server
    this.timeoutMs = timeoutMs
  }

  async send(notifications: readonly Notification[], signal: AbortSignal): Promise<SendResult> {
    const count = Math.min(notifications.length, this.sizer.getSize())
    const batch = Buffer.concat(notifications.slice(0, count).map((notification) => this.frame(notification)))
    const startedAt = performance.now()
    const timeout = AbortSignal.timeout(this.timeoutMs)
    const stop = AbortSignal.any([signal, timeout])
    try {
      await this.write(batch, stop)
      this.sizer.recordSuccess({ count, elapsedMs: performance.now() - startedAt })
      return { accepted: count }
    } catch (error) {
      // A partial message may have been sent, so the connection cannot be reused.
      this.socket?.destroy()
      if (isProgrammingError(error)) throw error
      const endpoint = `syslog server ${this.target.host} port ${this.target.port}`
      if (signal.aborted) return { accepted: 0, problem: `sending to ${endpoint} was canceled` }
      this.sizer.recordFailure({ count, elapsedMs: performance.now() - startedAt })
      if (timeout.aborted) {
        return { accepted: 0, problem: `sending to ${endpoint} timed out after ${this.timeoutMs / 1000} s` }
      }
      const { code } = error as NodeJS.ErrnoException
      return { accepted: 0, problem: `cannot connect to ${endpoint} (${code})` }
    }
  }

  async close(): Promise<void> {
    this.socket?.destroySoon()
    this.socket = undefined
  }

  private frame(notification: Notification): Buffer {
    return frameSyslogMessage(encodeRfc5424Message(notification, this.server, process.pid))
  }

  private async write(batch: Buffer, stop: AbortSignal): Promise<void> {
    const socket = this.socket?.writable ? this.socket : await this.open(stop)
    const destroy = () => socket.destroy()
    stop.addEventListener('abort', destroy, { once: true })
    try {
      await new Promise<void>((resolve, reject) => {
        socket.write(Buffer.concat([this.unconfirmed, batch]), (error) => (error ? reject(error) : resolve()))
      })
    } finally {
      stop.removeEventListener('abort', destroy)
    }
    this.unconfirmed = Buffer.alloc(0)
    this.lastBatch = batch
  }

  private async open(stop: AbortSignal): Promise<Socket> {
    const socket = connect({ host: this.target.host, port: this.target.port, keepAlive: true })
    this.socket = socket
    let established = false
    socket.on('error', () => {
      if (!established || this.lastBatch.length === 0) return
      this.unconfirmed = this.lastBatch
      this.lastBatch = Buffer.alloc(0)
    })
    // Discard incoming data. Unread data would hide the end of the connection.
    socket.resume()
    await once(socket, 'connect', { signal: stop })
    established = true
    return socket.unref()
  }
}

/** Creates a channel for RFC 5424 messages: one per UDP datagram, or octet-counted over TCP (RFC 6587). */
export function createSyslogChannel(server: SyslogServer, context: ChannelContext): Channel {
  return server.protocol === 'udp'
    ? new UdpSyslogChannel<Notification>(server, (item) =>
        encodeRfc5424Message(item, context.server, process.pid),
      )
    : new TcpSyslogChannel(server, context)
}
