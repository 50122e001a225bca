import { setTimeout as delay } from 'node:timers/promises'
import { ThrottledLog } from '../../agent/throttled-log.ts'
import { BackgroundLoop } from '../../base/platform/daemon/background-loop.ts'
import { describeError } from '../../base/platform/log.ts'
import { HostAgent, type HostAgentOptions } from './host-agent.ts'
import type { LabHost } from './lab-host.ts'
import type { LabNodeLister, LabNodeRef } from './lab-node.ts'
import { OpenLab } from './open-lab.ts'
import { loadSystemCalls } from './system-calls.ts'

const REFRESH_INTERVAL_MS = 2000
/** Spreads the first polls of the agents, and with them all periodic ones. */
const START_INTERVAL_MS = 100

export interface LabWatcherOptions extends HostAgentOptions {
  /** Is called every two seconds. */
  readonly listNodes: LabNodeLister
  /** A process in the network namespace that has the lab's bridges. Default: this process. */
  readonly bridgePid?: number | undefined
}

/** Runs an agent for each Linux node of a lab, in this process and outside the nodes. Needs root. */
export class LabWatcher {
  private readonly options: LabWatcherOptions
  private readonly log: ThrottledLog
  private readonly agents = new Map<string, HostAgent>()
  /** Agents that still hold their spool, by hostname. */
  private readonly stopping = new Map<string, Promise<void>>()
  private lab: OpenLab | undefined
  private refs: readonly LabNodeRef[] = []
  private loop: BackgroundLoop | undefined
  private isStopped = false

  constructor(options: LabWatcherOptions) {
    this.options = options
    this.log = new ThrottledLog(options.log)
  }

  /** The names under which agents report: the Linux nodes, and the bridges that join nodes. */
  get hostnames(): readonly string[] {
    return [...this.agents.keys()]
  }

  /** Why a listed node cannot be read, by hostname. */
  get problems(): ReadonlyMap<string, string> {
    return this.lab?.problems ?? new Map()
  }

  /**
   * Resolves once the agents of the current nodes have started, which is before they have reported. Rejects
   * if this process may not enter namespaces.
   */
  async start(): Promise<void> {
    const { log, bridgePid } = this.options
    const system = await loadSystemCalls()
    if (this.isStopped) return
    this.lab = new OpenLab({ system, log, bridgePid, onClosing: ({ hostname }) => this.stopAgent(hostname) })
    const { promise: hasStarted, resolve } = Promise.withResolvers<void>()
    const step = () => this.followLab().then(() => REFRESH_INTERVAL_MS)
    this.loop = new BackgroundLoop('nodes', log, step, { afterStep: resolve })
    await hasStarted
  }

  async stop(): Promise<void> {
    this.isStopped = true
    // Its step may wait for Docker, and does nothing more once the lab is closed.
    void this.loop?.stop()
    this.lab?.close()
    this.lab = undefined
    await Promise.all(this.stopping.values())
  }

  private async followLab(): Promise<void> {
    try {
      if (this.lab) this.refs = await this.options.listNodes()
    } catch (error) {
      this.log.warn(`cannot list the lab's nodes: ${describeError(error)}`)
      // The process ID of a node that has stopped may since have been reused.
      this.refs = this.refs.filter((ref) => this.lab?.isOpen(ref))
    }
    const { lab } = this
    if (!lab) return
    lab.update(this.refs)
    for (const [hostname, agent] of this.agents) agent.setCables(lab.listCables(hostname))
    for (const host of lab.hosts.values()) {
      if (this.agents.has(host.hostname)) continue
      await this.stopping.get(host.hostname)
      if (lab.hosts.get(host.hostname) === host) this.startAgent(host)
      await delay(START_INTERVAL_MS)
    }
  }

  private startAgent(host: LabHost): void {
    try {
      const agent = new HostAgent(host, this.options)
      this.agents.set(host.hostname, agent)
      agent.start()
    } catch (error) {
      this.log.warn(`cannot start the agent of ${host.hostname}: ${describeError(error)}`)
      this.stopAgent(host.hostname)
    }
  }

  private stopAgent(hostname: string): void {
    const stopped = this.agents
      .get(hostname)
      ?.stop()
      .catch((error) => this.log.warn(`cannot stop the agent of ${hostname}: ${describeError(error)}`))
      .finally(() => this.stopping.delete(hostname))
    this.agents.delete(hostname)
    if (stopped) this.stopping.set(hostname, stopped)
  }
}
