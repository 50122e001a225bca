import type { JsonObject, TableSource } from '../../../tables/core/source-definitions.ts'
import type { Row } from '../../../tables/core/table.ts'
import { macTable } from '../../../tables/l2/mac.ts'
import { getNumber, getString, getStringList } from '../core/json-getters.ts'
import { defineIncrementalTable, type IncrementalTableSpec, uniqueRows } from '../core/linux-table.ts'
import { expandNexthopGroup, indexNexthops, type NexthopObjects, nexthopSource } from '../l3/nexthops.ts'
import {
  createVlanAwareLookup,
  interfaceSource,
  isMacAddress,
  type LinuxLink,
  parseInterfaces,
} from '../link/interface-source.ts'
import { createVlanByVniLookup, type VlanByVniLookup, vlanTunnelSource } from './vni-map.ts'

const source: TableSource = {
  kind: 'netlink',
  argv: ['bridge', '-d', '-j', 'fdb', 'show'],
  triggers: [],
  objectKind: 'fdb',
  requiredFields: ['mac', 'ifname'],
}
const sources: readonly TableSource[] = [source, interfaceSource, vlanTunnelSource, nexthopSource]

const incremental: IncrementalTableSpec = {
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
    const vxlans = new Map(interfaces.filter(({ kind }) => kind === 'vxlan').map((link) => [link.name, link]))
    const nexthops = indexNexthops([], outputs[3])
    return (_, items) => toMacRows(items, { isVlanAware, vlanByVni, vxlans, nexthops })
  },
}

/**
 * A bridge entry points to a port, and a VXLAN entry to a VTEP. Other entries are NIC filters, or the
 * duplicate notification without a VTEP that kernels such as 6.1 send.
 */
function hasDestination(item: JsonObject): boolean {
  return ['master', 'dst', 'nhid'].some((field) => item[field] !== undefined)
}

/**
 * Returns the identity of an FDB entry in the kernel: bridge and VLAN, or device and VNI. A bridge entry's
 * port is left out, because a move does not delete the entry on the old port.
 */
function getEntryKey(item: JsonObject): string {
  const master = getString(item, 'master')
  if (master !== undefined) return `${master} ${getNumber(item, 'vlan')}`
  return `${getString(item, 'ifname')} self ${getNumber(item, 'src_vni')}`
}

export const linuxMacTable = defineIncrementalTable(macTable, incremental, { sources, requiredSource: 1 })

interface FdbEntry {
  readonly macAddress: string
  readonly port: string
  readonly vlan: number | null
  readonly item: JsonObject
}

interface BridgeContext {
  readonly isVlanAware: (port: string) => boolean
  readonly vlanByVni: VlanByVniLookup
  readonly vxlans: ReadonlyMap<string, LinuxLink>
  readonly nexthops: NexthopObjects
}

/** Builds the rows of one MAC address from all of its FDB entries. */
function toMacRows(items: readonly JsonObject[], context: BridgeContext): Row[] {
  const { isVlanAware, vlanByVni, vxlans, nexthops } = context
  const entries = items.map((item): FdbEntry => {
    const port = getString(item, 'ifname')!
    const vlan = isVlanAware(port) ? (getNumber(item, 'vlan') ?? null) : null
    return { macAddress: getString(item, 'mac')!, port, vlan, item }
  })
  const bridged = entries.filter(({ item }) => getString(item, 'master') !== undefined)
  const vlans = Map.groupBy(bridged, getPortKey)
  const vxlanEntries = entries.filter(
    ({ port, item }) => vxlans.has(port) && getStringList(item, 'flags').includes('self'),
  )
  const tunneled = [...Map.groupBy(vxlanEntries, getPortKey)].flatMap(([key, group]) =>
    assignVlans(group, vlans.get(key) ?? [], vlanByVni),
  )
  const vteps = indexVteps(tunneled, nexthops)
  const inVlans = new Set(bridged.filter(({ vlan }) => vlan !== null).map(getPortKey))
  const inBridge = new Set(bridged.map(getPortVlanKey))
  // After a move, a VXLAN device can keep a stale entry, so the bridge entry wins.
  return uniqueRows(macTable.keys, [
    ...bridged
      // A VLAN-aware bridge lists a port's own address a second time, without a VLAN.
      .filter((entry) => entry.vlan !== null || !inVlans.has(getPortKey(entry)))
      .map((entry) => toBridgedRow(entry, vxlans, vteps)),
    ...tunneled
      .filter((entry) => !inBridge.has(getPortVlanKey(entry)))
      .map((entry) => ({
        macAddress: entry.macAddress,
        vlan: entry.vlan,
        // A VXLAN device outside a bridge has its own FDB, so its name keeps the key unique.
        bridge: vxlans.get(entry.port)?.master ?? entry.port,
        origin: false,
        egressPort: entry.port,
        vtep: vteps.get(getPortVlanKey(entry)) ?? null,
        remote: true,
      })),
  ])
}

function toBridgedRow(entry: FdbEntry, vxlans: BridgeContext['vxlans'], vteps: Map<string, string>): Row {
  const { macAddress, port, vlan, item } = entry
  const flags = getStringList(item, 'flags')
  const isLocal = getString(item, 'state') === 'permanent' && !flags.includes('extern_learn')
  const vtep = vteps.get(getPortVlanKey(entry)) ?? null
  return {
    macAddress,
    vlan,
    bridge: getString(item, 'master') ?? null,
    origin: isLocal && vtep === null,
    egressPort: port,
    vtep,
    // On a VXLAN port, every address except the device's own is remote.
    remote: vtep !== null || (vxlans.has(port) && !isLocal),
    ...(flags.includes('sticky') && !flags.includes('extern_learn') && { sticky: true }),
  }
}

/**
 * Assigns bridge VLANs to the entries of an address on a VXLAN device. An entry with a VNI gets that VNI's
 * VLAN. An entry without one gets every VLAN in which the bridge learned the address.
 * If the kernel has no VLAN-to-VNI map, the VLAN is inferred from the common convention that the VNI ends in
 * the VLAN ID.
 */
function assignVlans(group: FdbEntry[], bridged: FdbEntry[], vlanByVni: VlanByVniLookup): FdbEntry[] {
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

/** Maps each VNI to a distinct VLAN. Returns an empty map if any of them is ambiguous. */
function inferVlans(vnis: readonly number[], bridged: readonly FdbEntry[]): Map<number, number> {
  const vlanByVni = new Map<number, number>()
  for (const vni of vnis) {
    const candidates = bridged.filter(({ vlan }) => vlan !== null && String(vni).endsWith(String(vlan)))
    if (candidates.length === 1) vlanByVni.set(vni, candidates[0]!.vlan!)
  }
  const isUnambiguous = vlanByVni.size === vnis.length && new Set(vlanByVni.values()).size === vlanByVni.size
  return isUnambiguous ? vlanByVni : new Map()
}

/** Collects VTEP addresses from the VXLAN device's entries. The bridge entry names only the device. */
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

/** The lowest bit of the first byte marks multicast. The all-zero address is the VXLAN flood list. */
function isUnicast(address: string): boolean {
  return (Number.parseInt(address.slice(0, 2), 16) & 1) === 0 && address !== '00:00:00:00:00:00'
}
