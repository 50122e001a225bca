import { mkdirSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { isDeepStrictEqual } from 'node:util'
import { Agent } from '../../agent/agent.ts'
import { TableCollector } from '../../agent/collect/collector.ts'
import type { RowSink, RowSource } from '../../agent/pipeline-interfaces.ts'
import { replaceFile } from '../../base/platform/files.ts'
import type { Logger, LogLevel } from '../../base/platform/log.ts'
import { resolvePaths } from '../../base/platform/paths.ts'
import type { Cable } from './cabling.ts'
import type { LabHost } from './lab-host.ts'
import { CABLE_SOURCES } from './node-tables.ts'

/** Short, so that a stopped node is soon known. The server is on the same machine. */
const HEARTBEAT_MS = 5000
const SPOOL_CAP_BYTES = 16 << 20

export interface HostAgentOptions {
  /** The telemetry server's address, and its port for agents. */
  readonly server: string
  readonly port: number
  /** Holds the spool and the identity of each agent. The caller removes it. */
  readonly directory: string
  /** The enrollment token, without which the hosts are unaccepted. */
  readonly token?: string
  readonly log: Logger
}

/** The agent of one node or bridge. It connects to the server from this machine, and sends no probes. */
export class HostAgent {
  private readonly host: LabHost
  private readonly agent: Agent
  private collector: TableCollector | undefined
  private cables: readonly Cable[] | undefined

  constructor(host: LabHost, { server, port, directory, token, log: sharedLog }: HostAgentOptions) {
    const { hostname, labels } = host
    const root = join(directory, hostname)
    const log = addPrefix(sharedLog, hostname)
    const paths = resolvePaths(root)
    mkdirSync(dirname(paths.agentToken), { recursive: true, mode: 0o700 })
    if (token !== undefined) replaceFile(paths.agentToken, `${token}\n`)
    this.host = host
    this.agent = new Agent({
      paths,
      host: hostname,
      servers: [server],
      port,
      heartbeatMs: HEARTBEAT_MS,
      spoolCapBytes: SPOOL_CAP_BYTES,
      labels,
      log,
      createSource: (sink) => this.createSource(sink, log),
    })
  }

  start(): void {
    this.agent.start()
  }

  /** Reports cables that have changed without an event on this host, as when a peer joins a bridge. */
  setCables(cables: readonly Cable[]): void {
    if (!isDeepStrictEqual(cables, this.cables)) this.collector?.pollSources(CABLE_SOURCES)
    this.cables = cables
  }

  /** The host is not read after this call returns, even before the promise resolves. */
  stop(): Promise<void> {
    return this.agent.stop()
  }

  private createSource(sink: RowSink, log: Logger): RowSource {
    const { host } = this
    const collector = new TableCollector({ tables: host.tables, node: host.access, sink, log })
    this.collector = collector
    return Object.defineProperty(collector, 'notProvided', { get: () => host.notProvided })
  }
}

function addPrefix(log: Logger, hostname: string): Logger {
  const wrap = (level: LogLevel) => (message: string) => log[level](`${hostname}: ${message}`)
  return { debug: wrap('debug'), info: wrap('info'), warning: wrap('warning'), error: wrap('error') }
}
