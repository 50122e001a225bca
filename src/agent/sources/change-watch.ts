import { existsSync } from 'node:fs'
import type { ClientRequest, IncomingMessage } from 'node:http'
import type { SocketEndpoint } from '../../tables/core/script.ts'
import type { WatchCommand } from '../../tables/core/table.ts'
import { execCommand } from './exec.ts'
import { loadHttpModule } from './unix-http.ts'

/** The longest time that Node can wait, in milliseconds: one that was silent for 24 days is started again. */
const MAX_TIMEOUT_MS = 2 ** 31 - 1

/**
 * Hears a program that stays, and prints something whenever something has changed. What it prints is not
 * read: its sources tell how things are.
 */
export class ProcessWatch {
  private readonly watch: WatchCommand
  private readonly onChange: () => void
  private readonly abortController = new AbortController()
  private running: Promise<void> | undefined

  /** @param onChange called for all that it says */
  constructor(watch: WatchCommand, onChange: () => void) {
    this.watch = watch
    this.onChange = onChange
  }

  /** Starts it, where it does not run yet and the daemon does; see DaemonNews. */
  ensureStarted(): void {
    const { argv, socket } = this.watch
    if (this.running || !existsSync(socket)) return
    const sink = { write: this.onChange, end: () => {} }
    this.running = execCommand(argv, MAX_TIMEOUT_MS, this.abortController.signal, sink).then(() => {
      this.running = undefined
    })
  }

  /** Resolves once it has ended. */
  async stop(): Promise<void> {
    this.abortController.abort()
    await this.running
  }
}

/**
 * Hears a daemon that says on its socket when something has changed, in an answer that never ends. What it
 * says is not read: its sources tell how things are.
 */
export class SocketWatch {
  private readonly daemon: SocketEndpoint
  private readonly onChange: () => void
  private request: ClientRequest | undefined

  /** @param onChange called for all that it says, and once it is heard: nobody knows what was said before */
  constructor(daemon: SocketEndpoint, onChange: () => void) {
    this.daemon = daemon
    this.onChange = onChange
  }

  /**
   * Listens, where that is not so yet and the daemon runs. To be called every so often: a daemon comes, is
   * restarted, and goes. That it cannot be asked is said by the sources that it stands for.
   */
  ensureStarted(): void {
    const { name, path, socket, pidFile } = this.daemon
    if (this.request || !existsSync(socket) || !existsSync(pidFile)) return
    const request = loadHttpModule().request({
      socketPath: socket,
      path,
      headers: { host: name },
      agent: false,
    })
    this.request = request
    const onClose = () => {
      if (this.request === request) this.request = undefined
    }
    request.on('response', (response: IncomingMessage) => {
      if (response.statusCode !== 200) return request.destroy()
      this.onChange()
      response.on('data', this.onChange)
    })
    request.on('error', () => {})
    request.on('close', onClose)
    request.end()
  }

  stop(): void {
    this.request?.destroy()
    this.request = undefined
  }
}
