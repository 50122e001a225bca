import { type ChildProcess, spawn } from 'node:child_process'
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { waitForCondition } from '../base/platform/daemon/background-loop.ts'
import { Daemon, type DaemonDeps } from '../base/platform/daemon/daemon.ts'
import { FileWatcher } from '../base/platform/daemon/file-watcher.ts'
import { ShutdownHooks } from '../base/platform/daemon/shutdown-hooks.ts'
import { BUNDLE_DIR, createSupervisor } from '../base/platform/daemon/supervisor.ts'
import { createLog } from '../base/platform/log.ts'
import { ClusterDaemon } from './cts-auth.ts'
import { ConsoleDaemon } from './netq-gui.ts'
import { HistoryDaemon } from './netq-history.ts'
import { NotifierDaemon } from './netq-notifier.ts'
import { PollerDaemon } from './netq-poller.ts'
import { QueryDaemon } from './netqd.ts'

/** The period of cts-backup.timer. */
const BACKUP_INTERVAL_MS = 5 * 60_000

interface LabServerDeps extends DaemonDeps {
  /** Alerts are evaluated only then, because a network whose nodes are still reporting looks broken. */
  readonly nodesReported: Promise<unknown>
}

/** The server of `netq watch lab`: the daemons of a standalone server, without statistics, in one process. */
export class LabServerDaemon extends Daemon<LabServerDeps> {
  private backup: ChildProcess | undefined
  private readonly daemons: Pick<Daemon, 'stop'>[] = []

  async start(): Promise<void> {
    const { paths, log } = this.deps
    const restart = () => process.kill(process.pid, 'SIGTERM')
    await this.add(
      'cts-auth',
      (deps) => new ClusterDaemon({ ...deps, configuredAddress: undefined, restart }),
    )
    // The others would wait a second after each failure to connect.
    await waitForCondition('start of Redis', log, () => existsSync(paths.redisSocket), {
      triggers: [new FileWatcher(paths.redisSocket)],
    })
    await this.add('netq-history', (deps) => new HistoryDaemon(deps))
    await this.add('netqd', (deps) => new QueryDaemon(deps))
    await this.add('netq-poller', (deps) => new PollerDaemon(deps))
    await this.add('netq-gui', (deps) => new ConsoleDaemon(deps))
    // `check all` does not pass without a recent backup.
    const timer = setInterval(() => this.startBackupIfDue(), BACKUP_INTERVAL_MS)
    this.deps.shutdownHooks.add('backup timer', () => clearInterval(timer))
    await this.deps.nodesReported
    await this.add('netq-notifier', (deps) => new NotifierDaemon({ ...deps, logLevel: () => {} }))
  }

  /** Stops cts-auth before Redis, which it would start again. */
  override async stop(): Promise<void> {
    await super.stop()
    await Promise.all(this.daemons.map((daemon) => daemon.stop()))
    await createSupervisor(this.deps.paths).stop('redis')
  }

  private startBackupIfDue(): void {
    if (this.backup && this.backup.exitCode === null && this.backup.signalCode === null) return
    this.backup = spawn(process.execPath, [join(BUNDLE_DIR, 'cts-backup.js'), '--due'], { stdio: 'ignore' })
    this.backup.on('error', (error) => this.deps.log.warning(`cannot start a backup: ${error.message}`))
  }

  private async add(name: string, create: (deps: DaemonDeps) => Pick<Daemon, 'start' | 'stop'>) {
    const daemon = create({ ...this.deps, log: createLog(name), shutdownHooks: new ShutdownHooks() })
    this.daemons.push(daemon)
    await daemon.start()
  }
}
