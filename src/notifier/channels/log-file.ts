import { constants } from 'node:fs'
import { type FileHandle, mkdir, open } from 'node:fs/promises'
import { dirname } from 'node:path'
import { untilAborted } from '../../base/platform/daemon/background-loop.ts'
import { errorMessage, isProgrammingError } from '../../base/platform/log.ts'
import type { Channel, Notification, SendResult } from '../channel.ts'
import type { ChannelContext } from './integration-type.ts'
import { formatLogFileLine } from './syslog-format.ts'

const { O_APPEND, O_CREAT, O_WRONLY } = constants

/** The write in progress, by path. One that hangs keeps a thread of libuv, so no other starts beside it. */
const writes = new Map<string, Promise<SendResult>>()

/**
 * Appends to the notifier's log file, which gets every event not routed to None. The file is reopened for
 * each batch (under 1 ms), so it can be rotated or truncated at any time without splitting a batch.
 */
export class LogFileChannel implements Channel {
  private readonly path: string
  private readonly server: string
  private readonly timeoutMs: number
  /** Set if a full disk cut the last write mid-line. The next write then starts with a newline. */
  private hasPartialLine = false

  constructor({ logFile, server, timeoutMs }: ChannelContext) {
    this.path = logFile
    this.server = server
    this.timeoutMs = timeoutMs
  }

  async send(notifications: readonly Notification[], signal: AbortSignal): Promise<SendResult> {
    const { path } = this
    const deadline = AbortSignal.timeout(this.timeoutMs)
    while (writes.has(path) && !deadline.aborted) await untilAborted(writes.get(path)!, deadline)
    if (!deadline.aborted && !signal.aborted) {
      const writing = this.write(notifications).finally(() => writes.delete(path))
      writes.set(path, writing)
      const result = await untilAborted(writing, deadline)
      if (result) return result
    }
    return { accepted: 0, problem: `writing to ${path} ${signal.aborted ? 'was canceled' : 'timed out'}` }
  }

  async close(): Promise<void> {}

  private async write(notifications: readonly Notification[]): Promise<SendResult> {
    const lines = notifications.map((notification) =>
      Buffer.from(formatLogFileLine(notification, this.server, process.pid)),
    )
    const prefixBytes = this.hasPartialLine ? 1 : 0
    const bytes = Buffer.concat(prefixBytes ? [Buffer.from('\n'), ...lines] : lines)
    let written = 0
    try {
      const file = await this.open()
      try {
        while (written < bytes.length) written += (await file.write(bytes, written)).bytesWritten
      } finally {
        await file.close()
      }
      this.hasPartialLine = false
      return { accepted: notifications.length }
    } catch (error) {
      if (isProgrammingError(error)) throw error
      const { accepted, rest } = countCompleteLines(lines, written - prefixBytes)
      if (written > 0) this.hasPartialLine = rest > 0
      return { accepted, problem: `cannot write to ${this.path} (${errorMessage(error)})` }
    }
  }

  private async open(): Promise<FileHandle> {
    const flags = O_WRONLY | O_APPEND | O_CREAT
    try {
      return await open(this.path, flags, 0o644)
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error
      await mkdir(dirname(this.path), { recursive: true })
      return open(this.path, flags, 0o644)
    }
  }
}

/** Counts the complete lines in the first `bytes` bytes. `rest` is the length of the partial line. */
function countCompleteLines(lines: readonly Buffer[], bytes: number): { accepted: number; rest: number } {
  let rest = Math.max(0, bytes)
  for (const [accepted, line] of lines.entries()) {
    if (rest < line.length) return { accepted, rest }
    rest -= line.length
  }
  return { accepted: lines.length, rest: 0 }
}
