import { once } from 'node:events'
import { appendFileSync, rmSync } from 'node:fs'
import { connect } from 'node:net'
import { join } from 'node:path'
import { succeeds } from '../base/attempt.ts'
import { requireServiceSecrets } from '../base/config/secrets.ts'
import { waitForCondition } from '../base/platform/daemon/background-loop.ts'
import { startLoop } from '../base/platform/daemon/daemon.ts'
import { FileWatcher } from '../base/platform/daemon/file-watcher.ts'
import { ShutdownHooks } from '../base/platform/daemon/shutdown-hooks.ts'
import { ChangeSignal, type Trigger } from '../base/platform/daemon/trigger.ts'
import { readFileIfExists } from '../base/platform/files.ts'
import { errorMessage, type Logger, type LogLevel } from '../base/platform/log.ts'
import { type InstallPaths, resolvePaths } from '../base/platform/paths.ts'
import { pluralize } from '../base/text/format/plurals-and-periods.ts'
import { toPrintable } from '../base/text/format/table.ts'
import { type LabPaths, resolveLabPaths } from '../protocol/agent/lab-paths.ts'
import { ALERT_KEY_PREFIX } from '../protocol/alerts/alert.ts'
import { CONSOLE_PORT } from '../protocol/console/console-api.ts'
import { UserError } from '../protocol/messages/exit-status.ts'
import { REDIS_PORT } from '../store/client/constants.ts'
import { formatClusterField } from '../store/client/keys.ts'
import { createReaderConnection } from '../store/client/local-connection.ts'
import { StoreWatcher } from '../store/client/store-watcher.ts'
import { readNewestManifests } from '../store/history-backup-layout.ts'
import { findNewestHistoryBackup } from '../store/history-manifest.ts'
import { parseStoredAlerts, scanObserved } from '../store/read/alerts.ts'
import { AlertReporter } from './alert-reporter.ts'
import { DeploymentFollower } from './deployment-follower.ts'
import { DeviceEnroller } from './device-enroller.ts'
import type { LabInventory, LabScanner } from './discovery/containerlab.ts'
import { LabDirectory } from './lab-directory.ts'
import { LabWatcher } from './nodes/lab-watcher.ts'
import { issueOneTimeLogin } from './server/one-time-login.ts'
import { enterPrivateNetwork, type PrivateNetwork } from './server/private-network.ts'
import {
  createEnrollmentToken,
  createServerCommandRunner,
  listAgentStatuses,
  listCollectedHosts,
  type ServerCommandRunner,
} from './server/server-commands.ts'
import { ServerProcess } from './server/server-process.ts'
import { TcpRelay } from './server/tcp-relay.ts'
import { formatCommandHints, formatConsoleAccess, formatRootCommand, listInventoryNotes } from './texts.ts'

const LOOPBACK = '127.0.0.1'
const MIN_QUERY_PAUSE_MS = 250
/** Only ends a hang. */
const SERVER_START_TIMEOUT_MS = 120_000
const FIRST_REPORTS_TIMEOUT_MS = 60_000
const STOP_TIMEOUT_MS = 30_000
const LOG_EXCERPT_LINES = 15

export interface LabSessionOptions {
  readonly name: string
  readonly port: number
  readonly keepsHistory: boolean
  readonly scanner: LabScanner
  readonly env: NodeJS.ProcessEnv
  /** Prints text for the user. It must not throw, even if the terminal is gone. */
  readonly print: (text: string) => void
}

/** One run of `netq watch lab`: the throwaway server, the agents, and what the terminal shows of them. */
export class LabSession {
  private readonly options: LabSessionOptions
  private readonly paths: InstallPaths
  private readonly files: LabPaths
  private readonly log: Logger
  private readonly run: ServerCommandRunner
  private readonly shutdownHooks = new ShutdownHooks()
  private readonly failure = new AbortController()
  private readonly store: StoreWatcher
  private readonly scanned = new ChangeSignal()
  private watcher: LabWatcher | undefined
  private inventory: LabInventory | undefined
  private notes: readonly string[] = []
  private isReady = false

  constructor(options: LabSessionOptions) {
    this.files = resolveLabPaths(options.name, options.env)
    const { root, log } = this.files
    this.options = options
    this.paths = resolvePaths(root)
    this.log = createFileLog(log)
    this.run = createServerCommandRunner(root)
    const { paths } = this
    this.store = new StoreWatcher({ paths, secrets: () => requireServiceSecrets(paths) }, this.log)
    this.shutdownHooks.add('store watch', () => this.store.close())
  }

  /** Aborts, with the error as its reason, if the server fails. */
  get failed(): AbortSignal {
    return this.failure.signal
  }

  /** Resolves once the nodes have reported. Call `stop` even if it rejects, as it does when interrupted. */
  async start(interrupted: AbortSignal): Promise<void> {
    const { name, keepsHistory, env, print } = this.options
    const { paths, log, shutdownHooks } = this
    const signal = AbortSignal.any([interrupted, this.failed])
    const { nodes } = await this.scan()
    const port = await this.listenForConsole()
    const directory = new LabDirectory(name, port, keepsHistory, env)
    shutdownHooks.add('files', () => directory.remove())
    print(`Starting a server for the lab ${name}, which has ${pluralize(nodes.length, 'running node')}.\n`)
    const network = await enterPrivateNetwork()
    const server = await this.startServer(signal)
    const watcher = new LabWatcher({
      listNodes: async () => (await this.scan()).nodes,
      server: LOOPBACK,
      port: REDIS_PORT,
      directory: this.agentsDirectory,
      token: await this.issueToken(signal),
      bridgePid: network.hostThreadId,
      log,
    })
    shutdownHooks.add('agents', () => watcher.stop())
    this.watcher = watcher
    await Promise.race([
      Promise.all([watcher.start(), this.createFirstBackup(signal)]),
      once(signal, 'abort'),
    ])
    signal.throwIfAborted()
    const silent = await this.waitForReports(watcher, signal)
    server.startAlerting()
    // By itself, the baseline expects a path only after two minutes.
    const baselineProblem = await this.run('learn', 'baseline').then(() => undefined, errorMessage)
    await this.scan()
    signal.throwIfAborted()
    const problems = [
      ...(silent.length > 0 ? [`No report yet from ${silent.join(', ')}; see ${this.files.log}`] : []),
      ...(baselineProblem === undefined ? [] : [`The baseline is not learned yet: ${baselineProblem}`]),
    ]
    const sections = [
      formatConsoleAccess(port, issueOneTimeLogin(paths), env),
      formatCommandHints(formatRootCommand(env), name, nodes.find((one) => one.dataPlane === 'linux')?.name),
      [...this.notes, ...problems].map((line) => `${toPrintable(line)}\n`).join(''),
    ]
    print(`\n${sections.filter(Boolean).join('\n')}\n`)
    this.isReady = true
    this.startLoops(network, watcher)
  }

  /** Never rejects. */
  stop(): Promise<void> {
    this.isReady = false
    // The end of the server is no failure from now on.
    this.failure.abort()
    const warning = (message: string) => this.options.print(`netq: ${message}\n`)
    return this.shutdownHooks.runAll({ ...this.log, warning }, STOP_TIMEOUT_MS)
  }

  private get agentsDirectory(): string {
    return join(this.paths.root, 'agents')
  }

  private async listenForConsole(): Promise<number> {
    const { port } = this.options
    // Until this process has left the host's network, the console's port is that of an installed netq.
    const relay = new TcpRelay(() => (this.isReady ? connect(CONSOLE_PORT, LOOPBACK) : undefined))
    this.shutdownHooks.add('console port', () => relay.close())
    return relay.listen(LOOPBACK, port).catch((error: NodeJS.ErrnoException) => {
      if (error.code !== 'EADDRINUSE') throw error
      throw new UserError(`port ${port} is in use. Nothing was started. Choose another, or omit --port`)
    })
  }

  private async startServer(signal: AbortSignal): Promise<ServerProcess> {
    const notice = `This is a throwaway server, which watches the lab ${this.options.name}.`
    const server = new ServerProcess(this.paths.root, this.files.serverLog, notice)
    this.shutdownHooks.add('server', () => server.stop())
    void server.ended.then(() => this.fail('the server has ended'))
    const answers = () => listAgentStatuses(this.run).then(Boolean, () => false)
    if (!(await this.waitForServer('start of the server', answers, SERVER_START_TIMEOUT_MS, signal)))
      this.fail('the server does not answer')
    signal.throwIfAborted()
    return server
  }

  /** The server answers queries before it accepts settings. */
  private async issueToken(signal: AbortSignal): Promise<string> {
    let token = ''
    const isIssued = async () => {
      token = await createEnrollmentToken(this.run).catch(() => '')
      return token !== ''
    }
    if (!(await this.waitForServer('enrollment token', isIssued, SERVER_START_TIMEOUT_MS, signal)))
      this.fail('the server accepts no settings')
    signal.throwIfAborted()
    return token
  }

  /** `check all` does not pass before it, and reports a failure. A history that is still empty is skipped. */
  private async createFirstBackup(signal: AbortSignal): Promise<void> {
    const backUp = () =>
      this.run('config', 'ts', 'backup').then(
        () => findNewestHistoryBackup(readNewestManifests(this.paths.historyBackups)) !== undefined,
        (error: unknown) => {
          this.log.warning(errorMessage(error))
          return true
        },
      )
    await this.waitForServer('first backup', backUp, FIRST_REPORTS_TIMEOUT_MS, signal)
  }

  /** Resolves to the nodes that have not reported in time. */
  private async waitForReports(watcher: LabWatcher, signal: AbortSignal): Promise<readonly string[]> {
    let silent = watcher.hostnames
    const haveReported = async () => {
      const collected = await listCollectedHosts(this.run)
      silent = watcher.hostnames.filter((name) => !collected.includes(name))
      return silent.length === 0
    }
    await this.waitForServer('first reports', haveReported, FIRST_REPORTS_TIMEOUT_MS, signal)
    return silent
  }

  /** Resolves to false after the timeout, and rejects if the signal aborts. */
  private async waitForServer(
    name: string,
    holds: () => Promise<boolean>,
    timeoutMs: number,
    signal: AbortSignal,
  ): Promise<boolean> {
    const hasHeld = await waitForCondition(name, this.log, holds, {
      triggers: [
        new FileWatcher(this.paths.netqdSocket),
        this.store.watch((keys) => [keys.cluster, keys.log]),
      ],
      minPauseMs: MIN_QUERY_PAUSE_MS,
      signal: AbortSignal.any([signal, AbortSignal.timeout(timeoutMs)]),
    })
    signal.throwIfAborted()
    return hasHeld
  }

  private startLoops(network: PrivateNetwork, watcher: LabWatcher): void {
    const { paths, log, shutdownHooks, run } = this
    const secrets = () => requireServiceSecrets(paths)
    const store = createReaderConnection({ paths, secrets, commandMs: 5000 })
    shutdownHooks.add('Redis connection', () => store.close())
    const alerts = new AlertReporter()
    const report = (line: string) => this.report(line)
    const follow = (name: string, trigger: Trigger, step: (signal: AbortSignal) => Promise<void>) =>
      startLoop({ log, shutdownHooks }, name, (signal) => step(signal).then(() => Infinity), {
        triggers: [trigger],
        minPauseMs: MIN_QUERY_PAUSE_MS,
      })
    const observed = this.store.watch((keys) => [keys.observed])
    follow('alerts', observed, async () => {
      const rows = await store.read((handle) =>
        scanObserved(handle, formatClusterField(`${ALERT_KEY_PREFIX}*`)),
      )
      for (const line of alerts.update(parseStoredAlerts(rows), Date.now())) report(line)
    })
    const forgetAgent = (name: string) =>
      rmSync(join(this.agentsDirectory, name), { recursive: true, force: true })
    const deployment = new DeploymentFollower({ run, report, forgetAgent })
    follow('deployment', this.scanned, () =>
      deployment.update(this.inventory!, watcher.hostnames, performance.now()),
    )
    const devices = new DeviceEnroller({ network, run, report })
    follow('devices', this.scanned, (signal) => devices.update(this.inventory!.pollable, signal))
    // Before the loop is stopped, so that it does not wait for a device.
    shutdownHooks.add('connections to devices', () => devices.close())
  }

  /** Lists the nodes, and reports what has changed about those that netq cannot see. */
  private async scan(): Promise<LabInventory> {
    const { scanner, name, env } = this.options
    try {
      this.inventory = await scanner.scan()
      this.scanned.notify()
      this.setNotes([
        ...listInventoryNotes(this.inventory, `${formatRootCommand(env)} --lab ${name}`),
        ...[...(this.watcher?.problems ?? [])].map(([node, problem]) => `${node} cannot be read: ${problem}`),
      ])
      return this.inventory
    } catch (error) {
      const note = `Nodes that start now are not seen: ${errorMessage(error)}`
      if (!this.notes.includes(note)) this.setNotes([...this.notes, note])
      throw error
    }
  }

  private setNotes(notes: readonly string[]): void {
    for (const note of notes) if (!this.notes.includes(note)) this.report(note)
    this.notes = notes
  }

  private report(line: string): void {
    if (this.isReady) this.options.print(`${new Date().toTimeString().slice(0, 8)} ${toPrintable(line)}\n`)
  }

  /** The logs are removed with the rest, so their end is printed first. */
  private fail(problem: string): void {
    if (this.failed.aborted) return
    const lines = [this.paths.logs.redis, this.files.serverLog].flatMap((file) =>
      (readFileIfExists(file) ?? '').trimEnd().split('\n').slice(-LOG_EXCERPT_LINES),
    )
    this.options.print(`\n${lines.map(toPrintable).join('\n')}\n`)
    this.failure.abort(new Error(`${problem}; the end of its logs is above. The lab was not changed`))
  }
}

/** The agents' messages would bury the alerts in the terminal. */
function createFileLog(file: string): Logger {
  const createWriter = (level: LogLevel) => (message: string) => {
    const line = `${new Date().toISOString()} netq-watch: ${level.toUpperCase()}: ${toPrintable(message)}\n`
    succeeds(() => appendFileSync(file, line))
  }
  return {
    debug: () => {},
    info: createWriter('info'),
    warning: createWriter('warning'),
    error: createWriter('error'),
  }
}
