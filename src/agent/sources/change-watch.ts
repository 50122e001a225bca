import { existsSync } from 'node:fs'
import type { ClientRequest, IncomingMessage } from 'node:http'
import type { SocketEndpoint, WatchCommand } from '../../tables/core/source.ts'
import { execCommand } from './exec.ts'
import { loadHttpModule } from './unix-http.ts'

/** The longest delay that Node supports. A program that is silent for these 24 days is restarted. */
const MAX_TIMEOUT_MS = 2 ** 31 - 1

/**
 * Runs a long-lived program that prints whenever something changes. The output is only a trigger; the state
 * comes from polling.
 */
export class ProcessWatch {
  private readonly watch: WatchCommand
  private readonly onChange: () => void
  private readonly abortController = new AbortController()
  private running: Promise<void> | undefined

  constructor(watch: WatchCommand, onChange: () => void) {
    this.watch = watch
    this.onChange = onChange
  }

  /** Starts the program if its daemon is running. Call it periodically, because the daemon may restart. */
  ensureStarted(): void {
    const { socket } = this.watch
    if (this.running || !existsSync(socket)) return
    const sink = { write: this.onChange, end: () => {} }
    this.running = execCommand(this.watch, MAX_TIMEOUT_MS, this.abortController.signal, sink).then(() => {
      this.running = undefined
    })
  }

  /** Resolves once the program has exited. */
  async stop(): Promise<void> {
    this.abortController.abort()
    await this.running
  }
}

/**
 * Subscribes to a daemon's streaming HTTP endpoint. The data is only a trigger; the state comes from polling.
 */
export class SocketWatch {
  private readonly daemon: SocketEndpoint
  private readonly onChange: () => void
  private request: ClientRequest | undefined

  /** @param onChange also called on connect, because earlier changes may have been missed */
  constructor(daemon: SocketEndpoint, onChange: () => void) {
    this.daemon = daemon
    this.onChange = onChange
  }

  /**
   * Connects if the daemon is running. Call it periodically, because the daemon may restart. Errors are
   * ignored here: the daemon's sources report them.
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
