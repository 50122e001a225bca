import { unwatchFile, watchFile } from 'node:fs'
import { hostname } from 'node:os'
import { Agent } from '../agent/agent.ts'
import { Collector } from '../agent/collect/collector.ts'
import { readSample } from '../agent/collect/counters.ts'
import { Named } from '../agent/hostname-watcher.ts'
import { UserCommands } from '../agent/user-commands.ts'
import { readNetqConfig } from '../config/netq-yml.ts'
import { Daemon, type DaemonParts } from '../platform/daemon/daemon.ts'
import { type Level, sentenceOf } from '../platform/log.ts'
import { forgetCode } from '../platform/native/trim-rss.ts'
import { boundVrf } from '../platform/native/vrf.ts'
import { requireSupportedFiles } from '../platform/versioned-files.ts'
import { tables } from '../tables/index.ts'
import { VERSION } from '../version.ts'

interface AgentDaemonParts extends Omit<DaemonParts, 'address'> {
  /** Told how much is to be logged. */
  logLevel(level: Level): void
}

/** How often it looks whether netq.yml has changed, in milliseconds. */
const LOOKS_EVERY_MS = 2000
/** When it has read everything once, in milliseconds after its start. */
const STARTED_MS = 10_000

/** The netq-agent of one node. */
export class AgentDaemon extends Daemon<AgentDaemonParts> {
  async start(): Promise<void> {
    const { paths, log, manager, releasers, logLevel } = this.parts
    requireSupportedFiles(paths, 'netq-agent')
    const { agent: config, userCommands } = await readNetqConfig(paths)
    logLevel(config.logLevel)
    const vrf = boundVrf(config.vrf)
    // Feeds systemd's watchdog with each reading: every 15 s if nothing happens. Whether a server can be
    // reached is not this process's life.
    const feeding =
      <Rows extends unknown[]>(onRows: (...rows: Rows) => void) =>
      (...rows: Rows) => {
        onRows(...rows)
        manager.alive()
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
        readings: (onRows, onReadability, parts) =>
          new Collector({
            tables,
            onRows: feeding(onRows),
            onReadability,
            parts,
            log,
            most: config.rowsPerTable,
          }),
        ...(config.stats ? { sample: { lines: readSample } } : {}),
      })
    const nameOf = () => config.hostname ?? hostname()
    const agent = new Named({ nameOf, make, log, waiting: () => manager.alive() })
    agent.start()
    releasers.add('the agent', () => agent.stop())
    const commands = new UserCommands({
      commands: userCommands,
      file: paths.agentCommands,
      server: config.servers.join(' '),
      log,
    })
    commands.start()
    releasers.add('the commands of user-commands', () => commands.stop())
    this.followLogLevel()
    setTimeout(() => void forgetCode().catch(() => {}), STARTED_MS).unref()
    await manager.ready()
    log.info(`started, version ${VERSION}, for ${config.servers.join(' ')}`)
  }

  /** Of the settings of a running agent this one alone is taken when it changes. */
  private followLogLevel(): void {
    const { paths, log, releasers, logLevel } = this.parts
    const reread = async () => {
      try {
        logLevel((await readNetqConfig(paths)).agent.logLevel)
      } catch (error) {
        log.warning(`${paths.netqConfig} has changed and cannot be used: ${sentenceOf(error)}`)
      }
    }
    const listener = () => void reread()
    watchFile(paths.netqConfig, { interval: LOOKS_EVERY_MS, persistent: false }, listener)
    releasers.add('the look at netq.yml', async () => unwatchFile(paths.netqConfig, listener))
  }
}
