import { describeError, type Logger } from '../base/platform/log.ts'
import { isDefaultHostname, normalizeHostname } from '../base/text/net/hostname.ts'

interface Startable {
  start(): void
  stop(): Promise<void>
}

export interface HostnameWatcherOptions {
  /** Returns the current hostname; '' or '(none)' if it is not set. */
  readonly readHostname: () => string
  readonly createAgent: (name: string) => Startable
  readonly log: Logger
  /** Called periodically while there is no hostname, to show that the idle process is alive. */
  readonly onWaiting?: () => void
  readonly intervalMs?: number
}

/**
 * Runs an agent under the node's current hostname, and restarts it when the name changes. A switch installed
 * by ZTP is called `localhost` at first. Without a hostname, no agent runs.
 */
export class HostnameWatcher {
  private readonly options: HostnameWatcherOptions
  private current: { readonly name: string; readonly agent: Startable | undefined } | undefined
  private timer: NodeJS.Timeout | undefined
  private restarting: Promise<void> = Promise.resolve()
  private stopped = false

  constructor(options: HostnameWatcherOptions) {
    this.options = options
  }

  /** Throws if the agent cannot start. */
  start(): void {
    this.startAgent(normalizeHostname(this.options.readHostname()))
    const { intervalMs = 1000 } = this.options
    this.timer = setInterval(() => this.checkHostname(), intervalMs)
  }

  async stop(): Promise<void> {
    this.stopped = true
    clearInterval(this.timer)
    await this.restarting
    await this.current?.agent?.stop()
  }

  private checkHostname(): void {
    const { readHostname, log, onWaiting } = this.options
    const name = normalizeHostname(readHostname())
    if (!isHostnameSet(name)) onWaiting?.()
    const previous = this.current
    if (!previous || name === previous.name) return
    this.current = undefined
    this.restarting = this.restarting
      .then(() => previous.agent?.stop())
      .then(() => {
        if (this.stopped) return
        if (isHostnameSet(previous.name) && isHostnameSet(name))
          log.warning(`the hostname changed from ${previous.name} to ${name}; reporting under the new name`)
        this.startAgent(name)
      })
      .catch((error: unknown) => {
        log.error(`cannot restart the agent as ${name}: ${describeError(error)}`)
        this.current = { name: previous.name, agent: undefined }
      })
  }

  private startAgent(name: string): void {
    const { createAgent, log } = this.options
    if (!isHostnameSet(name)) {
      log.warning(
        'this node has no hostname yet; reporting is paused until one is assigned or `hostname` is set in netq.yml',
      )
      this.current = { name, agent: undefined }
      return
    }
    if (isDefaultHostname(name))
      log.warning(
        `this node has the default hostname ${name}, and the servers accept only one agent per hostname; rename the node, or set \`hostname\` in netq.yml`,
      )
    const agent = createAgent(name)
    agent.start()
    this.current = { name, agent }
  }
}

function isHostnameSet(name: string): boolean {
  return name !== '' && name !== '(none)'
}
