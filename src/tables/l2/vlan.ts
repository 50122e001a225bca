import { isInRanges } from '../../text/parse/ranges.ts'
import { column, hostname, lastChanged } from '../core/columns.ts'
import { distinct } from '../core/dedupe.ts'
import { THEN, vlanArgument } from '../core/filters.ts'
import { numberOf } from '../core/json.ts'
import type { Row, StoredRow, Table } from '../core/table.ts'
import { type PortVlans, together, vlanSource, vlansOf } from '../link/bridge-vlans.ts'
import { type Interface, interfaceSource, interfacesOf, vlanAware } from '../link/ip-link.ts'

const keys = ['interface']

/**
 * What carries VLANs: bridges, and interfaces with VLAN interfaces on them. `svis`: those that the host
 * itself is in by an interface of the bridge. `ports` has each port of a bridge with its VLANs: `swp1 1
 * 20-30`.
 */
export const vlan: Table = {
  name: 'vlan',
  sources: [interfaceSource, vlanSource],
  fields: ['interface', 'vlans', 'svis', 'ports'],
  types: { list: ['vlans', 'svis', 'ports'] },
  keys,
  parse: ([interfaces, vlans]) =>
    interfaces === undefined
      ? []
      : distinct(keys, vlanRows(interfacesOf(interfaces), vlans === undefined ? new Map() : vlansOf(vlans))),
  shows: [
    {
      name: 'vlan',
      usage: `show vlan ${THEN} [count] [json]`,
      summary: 'VLANs of each host, and those in which it has an interface of its own',
      columns: [
        hostname,
        column('Interface', 'interface'),
        column('VLANs', 'vlans'),
        column('SVIs', 'svis', '-'),
        lastChanged,
      ],
    },
    {
      name: 'vlan-ports',
      usage: `show vlan <1-4096> ${THEN} [count] [json]`,
      summary: 'the ports that are in a VLAN',
      columns: [
        hostname,
        column('Interface', 'interface'),
        column('VLAN', 'vlans'),
        column('Ports', 'ports', '-'),
        { head: 'SVI', cell: ({ row }) => ((row.svis as readonly string[]).length > 0 ? 'yes' : 'no') },
        lastChanged,
      ],
      filter: (args) => {
        const number = vlanArgument(args)!
        return ({ row }) => isInRanges(row.vlans as readonly string[], number)
      },
      part: (args) => (stored) => only(vlanArgument(args)!, stored),
    },
  ],
}

function vlanRows(interfaces: readonly Interface[], known: ReadonlyMap<string, PortVlans>): Row[] {
  const aware = vlanAware(interfaces)
  const parents = Map.groupBy(
    interfaces.filter(({ kind }) => kind === 'vlan'),
    ({ parent }) => parent,
  )
  return interfaces.flatMap(({ name, kind }) => {
    const isBridge = kind === 'bridge'
    const ports = interfaces.filter(({ master }) => isBridge && master === name && aware(name))
    const tagged = ports.flatMap((port) => {
      const vlans = known.get(port.name)?.vlans ?? []
      return vlans.length > 0 ? [{ port: port.name, vlans }] : []
    })
    const own = (parents.get(name) ?? []).flatMap(({ data }) => numberOf(data, 'id') ?? [])
    const above = together(own.map(String))
    const inBridge = isBridge && aware(name) ? (known.get(name)?.vlans ?? []) : []
    const vlans = together([...above, ...inBridge, ...tagged.flatMap((port) => port.vlans)])
    if (vlans.length === 0) return []
    return [
      {
        interface: name,
        vlans,
        svis: isBridge ? above : [],
        ports: isBridge ? tagged.map((port) => `${port.port} ${port.vlans.join(' ')}`) : [],
      },
    ]
  })
}

/** What a row has of one VLAN. */
function only(number: number, stored: StoredRow): StoredRow {
  const { row } = stored
  const ports = (row.ports as readonly string[]).flatMap((text) => {
    const [port = '', ...vlans] = text.split(' ')
    return isInRanges(vlans, number) ? [port] : []
  })
  const svis = isInRanges(row.svis as readonly string[], number) ? [String(number)] : []
  return { ...stored, row: { ...row, vlans: [String(number)], svis, ports } }
}
