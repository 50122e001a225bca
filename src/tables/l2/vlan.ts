import { isInRanges } from '../../text/parse/ranges.ts'
import { fieldColumn, hostnameColumn, lastChangedColumn } from '../core/columns.ts'
import { uniqueRows } from '../core/dedupe.ts'
import { parseVlanArgument, TIME_ARGS_USAGE } from '../core/filters.ts'
import { getNumber } from '../core/json.ts'
import type { Row, StoredRow, Table } from '../core/table.ts'
import { bridgeVlanSource, mergeVlanRanges, type PortVlans, parsePortVlans } from '../link/bridge-vlans.ts'
import {
  createVlanAwareLookup,
  interfaceSource,
  type LinuxInterface,
  parseInterfaces,
} from '../link/ip-link.ts'

const keys = ['interface']

/**
 * Bridges and other interfaces that carry VLANs. `svis` lists the VLANs that have a VLAN interface on the
 * bridge. `ports` lists each bridge port with its VLANs, e.g. `swp1 1 20-30`.
 */
export const vlanTable: Table = {
  name: 'vlan',
  sources: [interfaceSource, bridgeVlanSource],
  fields: ['interface', 'vlans', 'svis', 'ports'],
  types: { list: ['vlans', 'svis', 'ports'] },
  keys,
  parse: ([interfaces, vlans]) =>
    interfaces === undefined
      ? []
      : uniqueRows(
          keys,
          toVlanRows(parseInterfaces(interfaces), vlans === undefined ? new Map() : parsePortVlans(vlans)),
        ),
  shows: [
    {
      name: 'vlan',
      usage: `show vlan ${TIME_ARGS_USAGE} [count] [json]`,
      summary: 'VLANs and SVIs of each host',
      columns: [
        hostnameColumn,
        fieldColumn('Interface', 'interface'),
        fieldColumn('VLANs', 'vlans'),
        fieldColumn('SVIs', 'svis', '-'),
        lastChangedColumn,
      ],
    },
    {
      name: 'vlan-ports',
      usage: `show vlan <1-4096> ${TIME_ARGS_USAGE} [count] [json]`,
      summary: 'member ports of a VLAN',
      columns: [
        hostnameColumn,
        fieldColumn('Interface', 'interface'),
        fieldColumn('VLAN', 'vlans'),
        fieldColumn('Ports', 'ports', '-'),
        { header: 'SVI', cell: ({ row }) => ((row.svis as readonly string[]).length > 0 ? 'yes' : 'no') },
        lastChangedColumn,
      ],
      filter: (args) => {
        const vlanId = parseVlanArgument(args)!
        return ({ row }) => isInRanges(row.vlans as readonly string[], vlanId)
      },
      project: (args) => (stored) => projectToVlan(parseVlanArgument(args)!, stored),
    },
  ],
}

function toVlanRows(interfaces: readonly LinuxInterface[], portVlans: ReadonlyMap<string, PortVlans>): Row[] {
  const isVlanAware = createVlanAwareLookup(interfaces)
  const parents = Map.groupBy(
    interfaces.filter(({ kind }) => kind === 'vlan'),
    ({ parent }) => parent,
  )
  return interfaces.flatMap(({ name, kind }) => {
    const isBridge = kind === 'bridge'
    const ports = interfaces.filter(({ master }) => isBridge && master === name && isVlanAware(name))
    const tagged = ports.flatMap((port) => {
      const vlans = portVlans.get(port.name)?.vlans ?? []
      return vlans.length > 0 ? [{ port: port.name, vlans }] : []
    })
    const subinterfaceIds = (parents.get(name) ?? []).flatMap(({ data }) => getNumber(data, 'id') ?? [])
    const subinterfaceVlans = mergeVlanRanges(subinterfaceIds.map(String))
    const inBridge = isBridge && isVlanAware(name) ? (portVlans.get(name)?.vlans ?? []) : []
    const vlans = mergeVlanRanges([
      ...subinterfaceVlans,
      ...inBridge,
      ...tagged.flatMap((port) => port.vlans),
    ])
    if (vlans.length === 0) return []
    return [
      {
        interface: name,
        vlans,
        svis: isBridge ? subinterfaceVlans : [],
        ports: isBridge ? tagged.map((port) => `${port.port} ${port.vlans.join(' ')}`) : [],
      },
    ]
  })
}

function projectToVlan(vlanId: number, stored: StoredRow): StoredRow {
  const { row } = stored
  const ports = (row.ports as readonly string[]).flatMap((text) => {
    const [port = '', ...vlans] = text.split(' ')
    return isInRanges(vlans, vlanId) ? [port] : []
  })
  const svis = isInRanges(row.svis as readonly string[], vlanId) ? [String(vlanId)] : []
  return { ...stored, row: { ...row, vlans: [String(vlanId)], svis, ports } }
}
