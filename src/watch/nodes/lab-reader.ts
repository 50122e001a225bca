import { createLog } from '../../base/platform/log.ts'
import type { LabHost } from './lab-host.ts'
import type { LabNodeLister } from './lab-node.ts'
import { OpenLab } from './open-lab.ts'
import { type Collection, SnapshotCollector } from './snapshot-collector.ts'
import { loadSystemCalls } from './system-calls.ts'

export interface NodeTables extends Collection {
  /** The names of the tables that would describe this machine, for the agent's `info`. */
  readonly notProvided: readonly string[]
}

/** Reads the nodes of a lab on request, without a server. Needs root. */
export class LabReader {
  private readonly listNodes: LabNodeLister
  private readonly bridgePid: number | undefined
  private readonly collectors = new WeakMap<LabHost, SnapshotCollector>()
  private lab: OpenLab | undefined

  /** @param bridgePid a process in the network namespace that has the lab's bridges; default: this one */
  constructor(listNodes: LabNodeLister, bridgePid?: number) {
    this.listNodes = listNodes
    this.bridgePid = bridgePid
  }

  /**
   * Returns the tables of each Linux node, and of each bridge that joins nodes, by hostname. A node that
   * cannot be opened is left out, with a warning.
   * @param tableNames all tables if omitted
   */
  async read(tableNames?: readonly string[]): Promise<Map<string, NodeTables>> {
    const system = await loadSystemCalls()
    this.lab ??= new OpenLab({ system, log: createLog('lab reader', 'warning'), bridgePid: this.bridgePid })
    const { lab } = this
    lab.update(await this.listNodes())
    const readHost = async (host: LabHost): Promise<[string, NodeTables]> => {
      const collector = this.collectors.get(host) ?? new SnapshotCollector(host.access)
      this.collectors.set(host, collector)
      const collection = await collector.collect(
        host.tables.filter(({ name }) => tableNames?.includes(name) ?? true),
      )
      return [host.hostname, { ...collection, notProvided: host.notProvided }]
    }
    return new Map(await Promise.all(lab.hosts.values().map(readHost)))
  }

  /** Releases the nodes' namespaces. */
  close(): void {
    this.lab?.close()
    this.lab = undefined
  }
}
