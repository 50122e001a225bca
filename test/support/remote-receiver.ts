import { type ChildProcess, spawn } from 'node:child_process'
import { join } from 'node:path'
import { endChild } from '../../lab/util/child.ts'
import type { Received } from './receiver.ts'
import { until } from './until.ts'

/** A webhook receiver (receiver.ts) in another network namespace. */
export class RemoteReceiver {
  readonly events: Received[] = []
  url = ''
  private child: ChildProcess | undefined

  /** @param inside command prefix that enters the namespace */
  async start(inside: readonly string[], address: string): Promise<void> {
    const script = join(import.meta.dirname, 'receiver-child.ts')
    const [command = '', ...argv] = [...inside, process.execPath, script, address]
    this.child = spawn(command, argv, { stdio: ['ignore', 'inherit', 'inherit', 'ipc'] })
    this.child.on('message', ({ url, event }: { url?: string; event?: Received }) => {
      if (url) this.url = url
      if (event) this.events.push(event)
    })
    await until('the receiver listens', () => this.url !== '')
  }

  /** Waits for an event whose message matches. */
  async waitForEvent(what: string, message: RegExp): Promise<void> {
    await until(what, () => {
      if (this.events.some((event) => message.test(event.message))) return true
      throw new Error(`received: ${this.events.map((event) => event.message).join('; ')}`)
    })
  }

  async stop(): Promise<void> {
    if (this.child) await endChild(this.child)
  }
}
