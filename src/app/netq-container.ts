import { appendFileSync, mkdirSync, rmSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { writeNodeApiToken } from '../base/config/node-api-token.ts'
import { ensureServiceLogFile } from '../base/platform/accounts.ts'
import {
  buildContainerBackupCommand,
  CONTAINER_PATHS,
  markContainerPrepared,
} from '../base/platform/daemon/container.ts'
import { Daemon, type DaemonDeps, runDaemon, startLoop } from '../base/platform/daemon/daemon.ts'
import { createSupervisor, listStartedServices } from '../base/platform/daemon/supervisor.ts'
import { createLog, errorMessage } from '../base/platform/log.ts'
import { getBoundAddress } from '../base/platform/net/server-addresses.ts'
import { resolvePaths } from '../base/platform/paths.ts'
import { getServiceDeclaration, listServicesInStopOrder } from '../base/platform/service-catalog.ts'
import { VERSION } from '../base/version.ts'
import { writeToStream } from '../cli/core/io.ts'
import { CONSOLE_PORT } from '../protocol/console/console-api.ts'
import { EXIT_STATUS } from '../protocol/messages/exit-status.ts'
import { AccountStore } from './container/account-store.ts'
import { issueOneTimePassword } from './container/first-login.ts'
import { isLocalStoreUp, readHeartbeat, writeHealthVerdict } from './container/health.ts'
import { LogForwarder } from './container/log-forwarder.ts'
import { runProgram, stepDown } from './container/run-command.ts'
import { configureAgent, isServerListPending, pinServers, submitServerList } from './container/server-list.ts'
import { runServiceCommand } from './container/service-command.ts'
import { ServiceMonitor } from './container/service-monitor.ts'
import {
  type ContainerRole,
  type ContainerSettings,
  listContainerServices,
  parseContainerSettings,
} from './container/settings.ts'
import { findSilentServices } from './container/socket-probes.ts'
import {
  linkHostDaemons,
  linkStateDirectories,
  prepareBackupDirectories,
  prepareVolume,
  VOLUME_DIR,
} from './container/state-volume.ts'
import { applyTmpfiles } from './container/tmpfiles.ts'
import { requireSafeUpgrade } from './container/upgrade-guard.ts'

const POLL_INTERVAL_MS = 500
const HEALTH_INTERVAL_MS = 2000
const SERVER_LIST_RETRY_MS = 10_000
/** What only the entry point keeps in the volume. */
const OWN_STATE_DIR = join(VOLUME_DIR, 'container')
const LOGROTATE = [
  'logrotate',
  '--state',
  join(OWN_STATE_DIR, 'logrotate.status'),
  '/etc/netq-logrotate.conf',
]

/** Runs `netq-container run`, `netq-container link-state`, or the arguments of `netq-service`. */
export async function runContainerCommand([command, ...args]: readonly string[]): Promise<void> {
  const role: ContainerRole = process.env.NETQ_CONTAINER_ROLE === 'server' ? 'server' : 'agent'
  try {
    if (command === 'run')
      runDaemon(
        createLog('netq-container', 'info', appendToOwnLog),
        (deps) => new ContainerDaemon({ ...deps, role }),
      )
    else if (command === 'link-state') linkStateDirectories()
    else {
      const print = (text: string) => writeToStream(process.stdout, text)
      process.exitCode = await runServiceCommand(role, args, resolvePaths('/'), print)
    }
  } catch (error) {
    process.stderr.write(`${errorMessage(error)}\n`)
    process.exitCode = EXIT_STATUS.negative
  }
}

function appendToOwnLog(line: string): void {
  try {
    appendFileSync(CONTAINER_PATHS.log, line, { mode: 0o640 })
  } catch {
    // The volume is full or not prepared yet. Standard error has the line.
  }
}

/** The entry point of the images: starts, supervises and stops the services, as systemd would. */
class ContainerDaemon extends Daemon<DaemonDeps & { readonly role: ContainerRole }> {
  private readonly accounts = new AccountStore('/etc', join(OWN_STATE_DIR, 'accounts'))
  private starting: Promise<void> | undefined
  /** Set once services may be running. */
  private logs: LogForwarder | undefined

  start(): Promise<void> {
    this.starting = this.startServices()
    return this.starting
  }

  /** A master hands over first, so that stopping it causes a switchover and not a failover. */
  override async stop(): Promise<void> {
    const { paths, log } = this.deps
    await this.starting?.catch(() => {})
    await super.stop()
    if (!this.logs) return
    const services = createSupervisor(paths)
    if (await services.running('sentinel')) log.info(`stopping: ${(await stepDown()).output}`)
    for (const name of ['netq-agent' as const, ...listServicesInStopOrder()]) {
      await services.stop(name, 1000 * getServiceDeclaration(name).stopTimeoutS)
      this.logs.poll()
    }
    log.info('stopped')
  }

  private async startServices(): Promise<void> {
    const { paths, log, role } = this.deps
    const settings = parseContainerSettings(role, process.env)
    if (role === 'server') await requireSafeUpgrade(paths)
    this.prepareFiles()
    if (role === 'server') {
      const { ok, output } = await prepareBackupDirectories()
      if (!ok) log.warning(`cannot prepare the backup directories: ${output}`)
    }
    if (role === 'agent') pinServers(settings, paths, join(OWN_STATE_DIR, 'pins'))
    if (role === 'agent') await configureAgent(settings, join(OWN_STATE_DIR, 'agent-settings'))
    if (role === 'agent' && settings.apiToken) writeNodeApiToken(paths, settings.apiToken)
    const files = [...Object.values(paths.logs), paths.backupLog]
    const logs = new LogForwarder(files, (text) => process.stdout.write(text))
    this.logs = logs
    const services = createSupervisor(paths)
    const expected = listContainerServices(role)
    log.info(`starting version ${VERSION}: ${expected.join(', ')}`)
    for (const name of expected) await services.start(name)
    const listStarted = () => listStartedServices(paths)
    const monitor = new ServiceMonitor({ services, log, expected, listStarted, readHeartbeat })
    await monitor.poll(0)
    this.repeat('supervision', POLL_INTERVAL_MS, () => monitor.poll(POLL_INTERVAL_MS))
    this.repeat('log output', POLL_INTERVAL_MS, () => logs.poll())
    this.repeat('health check', HEALTH_INTERVAL_MS, () => this.checkHealth(monitor, settings))
    this.startTimer('log rotation', LOGROTATE, settings.timerMs)
    if (role === 'server') this.startServerLoops(settings)
  }

  private prepareFiles(): void {
    const { paths, role } = this.deps
    // A restarted container still has these, unless /run is a tmpfs.
    for (const path of [CONTAINER_PATHS.run, dirname(paths.netqdSocket), dirname(paths.ctsAuthSocket)])
      rmSync(path, { recursive: true, force: true })
    prepareVolume()
    mkdirSync(OWN_STATE_DIR, { recursive: true, mode: 0o700 })
    applyTmpfiles(paths)
    if (role === 'agent') linkHostDaemons()
    if (role === 'server') {
      this.accounts.restore()
      ensureServiceLogFile(paths, paths.backupLog)
    }
    for (const path of [CONTAINER_PATHS.pids, CONTAINER_PATHS.heartbeats])
      mkdirSync(path, { recursive: true })
    markContainerPrepared()
  }

  private startServerLoops(settings: ContainerSettings): void {
    const { paths, log, shutdownHooks } = this.deps
    const password = settings.adminUser && issueOneTimePassword(settings.adminUser)
    // Not through the logger, whose file goes into support archives.
    if (password)
      process.stdout.write(
        `Log in at https://localhost:${CONSOLE_PORT} as ${settings.adminUser}, with the one-time password ${password}\n`,
      )
    shutdownHooks.add('last change of accounts', () => this.accounts.save())
    this.repeat('saving accounts', POLL_INTERVAL_MS, () => this.accounts.save())
    this.startTimer('scheduled backup', buildContainerBackupCommand(paths), settings.timerMs)
    startLoop(this.deps, 'server list', async (signal) => {
      if (!isServerListPending(settings, paths)) return SERVER_LIST_RETRY_MS
      if (readHeartbeat('cts-auth') === '') return POLL_INTERVAL_MS
      const output = await submitServerList(settings, signal)
      log[isServerListPending(settings, paths) ? 'error' : 'info'](`NETQ_SERVERS: ${output}`)
      return SERVER_LIST_RETRY_MS
    })
  }

  private async checkHealth(monitor: ServiceMonitor, settings: ContainerSettings): Promise<void> {
    const { paths, role } = this.deps
    monitor.setSilentServices(await findSilentServices(paths, listStartedServices(paths)))
    const isStoreDown = role === 'server' && !(await isLocalStoreUp(getBoundAddress(this.deps)))
    writeHealthVerdict(CONTAINER_PATHS.health, [
      ...monitor.listProblems(),
      ...(isStoreDown ? ['the local Redis is not serving'] : []),
      ...(isServerListPending(settings, paths) ? ['NETQ_SERVERS has not been applied; see the log'] : []),
    ])
  }

  /** Runs a program at an interval, for the first time after one interval. */
  private startTimer(name: string, argv: readonly string[], intervalMs: number): void {
    let isFirst = true
    this.repeat(name, intervalMs, async (signal) => {
      const result = isFirst ? undefined : await runProgram(argv, signal)
      isFirst = false
      if (result?.ok === false && !signal.aborted) this.deps.log.error(`${name} failed: ${result.output}`)
    })
  }

  private repeat(name: string, intervalMs: number, step: (signal: AbortSignal) => unknown): void {
    startLoop(this.deps, name, async (signal) => {
      await step(signal)
      return intervalMs
    })
  }
}
