import type { CollectionFailure } from '../../query/definitions/store-reader.ts'
import type { Row } from '../../tables/core/table.ts'
import type { LabNodeLister } from './lab-node.ts'

export interface NodeTables {
  /** By table name. */
  readonly rows: Readonly<Record<string, readonly Row[]>>
  readonly unreadable: Readonly<Record<string, CollectionFailure>>
  /** The names of the tables that would describe this machine, for the agent's `info`. */
  readonly notProvided: readonly string[]
}

/** Reads the nodes of a lab on request, without a server. Needs root. */
export class LabReader {
  readonly listNodes: LabNodeLister

  constructor(listNodes: LabNodeLister) {
    this.listNodes = listNodes
  }

  /**
   * Returns the tables of each Linux node, and of each bridge that joins nodes, by hostname.
   * @param _tableNames all tables if omitted
   */
  async read(_tableNames?: readonly string[]): Promise<Map<string, NodeTables>> {
    return new Map()
  }

  /** Releases the nodes' namespaces. */
  close(): void {}
}
