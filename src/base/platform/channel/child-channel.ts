import type { ChildProcessByStdio } from 'node:child_process'
import { once } from 'node:events'
import type { Readable, Writable } from 'node:stream'
import { setImmediate as yieldToEventLoop } from 'node:timers/promises'
import { Channel, ChannelError } from './channel.ts'

/** Above the longest line of netq-query, and below the length at which V8 refuses a string. */
const MAX_LINE_CHARS = 2 ** 28
/** With more unread lines, the child has to wait. */
const MAX_UNREAD_LINES = 1024

type PipedChild = ChildProcessByStdio<Writable, Readable, Readable | null>

/**
 * Messages to and from a child process, one per line on its standard input and output. Unlike Node's IPC,
 * this works for a child that blocks in a library or runs in a sandbox, and for programs such as nft.
 */
export class ChildChannel<Sent, Received> extends Channel<string> {
  private readonly child: PipedChild
  private readonly maxLineChars: number
  private readonly exited: Promise<unknown>
  private readonly unreadLines: string[] = []
  /** A child that is killed while it writes leaves a partial last line, which is never delivered. */
  private partialLine = ''
  /** The nth call that waits gets the nth line that arrives for one. */
  private waitCount = 0
  private deliveryCount = 0

  constructor(child: PipedChild, maxLineChars = MAX_LINE_CHARS) {
    super()
    this.child = child
    this.maxLineChars = maxLineChars
    this.exited = new Promise((resolve) => child.once('close', resolve))
    child.on('error', (error) => this.end(new ChannelError('crash', error)))
    child.once('close', () => this.end(new ChannelError('exit')))
    // The exit that breaks the pipe reports the failure.
    child.stdin.on('error', () => {})
    child.stdout.setEncoding('utf8').on('data', (text: string) => this.splitLines(text))
  }

  /** Sends a message as JSON. */
  send(message: Sent): void {
    this.sendLine(JSON.stringify(message))
  }

  sendLine(line: string): void {
    this.child.stdin.write(`${line}\n`)
  }

  /** Lets the child read what was sent. Waits for all of it only if it exceeds `maxUnsentBytes`. */
  async drain(maxUnsentBytes: number): Promise<void> {
    const { stdin } = this.child
    if (stdin.writableLength === 0) return
    // A backlog is written only while the event loop runs.
    if (stdin.writableLength <= maxUnsentBytes) await yieldToEventLoop()
    else await Promise.race([once(stdin, 'drain').catch(() => this.exited), this.exited])
  }

  /** Closes the child's standard input. */
  endInput(): void {
    this.child.stdin.end()
  }

  /** Returns the next line, parsed as JSON. Rejects with ChannelError. */
  async receive(timeoutMs?: number): Promise<Received> {
    const line = await this.receiveLine(timeoutMs)
    try {
      return JSON.parse(line) as Received
    } catch {
      // No `cause`: the parser's message quotes the line, which may hold a secret.
      const error = new ChannelError('invalid')
      this.discardUnread()
      this.end(error)
      throw error
    }
  }

  /** Returns the next line, even if the channel has ended since it arrived. Rejects with ChannelError. */
  async receiveLine(timeoutMs?: number): Promise<string> {
    this.child.stdout.resume()
    return this.unreadLines.shift() ?? this.waitFor(this.waitCount++, timeoutMs)
  }

  discardUnread(): void {
    this.unreadLines.length = 0
    this.partialLine = ''
  }

  protected kill(): Promise<unknown> {
    this.child.kill('SIGKILL')
    // A paused pipe never closes. A child that found no file descriptors has no pipe.
    this.child.stdout?.resume()
    return this.exited
  }

  private splitLines(text: string): void {
    for (const [index, part] of text.split('\n').entries()) {
      if (this.endError) return
      if (index > 0) this.completeLine()
      this.partialLine += part
      if (this.partialLine.length > this.maxLineChars) this.end(new ChannelError('invalid'))
    }
    if (this.unreadLines.length > MAX_UNREAD_LINES) this.child.stdout.pause()
  }

  private completeLine(): void {
    if (this.deliver(this.deliveryCount, this.partialLine)) this.deliveryCount++
    else this.unreadLines.push(this.partialLine)
    this.partialLine = ''
  }
}
