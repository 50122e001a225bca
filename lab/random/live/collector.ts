import { linuxContainerdTable } from '../../../src/collect/linux/host/containerd.ts'
import { linuxDockerTables } from '../../../src/collect/linux/host/docker.ts'
import { linuxInventoryTables } from '../../../src/collect/linux/host/inventory.ts'
import { linuxNtpTable } from '../../../src/collect/linux/host/ntp.ts'
import { linuxSensorsTable } from '../../../src/collect/linux/host/sensors.ts'
import { linuxTables } from '../../../src/collect/linux/index.ts'
import { type Collection, SnapshotCollector } from '../../../src/watch/nodes/snapshot-collector.ts'

/** These describe the machine that runs the lab, and not the node. */
const MACHINE_TABLES = [
  ...[linuxNtpTable, linuxSensorsTable, linuxContainerdTable],
  ...[...linuxDockerTables, ...linuxInventoryTables],
]

/** Only a change on the node itself affects these. */
export const LOCAL_TABLE_NAMES = [
  'config',
  'config-order',
  'filter',
  'ruleset',
  'rule',
  'forwarding',
  'services',
  'tunnel',
  'wireguard',
  'vlan',
]

/** Table names, all tables, or those that a change on another node may affect. */
export type TableSelection = readonly string[] | 'all' | 'reactive'

const collector = new SnapshotCollector()

/** Reads the node that this process runs on. */
export function collectTables(selection: TableSelection): Promise<Collection> {
  const tables = linuxTables.filter((table) =>
    typeof selection === 'string'
      ? !MACHINE_TABLES.includes(table) && (selection === 'all' || !LOCAL_TABLE_NAMES.includes(table.name))
      : selection.includes(table.name),
  )
  return collector.collect(tables)
}
