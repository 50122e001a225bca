import { describeError, describeUnexpectedError, type Logger } from '../log.ts'
import { installResolver } from '../net/resolver.ts'
import { readServerAddresses, type ServerAddresses } from '../net/server-addresses.ts'
import { type InstallPaths, resolvePaths } from '../paths.ts'
import type { LoopOptions, LoopStep } from './background-loop.ts'
import { BackgroundLoop } from './background-loop.ts'
import { createSystemdNotifier, type SystemdNotifier } from './sd-notify.ts'
import { onStopSignal, ShutdownHooks } from './shutdown-hooks.ts'

/** Dependencies that every daemon receives. */
export interface DaemonDeps extends ServerAddresses {
  readonly paths: InstallPaths
  readonly log: Logger
  readonly systemd: SystemdNotifier
  /** Register the cleanup of every acquired resource here. */
  readonly shutdownHooks: ShutdownHooks
}

/** Base class of the daemons in src/app. Constructors have no side effects. */
export abstract class Daemon<Deps extends Pick<DaemonDeps, 'log' | 'shutdownHooks'> = DaemonDeps> {
  protected readonly deps: Deps

  constructor(deps: Deps) {
    this.deps = deps
  }

  /** Resolves once the daemon is serving. If it rejects, call `stop` to release what was acquired. */
  abstract start(): Promise<void>

  /** Releases all resources. Never rejects. */
  stop(): Promise<void> {
    return this.deps.shutdownHooks.runAll(this.deps.log)
  }
}

/** Starts a BackgroundLoop that stops when the daemon does. */
export function startLoop(
  { log, shutdownHooks }: Pick<DaemonDeps, 'log' | 'shutdownHooks'>,
  name: string,
  step: LoopStep,
  options?: LoopOptions,
): void {
  const loop = new BackgroundLoop(name, log, step, options)
  shutdownHooks.add(name, () => loop.stop())
}

/** Runs a daemon until SIGTERM or SIGINT. If it fails to start, logs the reason and exits with status 1. */
export function runDaemon(log: Logger, create: (deps: DaemonDeps) => Pick<Daemon, 'start' | 'stop'>): void {
  const { NETQ_ROOT = '/' } = process.env
  const systemd = createSystemdNotifier()
  const paths = resolvePaths(NETQ_ROOT)
  let addresses: ServerAddresses
  try {
    addresses = readServerAddresses(paths)
  } catch (error) {
    log.error(`cannot start: ${describeError(error)}`)
    process.exit(1)
  }
  installResolver()
  const daemon = create({ paths, ...addresses, log, systemd, shutdownHooks: new ShutdownHooks() })
  // In a container, standard error is a file on the volume. A full disk must not end the daemon.
  process.stderr.on('error', () => {})
  // Node's own crash output has no journal priority, so the exception is also logged as an error.
  process.on('uncaughtExceptionMonitor', (error) => {
    log.error(`exiting on an uncaught exception: ${describeUnexpectedError(error)}`)
  })
  onStopSignal(() => {
    systemd.stopping()
    return daemon.stop()
  })
  daemon.start().catch(async (error: unknown) => {
    log.error(`cannot start: ${describeError(error)}`)
    await daemon.stop()
    process.exit(1)
  })
}
