import { existsSync } from 'node:fs'
import { requestUnixSocket } from '../../platform/net/unix-http-client.ts'
import type { SocketEndpoint, WatchCommand } from '../../tables/core/source.ts'
import { execCommand } from './exec.ts'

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
  /** Aborted unless a subscription is open or being opened. */
  private subscription: AbortController | undefined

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
    const { socket, pidFile } = this.daemon
    if (this.subscription?.signal.aborted === false || !existsSync(socket) || !existsSync(pidFile)) return
    const subscription = new AbortController()
    this.subscription = subscription
    const close = () => subscription.abort()
    this.listen(subscription.signal).then(close, close)
  }

  stop(): void {
    this.subscription?.abort()
  }

  private async listen(signal: AbortSignal): Promise<void> {
    const { name, path, socket } = this.daemon
    const { status, body } = await requestUnixSocket(socket, { path, headers: { host: name }, signal })
    if (status !== 200) return
    this.onChange()
    for await (const _ of body) if (!signal.aborted) this.onChange()
  }
}
