import type { Logger } from '../../base/platform/log.ts'
import type { LabNodeLister } from './lab-node.ts'

export interface LabWatcherOptions {
  /** Is called every two seconds, and by `refresh`. */
  readonly listNodes: LabNodeLister
  /** The telemetry server's address, and its port for agents. */
  readonly server: string
  readonly port: number
  /** Holds the spool and the identity of each node's agent. The caller removes it. */
  readonly directory: string
  /**
   * The path of the network namespace that holds the lab's bridges, if it is not this process's. `netq watch
   * lab` moves its main thread into a private one with the server, before it creates the watcher.
   */
  readonly hostNetwork?: string
  readonly log: Logger
}

/** Runs an agent for each Linux node of a lab, in this process and outside the nodes. Needs root. */
export class LabWatcher {
  readonly options: LabWatcherOptions

  constructor(options: LabWatcherOptions) {
    this.options = options
  }

  /** The names under which agents report: the Linux nodes, and the bridges that join nodes. */
  get hostnames(): readonly string[] {
    return []
  }

  /** Resolves once the agents of the current nodes have started, which is before they have reported. */
  async start(): Promise<void> {}

  /** Lists the nodes now, for a caller that knows of a change. */
  async refresh(): Promise<void> {}

  async stop(): Promise<void> {}
}
