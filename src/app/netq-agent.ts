import { unwatchFile, watchFile } from 'node:fs'
import { hostname } from 'node:os'
import { Agent } from '../agent/agent.ts'
import { TableCollector } from '../agent/collect/collector.ts'
import { HostnameWatcher } from '../agent/hostname-watcher.ts'
import { isOnMisplacedServer } from '../agent/identity/misplaced-server.ts'
import { PassiveLossSwitch } from '../agent/passive-loss-switch.ts'
import type { RowSink, SampleSink } from '../agent/pipeline-interfaces.ts'
import { Prober } from '../agent/probe/prober.ts'
import { HostSampler } from '../agent/sample/host-sampler.ts'
import { InterfaceCounterSampler } from '../agent/sample/interface-counters.ts'
import { MasterClock } from '../agent/sample/master-clock.ts'
import { PacketSampler } from '../agent/sample/packet-sampler.ts'
import { createTableSampler } from '../agent/sample/table-sampler.ts'
import { RetransmissionSource } from '../agent/sockets/retransmission-source.ts'
import { SocketSource } from '../agent/sockets/socket-source.ts'
import { UserCommandRunner } from '../agent/user-commands.ts'
import { readNetqConfig } from '../base/config/netq-yml.ts'
import { Daemon, type DaemonDeps, startLoop } from '../base/platform/daemon/daemon.ts'
import { errorMessage, type LogLevel } from '../base/platform/log.ts'
import { toVrfDevice } from '../base/platform/native/vrf.ts'
import { requireSupportedFileFormats } from '../base/platform/versioned-files.ts'
import { VERSION } from '../base/version.ts'
import { linuxTables } from '../collect/linux/index.ts'

interface AgentDaemonDeps extends Omit<DaemonDeps, 'address'> {
  /** Sets the log threshold. */
  logLevel(level: LogLevel): void
}

const CONFIG_POLL_INTERVAL_MS = 2000
const ADDRESS_POLL_INTERVAL_MS = 2000

/** netq-agent: collects this node's tables and pushes the changes to the master. */
export class AgentDaemon extends Daemon<AgentDaemonDeps> {
  async start(): Promise<void> {
    const { paths, log, systemd, shutdownHooks, logLevel } = this.deps
    requireSupportedFileFormats(paths, 'netq-agent')
    const { agent: config, userCommands } = await readNetqConfig(paths)
    logLevel(config.logLevel)
    const vrf = toVrfDevice(config.vrf)
    const masterClock = new MasterClock()
    const createSource = (rows: RowSink, samples: SampleSink) => {
      const onSourceRead = createTableSampler(samples)
      const createCollector = (sink: RowSink) =>
        new TableCollector({ tables: linuxTables, sink, log, maxRows: config.rowsPerTable, onSourceRead })
      const source = new SocketSource(
        new Prober({ sink: rows, stateFile: paths.agentProbes, log, createCollector }),
        rows,
      )
      return new PassiveLossSwitch(
        source,
        [new RetransmissionSource(rows, log), new PacketSampler(samples, masterClock)],
        log,
      )
    }
    const createAgent = (host: string) =>
      new Agent({
        paths,
        host,
        servers: config.servers,
        port: config.port,
        ...(vrf === undefined ? {} : { vrf }),
        heartbeatMs: config.heartbeatSeconds * 1000,
        labels: config.labels,
        log,
        createSource,
        masterClock,
        createSampler: (sink) =>
          new HostSampler({ sink, log, hasStats: config.stats, mountsFile: paths.agentMounts }),
        // Polls feed systemd's watchdog, at least every 15 s. An unreachable server must not cause a restart.
        observer: { collected: () => systemd.alive() },
        ...(config.stats ? { sample: new InterfaceCounterSampler() } : {}),
      })
    const readHostname = () => config.hostname ?? hostname()
    const agent = new HostnameWatcher({ readHostname, createAgent, log, onWaiting: () => systemd.alive() })
    shutdownHooks.add('agent', () => agent.stop())
    if (await isOnMisplacedServer(paths)) this.startOncePlaced(agent)
    else agent.start()
    const commands = new UserCommandRunner({
      commands: userCommands,
      file: paths.agentCommands,
      server: config.servers.join(' '),
      log,
    })
    commands.start()
    shutdownHooks.add('user commands', () => commands.stop())
    this.watchLogLevel()
    await systemd.ready()
    log.info(`started, version ${VERSION}; servers: ${config.servers.join(' ')}`)
  }

  private startOncePlaced(agent: HostnameWatcher): void {
    const { paths, log, systemd } = this.deps
    log.warning(
      'reporting is paused: this server lacks its address in the cluster, so it may be a clone. For details: netq config ts show server',
    )
    let isStarted = false
    startLoop(this.deps, 'server address check', async () => {
      if (isStarted) return ADDRESS_POLL_INTERVAL_MS
      systemd.alive()
      if (await isOnMisplacedServer(paths)) return ADDRESS_POLL_INTERVAL_MS
      agent.start()
      isStarted = true
      return ADDRESS_POLL_INTERVAL_MS
    })
  }

  /** The log level is the only setting that applies without a restart. */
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
