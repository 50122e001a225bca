import { unwatchFile, watchFile } from 'node:fs'
import { hostname } from 'node:os'
import { Agent } from '../agent/agent.ts'
import { Collector } from '../agent/collect/collector.ts'
import { readCounterSample } from '../agent/collect/counters.ts'
import { HostnameWatcher } from '../agent/hostname-watcher.ts'
import { UserCommandRunner } from '../agent/user-commands.ts'
import { readNetqConfig } from '../config/netq-yml.ts'
import { Daemon, type DaemonDeps } from '../platform/daemon/daemon.ts'
import { errorMessage, type LogLevel } from '../platform/log.ts'
import { forgetCode } from '../platform/native/trim-rss.ts'
import { toVrfDevice } from '../platform/native/vrf.ts'
import { requireSupportedFiles } from '../platform/versioned-files.ts'
import { tables } from '../tables/index.ts'
import { VERSION } from '../version.ts'

interface AgentDaemonDeps extends Omit<DaemonDeps, 'address'> {
  /** Told how much is to be logged. */
  logLevel(level: LogLevel): void
}

/** How often it looks whether netq.yml has changed, in milliseconds. */
const CONFIG_POLL_INTERVAL_MS = 2000
/** When it has read everything once, in milliseconds after its start. */
const STARTED_MS = 10_000

/** The netq-agent of one node. */
export class AgentDaemon extends Daemon<AgentDaemonDeps> {
  async start(): Promise<void> {
    const { paths, log, systemd, shutdownHooks, logLevel } = this.deps
    requireSupportedFiles(paths, 'netq-agent')
    const { agent: config, userCommands } = await readNetqConfig(paths)
    logLevel(config.logLevel)
    const vrf = toVrfDevice(config.vrf)
    // Feeds systemd's watchdog with each reading: every 15 s if nothing happens. Whether a server can be
    // reached is not this process's life.
    const withWatchdog =
      <Rows extends unknown[]>(onRows: (...rows: Rows) => void) =>
      (...rows: Rows) => {
        onRows(...rows)
        systemd.alive()
      }
    const make = (host: string) =>
      new Agent({
        paths,
        host,
        servers: config.servers,
        port: config.port,
        ...(vrf === undefined ? {} : { vrf }),
        heartbeatMs: config.heartbeatSeconds * 1000,
        log,
        createSource: (onRows, onReadability, parts) =>
          new Collector({
            tables,
            onRows: withWatchdog(onRows),
            onHealthChange: onReadability,
            sink: parts,
            log,
            maxRows: config.rowsPerTable,
          }),
        ...(config.stats ? { sample: { lines: readCounterSample } } : {}),
      })
    const nameOf = () => config.hostname ?? hostname()
    const agent = new HostnameWatcher({
      readHostname: nameOf,
      createAgent: make,
      log,
      onWaiting: () => systemd.alive(),
    })
    agent.start()
    shutdownHooks.add('agent', () => agent.stop())
    const commands = new UserCommandRunner({
      commands: userCommands,
      file: paths.agentCommands,
      server: config.servers.join(' '),
      log,
    })
    commands.start()
    shutdownHooks.add('user commands', () => commands.stop())
    this.watchLogLevel()
    setTimeout(() => void forgetCode().catch(() => {}), STARTED_MS).unref()
    await systemd.ready()
    log.info(`started, version ${VERSION}; servers: ${config.servers.join(' ')}`)
  }

  /** Of the settings of a running agent this one alone is taken when it changes. */
  private watchLogLevel(): void {
    const { paths, log, shutdownHooks, logLevel } = this.deps
    const reread = async () => {
      try {
        logLevel((await readNetqConfig(paths)).agent.logLevel)
      } catch (error) {
        log.warning(`${paths.netqConfig} changed but cannot be loaded: ${errorMessage(error)}`)
      }
    }
    const listener = () => void reread()
    watchFile(paths.netqConfig, { interval: CONFIG_POLL_INTERVAL_MS, persistent: false }, listener)
    shutdownHooks.add('netq.yml watcher', async () => unwatchFile(paths.netqConfig, listener))
  }
}
