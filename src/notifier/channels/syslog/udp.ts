import { createSocket, type Socket } from 'node:dgram'
import { isIP } from 'node:net'
import type { ChannelContext } from '../define.ts'
import type { Channel, Notification, SendResult } from '../types.ts'
import { encodeRfc5424Message } from './rfc5424.ts'
import type { SyslogServer } from './target.ts'

/** What every receiver should take in one datagram (RFC 5426, 3.2), in bytes. */
const MAX_DATAGRAM_BYTES = 2048

/** UDP tells nobody whether a message arrived: it is taken once the system has it. */
export class UdpSyslogChannel implements Channel {
  private readonly target: SyslogServer
  private readonly server: string
  private socket: Socket | undefined

  constructor(target: SyslogServer, { server }: ChannelContext) {
    this.target = target
    this.server = server
  }

  async send(notifications: readonly Notification[], signal: AbortSignal): Promise<SendResult> {
    let accepted = 0
    for (const notification of notifications) {
      if (signal.aborted) return { accepted: accepted, problem: 'sending to the syslog server was canceled' }
      try {
        await this.sendOne(truncateDatagram(encodeRfc5424Message(notification, this.server, process.pid)))
      } catch (error) {
        const { code } = error as NodeJS.ErrnoException
        return { accepted: accepted, problem: `cannot send to syslog server ${this.target.host} (${code})` }
      }
      accepted++
    }
    return { accepted: accepted }
  }

  async close(): Promise<void> {
    const { socket } = this
    this.socket = undefined
    if (socket) await new Promise<void>((resolve) => socket.close(resolve))
  }

  private sendOne(message: Buffer): Promise<void> {
    this.socket ??= this.open()
    const { socket } = this
    const { host, port } = this.target
    return new Promise((resolve, reject) => {
      socket.send(message, port, host, (error) => (error ? reject(error) : resolve()))
    })
  }

  private open(): Socket {
    const socket = createSocket(isIP(this.target.host) === 6 ? 'udp6' : 'udp4')
    // Each `send` learns of its own errors; without a listener one that comes late would end the process.
    socket.on('error', () => {})
    return socket.unref()
  }
}

/** Cut off between two characters. */
function truncateDatagram(message: Buffer): Buffer {
  if (message.length <= MAX_DATAGRAM_BYTES) return message
  let end = MAX_DATAGRAM_BYTES
  while ((message[end]! & 0xc0) === 0x80) end--
  return message.subarray(0, end)
}
