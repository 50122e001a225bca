import { BRIDGE_ROLE } from '../../base/text/net/labels.ts'
import type { LinuxTableDefinition } from '../../collect/linux/core/linux-table.ts'
import type { Cable } from './cabling.ts'
import type { LabNodeRef } from './lab-node.ts'
import type { NetworkNamespace } from './network-namespace.ts'
import { NodeFiles } from './node-files.ts'
import { createNodeTables, MACHINE_TABLE_NAMES } from './node-tables.ts'
import { OutsideAccess } from './outside-access.ts'
import { createBridgeFilter, createManagementFilter, type RowFilter } from './row-filters.ts'
import type { SystemCalls } from './system-calls.ts'

const KEEPALIVED_PID_FILES = ['/run/keepalived.pid', '/run/keepalived/keepalived.pid']

interface LabHostOptions {
  readonly system: SystemCalls
  readonly hostname: string
  readonly namespace: NetworkNamespace
  /** A node, or the interface name of a bridge. */
  readonly subject: LabNodeRef | string
  listCables(): readonly Cable[]
}

/** A Linux node or a bridge, with all that a collector needs to read it. */
export class LabHost {
  readonly hostname: string
  readonly labels: LabNodeRef['labels']
  readonly access: OutsideAccess
  readonly tables: readonly LinuxTableDefinition[]

  constructor({ system, hostname, namespace, subject, listCables }: LabHostOptions) {
    const isBridge = typeof subject === 'string'
    const createFilter = (): RowFilter => {
      if (isBridge) return createBridgeFilter(namespace.listLinks(), subject, listCables())
      const { managementInterface } = subject
      if (managementInterface === undefined) return (_, rows) => rows
      return createManagementFilter(namespace.listLinks(), managementInterface)
    }
    const files = isBridge ? undefined : new NodeFiles(system, `/proc/${subject.pid}/root`)
    this.hostname = hostname
    this.labels = isBridge ? { role: BRIDGE_ROLE } : subject.labels
    this.access = new OutsideAccess(system, namespace, files)
    this.tables = createNodeTables({ isBridge, access: this.access, listCables, createFilter })
  }

  /** keepalived is read from its configuration and its process, which the collectors do not see. */
  get notProvided(): readonly string[] {
    const hasKeepalived = KEEPALIVED_PID_FILES.some((path) => this.access.hasFile(path))
    return hasKeepalived ? [...MACHINE_TABLE_NAMES, 'vrrp'] : MACHINE_TABLE_NAMES
  }
}
