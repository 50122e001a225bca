import { type Log, sentenceOf } from '../log.ts'
import { type Paths, pathsUnder } from '../paths.ts'
import { type Manager, serviceManager } from './sd-notify.ts'
import { onStopSignal, Releasers } from './shutdown-hooks.ts'

/**
 * Has a fault that nobody foresaw in the log as an error, with its place; Node's own words have no priority.
 */
function tellFaults(log: Log): void {
  process.on('uncaughtExceptionMonitor', (error) => {
    const [place = ''] = /^ {4}at .*$/m.exec((error as Partial<Error> | undefined)?.stack ?? '') ?? []
    log.error(`ends by a fault of its own: ${sentenceOf(error)} ${place.trim()}`)
  })
}

/** What a daemon works with. */
export interface DaemonParts {
  readonly paths: Paths
  /** Of this server; undefined: it has none of its own, or none yet. */
  readonly address: string | undefined
  readonly log: Log
  readonly manager: Manager
  /** What is acquired is registered here. */
  readonly releasers: Releasers
}

/** A daemon (src/app): nothing happens before it is started. */
export abstract class Daemon<Parts extends Pick<DaemonParts, 'log' | 'releasers'> = DaemonParts> {
  protected readonly parts: Parts

  constructor(parts: Parts) {
    this.parts = parts
  }

  /**
   * Resolves when it does its work. Rejects with a sentence if it cannot; `stop` then releases what it had.
   */
  abstract start(): Promise<void>

  /** Releases everything. Never rejects. */
  stop(): Promise<void> {
    const { releasers, log } = this.parts
    return releasers.releaseAll(log)
  }
}

/**
 * The process of a daemon: starts it, and at a signal stops it and ends. Why it cannot start is logged as one
 * sentence, and the process ends with 1.
 */
export function runDaemon(log: Log, make: (parts: DaemonParts) => Pick<Daemon, 'start' | 'stop'>): void {
  const { NETQ_ROOT = '/', NETQ_ADDRESS: address } = process.env
  const manager = serviceManager()
  const daemon = make({ paths: pathsUnder(NETQ_ROOT), address, log, manager, releasers: new Releasers() })
  tellFaults(log)
  onStopSignal(() => {
    manager.stopping()
    return daemon.stop()
  })
  daemon.start().catch(async (error: unknown) => {
    log.error(`cannot start: ${sentenceOf(error)}`)
    await daemon.stop()
    process.exit(1)
  })
}
