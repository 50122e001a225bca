import type { RemoteInfo } from 'node:dgram'
import type { MessageListener } from 'net-snmp'
import { succeeds } from '../../../base/attempt.ts'
import { isWellFramed } from './framing.ts'

/**
 * Takes the place of net-snmp's UDP socket, so that netq owns the real one and decides what the library sees.
 * The library would accept a response from any address and at any security level.
 */
export class LibrarySocket {
  /** The library's `dgramModule` option. */
  readonly dgramModule = { createSocket: (): object => this }
  private readonly onSend: (message: Buffer) => void
  private listener: MessageListener | undefined

  constructor(onSend: (message: Buffer) => void) {
    this.onSend = onSend
  }

  /** Returns false if the message cannot be decoded. */
  deliver(message: Buffer, from: RemoteInfo): boolean {
    if (!isWellFramed(message)) return false
    return succeeds(() => this.listener?.(message, from))
  }

  // The library calls the methods below.

  on(event: string, listener: MessageListener): void {
    if (event === 'message') this.listener = listener
  }

  send(message: Buffer, _start: number, _bytes: number, _port: number, _to: string, done: () => void): void {
    this.onSend(message)
    done()
  }

  bind(): void {}
  ref(): void {}
  unref(): void {}
}
