import { errorMessage, type Log } from '../log.ts'
import { type Paths, resolvePaths } from '../paths.ts'
import { createSystemdNotifier, type SystemdNotifier } from './sd-notify.ts'
import { onStopSignal, ShutdownHooks } from './shutdown-hooks.ts'

/**
 * Has a fault that nobody foresaw in the log as an error, with its place; Node's own words have no priority.
 */
function logUncaughtExceptions(log: Log): void {
  process.on('uncaughtExceptionMonitor', (error) => {
    const [topFrame = ''] = /^ {4}at .*$/m.exec((error as Partial<Error> | undefined)?.stack ?? '') ?? []
    log.error(`exiting on an uncaught exception: ${errorMessage(error)} ${topFrame.trim()}`)
  })
}

/** What a daemon works with. */
export interface DaemonDeps {
  readonly paths: Paths
  /** Of this server; undefined: it has none of its own, or none yet. */
  readonly address: string | undefined
  readonly log: Log
  readonly systemd: SystemdNotifier
  /** What is acquired is registered here. */
  readonly shutdownHooks: ShutdownHooks
}

/** A daemon (src/app): nothing happens before it is started. */
export abstract class Daemon<Deps extends Pick<DaemonDeps, 'log' | 'shutdownHooks'> = DaemonDeps> {
  protected readonly deps: Deps

  constructor(deps: Deps) {
    this.deps = deps
  }

  /**
   * Resolves when it does its work. Rejects with a sentence if it cannot; `stop` then releases what it had.
   */
  abstract start(): Promise<void>

  /** Releases everything. Never rejects. */
  stop(): Promise<void> {
    const { shutdownHooks, log } = this.deps
    return shutdownHooks.runAll(log)
  }
}

/**
 * The process of a daemon: starts it, and at a signal stops it and ends. Why it cannot start is logged as one
 * sentence, and the process ends with 1.
 */
export function runDaemon(
  log: Log,
  createDaemon: (deps: DaemonDeps) => Pick<Daemon, 'start' | 'stop'>,
): void {
  const { NETQ_ROOT = '/', NETQ_ADDRESS: address } = process.env
  const systemd = createSystemdNotifier()
  const daemon = createDaemon({
    paths: resolvePaths(NETQ_ROOT),
    address,
    log,
    systemd: systemd,
    shutdownHooks: new ShutdownHooks(),
  })
  logUncaughtExceptions(log)
  onStopSignal(() => {
    systemd.stopping()
    return daemon.stop()
  })
  daemon.start().catch(async (error: unknown) => {
    log.error(`cannot start: ${errorMessage(error)}`)
    await daemon.stop()
    process.exit(1)
  })
}
