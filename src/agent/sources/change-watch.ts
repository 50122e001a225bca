import { existsSync } from 'node:fs'
import { requestUnixSocket } from '../../platform/net/unix-http-client.ts'
import type { SocketEndpoint, TableSource, WatchCommand } from '../../tables/core/source.ts'
import { execCommand } from './exec.ts'

/** A subscription to a daemon's change notifications. They only trigger polls; their content is ignored. */
export interface ChangeWatch {
  /** Subscribes if the daemon is running. Call it periodically, because the daemon may restart. */
  ensureStarted(): void
  stop(): void | Promise<void>
}

/** Returns undefined if the source's daemon does not announce its changes. */
export function createChangeWatch(source: TableSource, onChange: () => void): ChangeWatch | undefined {
  const endpoint = getEventsEndpoint(source)
  return endpoint
    ? new SocketWatch(endpoint, onChange)
    : source.watch && new ProcessWatch(source.watch, onChange)
}

/** Sources with the same key share one watch. */
export const toWatchKey = (source: TableSource): string =>
  JSON.stringify([getEventsEndpoint(source), source.watch])

function getEventsEndpoint(source: TableSource): SocketEndpoint | undefined {
  if (source.kind !== 'socket' || source.eventsPath === undefined) return undefined
  return { name: source.name, path: source.eventsPath, socket: source.socket, pidFile: source.pidFile }
}

/** The longest delay that Node supports. A program that is silent for these 24 days is restarted. */
const MAX_TIMEOUT_MS = 2 ** 31 - 1

/** Runs a long-lived program that prints whenever something changes. */
class ProcessWatch implements ChangeWatch {
  private readonly watch: WatchCommand
  private readonly onChange: () => void
  private readonly abortController = new AbortController()
  private running: Promise<void> | undefined

  constructor(watch: WatchCommand, onChange: () => void) {
    this.watch = watch
    this.onChange = onChange
  }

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

/** Reads a daemon's streaming HTTP endpoint. Errors are ignored, because the daemon's sources report them. */
class SocketWatch implements ChangeWatch {
  private readonly daemon: SocketEndpoint
  private readonly onChange: () => void
  /** Aborted unless a subscription is open or being opened. */
  private subscription: AbortController | undefined

  /** @param onChange also called on connect, because earlier changes may have been missed */
  constructor(daemon: SocketEndpoint, onChange: () => void) {
    this.daemon = daemon
    this.onChange = onChange
  }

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
