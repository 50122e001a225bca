import { errorMessage, type Log } from '../platform/log.ts'
import { normalizeHostname } from '../text/net/hostname.ts'

/** Names that say nothing: of a machine that DHCP or its administrator has not named yet. */
const NO_NAMES = /^(localhost\d?(\.localdomain\d?|\.local)?|debian|cumulus|linux|sonic|switch)$/i

/** Whether others may be called so as well, until they are named. */
export const isDefaultHostname = (name: string) => NO_NAMES.test(name)

interface Work {
  start(): void
  stop(): Promise<void>
}

export interface HostnameWatcherOptions {
  /** The name of this node as it is now; '' or '(none)' where it has none yet. */
  readonly readHostname: () => string
  readonly createAgent: (name: string) => Work
  readonly log: Log
  /** Called every so often while there is no name: the process is alive, though it does nothing. */
  readonly onWaiting?: () => void
  readonly intervalMs?: number
}

/**
 * An agent under the name that its node has. A switch that is installed by ZTP is called `localhost` for a
 * while: when the name changes, the agent goes on under the new one, with everything that it reads; without a
 * name it waits for one.
 */
export class HostnameWatcher {
  private readonly parts: HostnameWatcherOptions
  private current: { readonly name: string; readonly work: Work | undefined } | undefined
  private timer: NodeJS.Timeout | undefined
  private changing: Promise<void> = Promise.resolve()
  private stopped = false

  constructor(parts: HostnameWatcherOptions) {
    this.parts = parts
  }

  /** Throws one sentence if the agent cannot run here at all. */
  start(): void {
    this.use(normalizeHostname(this.parts.readHostname()))
    const { intervalMs = 5_000 } = this.parts
    this.timer = setInterval(() => this.look(), intervalMs)
  }

  async stop(): Promise<void> {
    this.stopped = true
    clearInterval(this.timer)
    await this.changing
    await this.current?.work?.stop()
  }

  private look(): void {
    const { readHostname, log, onWaiting } = this.parts
    const name = normalizeHostname(readHostname())
    if (!isName(name)) onWaiting?.()
    const before = this.current
    if (!before || name === before.name) return
    this.current = undefined
    this.changing = this.changing
      .then(() => before.work?.stop())
      .then(() => {
        if (this.stopped) return
        if (isName(before.name) && isName(name))
          log.warning(`the hostname changed from ${before.name} to ${name}; reporting under the new name`)
        this.use(name)
      })
      .catch((error: unknown) => {
        log.error(`cannot restart the agent as ${name}: ${errorMessage(error)}`)
        this.current = { name: before.name, work: undefined }
      })
  }

  private use(name: string): void {
    const { createAgent, log } = this.parts
    if (!isName(name)) {
      log.warning(
        'this node has no hostname yet; nothing is reported until it gets one or `hostname` is set in netq.yml',
      )
      this.current = { name, work: undefined }
      return
    }
    if (isDefaultHostname(name))
      log.warning(
        `this node has the default hostname ${name}, and the servers accept only one agent per hostname; rename the node, or set \`hostname\` in netq.yml`,
      )
    const work = createAgent(name)
    work.start()
    this.current = { name, work }
  }
}

function isName(name: string): boolean {
  return name !== '' && name !== '(none)'
}
