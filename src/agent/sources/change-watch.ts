import { existsSync } from 'node:fs'
import type { ClientRequest, IncomingMessage } from 'node:http'
import type { SocketEndpoint } from '../../tables/core/script.ts'
import type { WatchCommand } from '../../tables/core/table.ts'
import { execCommand } from './exec.ts'
import { loadHttpModule } from './unix-http.ts'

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
    const heard = { write: this.said, end: () => {} }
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

/**
 * Hears a daemon that says on its socket when something has changed, in an answer that never ends. What it
 * says is not read: its sources tell how things are.
 */
export class SocketWatch {
  private readonly daemon: SocketEndpoint
  private readonly said: () => void
  private call: ClientRequest | undefined

  /** @param said called for all that it says, and once it is heard: nobody knows what was said before */
  constructor(daemon: SocketEndpoint, said: () => void) {
    this.daemon = daemon
    this.said = said
  }

  /**
   * Listens, where that is not so yet and the daemon runs. To be called every so often: a daemon comes, is
   * restarted, and goes. That it cannot be asked is said by the sources that it stands for.
   */
  ensureStarted(): void {
    const { name, path, socket, pidFile } = this.daemon
    if (this.call || !existsSync(socket) || !existsSync(pidFile)) return
    const call = loadHttpModule().request({ socketPath: socket, path, headers: { host: name }, agent: false })
    this.call = call
    const over = () => {
      if (this.call === call) this.call = undefined
    }
    call.on('response', (reply: IncomingMessage) => {
      if (reply.statusCode !== 200) return call.destroy()
      this.said()
      reply.on('data', this.said)
    })
    call.on('error', () => {})
    call.on('close', over)
    call.end()
  }

  stop(): void {
    this.call?.destroy()
    this.call = undefined
  }
}
