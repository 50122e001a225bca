import { once } from 'node:events'
import { connect, type Socket } from 'node:net'
import type { ChannelContext } from '../define.ts'
import type { Channel, Notification, SendResult } from '../types.ts'
import { encodeRfc5424Message } from './rfc5424.ts'
import type { SyslogServer } from './target.ts'

/**
 * One connection, kept. A receiver of syslog acknowledges nothing, so a batch is taken once the system has
 * its bytes. If the connection then breaks with an error, the receiver may not have read the last batch: it
 * is sent once more, before the next one, and a collector knows the repeats by their ids. A connection that
 * was ended in order was read to its end.
 */
export class TcpSyslogChannel implements Channel {
  private readonly target: SyslogServer
  private readonly server: string
  private readonly timeoutMs: number
  private socket: Socket | undefined
  /** The last batch that was written, and, after the connection broke, what has to be repeated of it. */
  private lastBatch: Buffer = Buffer.alloc(0)
  private unconfirmed: Buffer = Buffer.alloc(0)

  constructor(target: SyslogServer, { server, timeoutMs }: ChannelContext) {
    this.target = target
    this.server = server
    this.timeoutMs = timeoutMs
  }

  async send(notifications: readonly Notification[], signal: AbortSignal): Promise<SendResult> {
    const batch = Buffer.concat(notifications.map((notification) => this.frame(notification)))
    const timeout = AbortSignal.timeout(this.timeoutMs)
    const stop = AbortSignal.any([signal, timeout])
    try {
      await this.write(batch, stop)
      return { accepted: notifications.length }
    } catch (error) {
      // Half a message may be on the way: whatever follows needs a connection of its own.
      this.socket?.destroy()
      const endpoint = `syslog server ${this.target.host} port ${this.target.port}`
      if (signal.aborted) return { accepted: 0, problem: `sending to ${endpoint} was canceled` }
      if (timeout.aborted) {
        return { accepted: 0, problem: `sending to ${endpoint} timed out after ${this.timeoutMs / 1000} s` }
      }
      return {
        accepted: 0,
        problem: `cannot connect to ${endpoint} (${(error as NodeJS.ErrnoException).code})`,
      }
    }
  }

  async close(): Promise<void> {
    this.socket?.destroySoon()
    this.socket = undefined
  }

  private frame(notification: Notification): Buffer {
    const message = encodeRfc5424Message(notification, this.server, process.pid)
    return Buffer.concat([Buffer.from(`${message.length} `), message])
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
    // Nothing is expected from there; unread, it would hide that the connection ends.
    socket.resume()
    await once(socket, 'connect', { signal: stop })
    established = true
    return socket.unref()
  }
}
