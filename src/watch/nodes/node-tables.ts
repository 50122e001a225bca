import { defineLinuxTable, type LinuxTableDefinition } from '../../collect/linux/core/linux-table.ts'
import { linuxContainerdTable } from '../../collect/linux/host/containerd.ts'
import { linuxDockerTables } from '../../collect/linux/host/docker.ts'
import { linuxInventoryTables } from '../../collect/linux/host/inventory.ts'
import { createLinuxTables } from '../../collect/linux/index.ts'
import { GatewayMemory, withGatewayMemory } from '../../collect/linux/l3/neighbor-state.ts'
import { defineSysctlSource, type TableSource } from '../../tables/core/source-definitions.ts'
import type { Row } from '../../tables/core/table.ts'
import type { Cable } from './cabling.ts'
import type { OutsideAccess } from './outside-access.ts'
import type { RowFilter } from './row-filters.ts'

/** These would describe the machine that runs the lab. */
export const MACHINE_TABLE_NAMES: readonly string[] = [
  ...['ntp', 'sensors', 'services', 'kernel-limit'],
  ...[linuxContainerdTable, ...linuxDockerTables, ...linuxInventoryTables].map(({ name }) => name),
]

/** A bridge only switches, so its other tables are empty. */
const BRIDGE_TABLE_NAMES = [
  'link',
  'mac',
  'vlan',
  'stp',
  'forwarding',
  'filter',
  'ruleset',
  'kube-service',
  'carrier',
]

/** These sources read nothing. They make the collector parse a table when the cables may have changed. */
const lldpSource = defineSysctlSource('cables', [], { dependsOn: { table: 'link', ms: 0 } })
const bridgePortSource = defineSysctlSource('bridge ports', [])
const emptySource = defineSysctlSource('none', [])
export const CABLE_SOURCES: readonly TableSource[] = [lldpSource, bridgePortSource]

export interface NodeTableOptions {
  readonly isBridge: boolean
  readonly access: OutsideAccess
  listCables(): readonly Cable[]
  /** Returns a filter for the current interfaces. */
  createFilter(): RowFilter
}

/** Adapts the agent's tables to a node that is read from outside. */
export function createNodeTables(options: NodeTableOptions): LinuxTableDefinition[] {
  const { isBridge, listCables, createFilter } = options
  const memory = new GatewayMemory()
  const conditions = listScriptConditions(options)
  const addCondition = (source: TableSource): TableSource => {
    if (source.kind !== 'exec') return source
    const isNeeded = conditions.get(source.scriptName ?? '')
    return isNeeded ? { ...source, isNeeded } : source
  }
  const adapt = (table: LinuxTableDefinition): LinuxTableDefinition => {
    const { name, incremental } = table
    const define = (source: TableSource, parse: () => Row[]) => {
      const { incremental: _, dateChanges: __, findUnanswered: ___, ...schema } = table
      return defineLinuxTable(schema, { sources: [source], parse })
    }
    if (name === 'lldp') return define(lldpSource, () => listCables().map(toLldpRow))
    // Only a node's own clagctl could reach clagd.
    if (isBridge ? !BRIDGE_TABLE_NAMES.includes(name) : name === 'clag') return define(emptySource, () => [])
    const parseRows = (filter: RowFilter, parse: () => Row[]) =>
      filter(name, withGatewayMemory(memory, parse))
    return {
      ...table,
      sources: [
        ...table.sources.map(addCondition),
        ...(isBridge && name === 'link' ? [bridgePortSource] : []),
      ],
      parse: (outputs, at) => parseRows(createFilter(), () => table.parse(outputs, at)),
      ...(incremental && {
        incremental: {
          ...incremental,
          createRowBuilder(outputs, allObjects) {
            const filter = createFilter()
            const buildRows = incremental.createRowBuilder(outputs, allObjects)
            return (key, items) => parseRows(filter, () => buildRows(key, items))
          },
        },
      }),
    }
  }
  return createLinuxTables()
    .filter(({ name }) => !MACHINE_TABLE_NAMES.includes(name))
    .map(adapt)
}

const toLldpRow = ({ peerMtu, ...cable }: Cable): Row => ({
  ...cable,
  peerPortId: cable.peerInterface,
  peerChassisId: null,
  peerPortDescription: '',
})

/** Tells, by script name, whether a script could print anything that belongs to the node. */
function listScriptConditions({ isBridge, access }: NodeTableOptions): Map<string, () => boolean> {
  return new Map([
    ['route table names', () => access.hasTableNames()],
    ['rule table names', () => access.hasTableNames()],
    // The counters of this machine's chains count other traffic than the lab's.
    ['nftables', () => !isBridge],
  ])
}
