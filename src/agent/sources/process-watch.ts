import { existsSync } from 'node:fs'
import type { WatchCommand } from '../../tables/core/table.ts'
import { execCommand } from './exec.ts'

/** The longest time that Node can wait, in milliseconds: one that was silent for 24 days is started again. */
const SILENT_MS = 2 ** 31 - 1

/**
 * Hears a program that stays, and prints something whenever something has changed. What it prints is not
 * read: its sources tell how things are.
 */
export class ProcessWatch {
  private readonly watch: WatchCommand
  private readonly said: () => void
  private readonly stopped = new AbortController()
  private running: Promise<void> | undefined

  /** @param said called for all that it says */
  constructor(watch: WatchCommand, said: () => void) {
    this.watch = watch
    this.said = said
  }

  /** Starts it, where it does not run yet and the daemon does; see DaemonNews. */
  ensureStarted(): void {
    const { argv, socket } = this.watch
    if (this.running || !existsSync(socket)) return
    const heard = { piece: this.said, end: () => {} }
    this.running = execCommand(argv, SILENT_MS, this.stopped.signal, heard).then(() => {
      this.running = undefined
    })
  }

  /** Resolves once it has ended. */
  async stop(): Promise<void> {
    this.stopped.abort()
    await this.running
  }
}
