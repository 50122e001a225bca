import { fieldColumn, hostnameColumn, lastChangedColumn } from '../core/columns.ts'
import { uniqueRows } from '../core/dedupe.ts'
import {
  createNameFilter,
  matchesFilter,
  parseMacArgument,
  parseVlanArgument,
  TIME_ARGS_USAGE,
} from '../core/filters.ts'
import { createFullParser } from '../core/incremental.ts'
import { getNumber, getString, getStrings, type JsonObject } from '../core/json.ts'
import { isMacAddress } from '../core/mac-address.ts'
import type { Column, IncrementalSpec, Row, Table, TableSource } from '../core/table.ts'
import {
  expandNexthopGroup,
  indexNexthopObjects,
  type NexthopObjects,
  nexthopSource,
} from '../l3/nexthops.ts'
import {
  createVlanAwareLookup,
  interfaceSource,
  type LinuxInterface,
  parseInterfaces,
} from '../link/ip-link.ts'
import { createVlanByVniLookup, type VlanByVniLookup, vlanTunnelSource } from './vni-map.ts'

const source: TableSource = {
  argv: ['bridge', '-d', '-j', 'fdb', 'show'],
  triggers: [],
  lists: { kind: 'fdb', needed: ['mac', 'ifname'] },
}
const sources: readonly TableSource[] = [source, interfaceSource, vlanTunnelSource, nexthopSource]
// A bridge knows an address once a VLAN. Without the port in the key, a move to another port is a change, not
// two.
const keys = ['macAddress', 'vlan', 'bridge']

const incremental: IncrementalSpec = {
  dependsOn: 'link',
  groupKey: (item) => {
    const address = getString(item, 'mac')!
    return isMacAddress(address) && isUnicast(address) && hasDestination(item) ? address : undefined
  },
  applyEvent: (items, { op, item }) => {
    const others = items.filter((entry) => getEntryKey(entry) !== getEntryKey(item))
    return op === 'gone' ? others : [...others, item]
  },
  createRowBuilder: (outputs) => {
    const interfaces = parseInterfaces(outputs[1] ?? '[]')
    const isVlanAware = createVlanAwareLookup(interfaces)
    const vlanByVni = createVlanByVniLookup(outputs[2], isVlanAware)
    const vxlans = new Map(
      interfaces.filter(({ kind }) => kind === 'vxlan').map((entry) => [entry.name, entry]),
    )
    const nexthops = indexNexthopObjects([], outputs[3])
    return (_, items) => toMacRows(items, { isVlanAware, vlanByVni, vxlans, nexthops })
  },
}

/**
 * An entry of a bridge leads to a port, one of a VXLAN device to a VTEP. What else is in an interface's own
 * table is a filter of a network card. And kernels such as 6.1 tell of an entry of a VXLAN device twice, the
 * second time without its VTEP: that is no news.
 */
function hasDestination(item: JsonObject): boolean {
  return ['master', 'dst', 'nhid'].some((field) => item[field] !== undefined)
}

/**
 * Where the kernel has an address once: in each VLAN of a bridge, whatever the port, as it may move there
 * without a word of the old one; and in an interface's own table once a VNI.
 */
function getEntryKey(item: JsonObject): string {
  const master = getString(item, 'master')
  if (master !== undefined) return `${master} ${getNumber(item, 'vlan')}`
  return `${getString(item, 'ifname')} self ${getNumber(item, 'src_vni')}`
}

const egressPortColumn: Column = {
  header: 'Egress Port',
  cell: ({ row }) => (row.vtep === null ? String(row.egressPort) : `${row.egressPort}:${row.vtep}`),
}

/**
 * MAC addresses that the bridges know. `origin`: the address is the host's own. `remote`: it is behind
 * another VTEP, whose address is `vtep`. Left out: multicast groups, flooding lists, and the filters of
 * network cards.
 */
export const macTable: Table = {
  name: 'mac',
  sources,
  fields: ['macAddress', 'vlan', 'bridge', 'origin', 'egressPort', 'vtep', 'remote'],
  types: { integer: ['vlan'], boolean: ['origin', 'remote'] },
  keys,
  parse: createFullParser(incremental, { sources, keys, requiredSource: 1 }),
  incremental: incremental,
  shows: [
    {
      name: 'macs',
      usage: `show macs [<mac>] [vlan <1-4096>] [egress-port <egress-port>] [origin] ${TIME_ARGS_USAGE} [count] [json]`,
      summary: 'bridge MAC address tables; origin shows only the addresses that the host owns',
      columns: [
        fieldColumn('Origin', 'origin'),
        fieldColumn('MAC Address', 'macAddress'),
        fieldColumn('VLAN', 'vlan', '-'),
        hostnameColumn,
        egressPortColumn,
        fieldColumn('Remote', 'remote'),
        lastChangedColumn,
      ],
      filter: (args) => {
        const address = parseMacArgument(args)
        const vlan = parseVlanArgument(args)
        const port = createNameFilter(args, 'egress-port')
        return ({ row }) =>
          matchesFilter(address, row.macAddress) &&
          matchesFilter(vlan, row.vlan) &&
          port(row.egressPort) &&
          (args.origin !== true || row.origin === true)
      },
    },
  ],
}

interface FdbEntry {
  readonly macAddress: string
  readonly port: string
  readonly vlan: number | null
  readonly item: JsonObject
}

interface BridgeContext {
  readonly isVlanAware: (port: string) => boolean
  readonly vlanByVni: VlanByVniLookup
  readonly vxlans: ReadonlyMap<string, LinuxInterface>
  readonly nexthops: NexthopObjects
}

/** The rows of an address from all entries of it. */
function toMacRows(
  items: readonly JsonObject[],
  { isVlanAware, vlanByVni, vxlans, nexthops }: BridgeContext,
): Row[] {
  const entries = items.map((item): FdbEntry => {
    const port = getString(item, 'ifname')!
    const vlan = isVlanAware(port) ? (getNumber(item, 'vlan') ?? null) : null
    return { macAddress: getString(item, 'mac')!, port, vlan, item }
  })
  const bridged = entries.filter(({ item }) => getString(item, 'master') !== undefined)
  const vlans = Map.groupBy(bridged, getPortKey)
  const vxlanEntries = entries.filter(
    ({ port, item }) => vxlans.has(port) && getStrings(item, 'flags').includes('self'),
  )
  const tunneled = [...Map.groupBy(vxlanEntries, getPortKey)].flatMap(([key, group]) =>
    assignVlans(group, vlans.get(key) ?? [], vlanByVni),
  )
  const vteps = indexVteps(tunneled, nexthops)
  const inVlans = new Set(bridged.filter(({ vlan }) => vlan !== null).map(getPortKey))
  const inBridge = new Set(bridged.map(getPortVlanKey))
  // An address that has moved may still be in the table of a VXLAN device: the bridge decides.
  return uniqueRows(keys, [
    ...bridged
      // In a bridge with VLANs, a port's own address is listed once more without a VLAN.
      .filter((entry) => entry.vlan !== null || !inVlans.has(getPortKey(entry)))
      .map((entry) => toBridgedRow(entry, vxlans, vteps)),
    ...tunneled
      .filter((entry) => !inBridge.has(getPortVlanKey(entry)))
      .map((entry) => ({
        macAddress: entry.macAddress,
        vlan: entry.vlan,
        // One that is in no bridge has a table of its own: another may have the same address.
        bridge: vxlans.get(entry.port)?.master ?? entry.port,
        origin: false,
        egressPort: entry.port,
        vtep: vteps.get(getPortVlanKey(entry)) ?? null,
        remote: true,
      })),
  ])
}

function toBridgedRow(
  entry: FdbEntry,
  vxlans: ReadonlyMap<string, LinuxInterface>,
  vteps: ReadonlyMap<string, string>,
): Row {
  const { macAddress, port, vlan, item } = entry
  const isLocal =
    getString(item, 'state') === 'permanent' && !getStrings(item, 'flags').includes('extern_learn')
  const vtep = vteps.get(getPortVlanKey(entry)) ?? null
  return {
    macAddress,
    vlan,
    bridge: getString(item, 'master') ?? null,
    origin: isLocal && vtep === null,
    egressPort: port,
    vtep,
    // The one address of a VXLAN interface that is not behind another VTEP is its own.
    remote: vtep !== null || (vxlans.has(port) && !isLocal),
  }
}

/**
 * The entries of an address in a VXLAN interface's own table, in the VLANs of the bridge that they are about.
 * One with a VNI of its own is about the VLAN of that VNI; one without, about each in which the bridge has
 * learned the address.
 *
 * Where the kernel does not say which VLAN is which VNI, the VLAN is inferred from how nearly all networks
 * number them: the VNI ends in the VLAN's number. That is said only if it leaves one possible VLAN for every
 * VNI of the address, and another one for each: otherwise the VLAN is not known.
 */
function assignVlans(
  group: readonly FdbEntry[],
  bridged: readonly FdbEntry[],
  vlanByVni: VlanByVniLookup,
): FdbEntry[] {
  const vnis = new Set(group.map(({ item }) => getNumber(item, 'src_vni')).filter((vni) => vni !== undefined))
  const inferred = inferVlans([...vnis], bridged)
  return group.flatMap((entry) => {
    const vni = getNumber(entry.item, 'src_vni')
    if (vni === undefined)
      return bridged.length === 0 ? [entry] : bridged.map(({ vlan }) => ({ ...entry, vlan }))
    const reported = vlanByVni(entry.port, vni)
    return [{ ...entry, vlan: reported === undefined ? (inferred.get(vni) ?? null) : reported }]
  })
}

/** The one VLAN of each of these VNIs, if there is no doubt about any; else nothing. */
function inferVlans(vnis: readonly number[], bridged: readonly FdbEntry[]): Map<number, number> {
  const vlanByVni = new Map<number, number>()
  for (const vni of vnis) {
    const candidates = bridged.filter(({ vlan }) => vlan !== null && String(vni).endsWith(String(vlan)))
    if (candidates.length === 1) vlanByVni.set(vni, candidates[0]!.vlan!)
  }
  return vlanByVni.size === vnis.length && new Set(vlanByVni.values()).size === vlanByVni.size
    ? vlanByVni
    : new Map()
}

/**
 * The bridge says through which VXLAN interface an address is reached; the interface's own table, behind
 * which VTEP.
 */
function indexVteps(tunneled: readonly FdbEntry[], nexthops: NexthopObjects): Map<string, string> {
  const byEntry = Map.groupBy(tunneled, getPortVlanKey)
  const vteps = [...byEntry].map(([key, group]): [string, string] => {
    const addresses = group.flatMap(({ item }) => {
      const id = getNumber(item, 'nhid')
      const groupGateways =
        id === undefined ? [] : expandNexthopGroup(id, nexthops).map((hop) => getString(hop, 'gateway'))
      return [getString(item, 'dst'), ...groupGateways].filter((address) => address !== undefined)
    })
    return [key, [...new Set(addresses)].sort().join(' ')]
  })
  return new Map(vteps.filter(([, addresses]) => addresses !== ''))
}

function getPortKey({ macAddress, port }: FdbEntry): string {
  return `${macAddress} ${port}`
}

function getPortVlanKey(entry: FdbEntry): string {
  return `${getPortKey(entry)} ${entry.vlan}`
}

/**
 * The lowest bit of the first byte marks a group; all zeros is the list to which a VXLAN interface floods.
 */
function isUnicast(address: string): boolean {
  return (Number.parseInt(address.slice(0, 2), 16) & 1) === 0 && address !== '00:00:00:00:00:00'
}
