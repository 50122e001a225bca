import {
  getNumber,
  getObject,
  getObjects,
  getString,
  getStrings,
  type JsonObject,
  parseJsonObjects,
} from '../core/json.ts'
import type { TableSource } from '../core/table.ts'

/**
 * The interfaces and their addresses. Every table that needs an interface's kind, master or VRF names this
 * same source, so that one run of `ip` serves all of them and they agree with one another.
 */
export const interfaceSource: TableSource = {
  argv: ['ip', '-d', '-j', 'addr', 'show'],
  triggers: ['link', 'address'],
}

export interface LinuxInterface {
  readonly name: string
  /** Of a virtual interface, such as `bridge`; a physical one has none. */
  readonly kind: string | undefined
  /** `ether`, `loopback`, `none` ... */
  readonly linkType: string | undefined
  readonly flags: readonly string[]
  readonly operstate: string
  readonly mtu: number | null
  readonly macAddress: string | null
  readonly master: string | null
  /** The kind of its master as the kernel sees it: `bridge`, `bond`, `vrf`. */
  readonly masterKind: string | undefined
  /** The interface that it lies on, of a VLAN or MACVLAN interface. */
  readonly parent: string | null
  /** What is particular to its kind. */
  readonly data: JsonObject
  /** What its master keeps of it, by the master's kind: its state in a bridge, or in a bond. */
  readonly port: JsonObject
  readonly addresses: readonly JsonObject[]
}

/**
 * The interfaces from the output of `interfaceSource`. Throws an Error with one sentence if it is something
 * else.
 */
export function parseInterfaces(output: string): LinuxInterface[] {
  return parseJsonObjects(output, interfaceSource.argv, ['ifname']).map((item) => {
    const info = getObject(item, 'linkinfo')
    const linkType = getString(item, 'link_type')
    return {
      name: getString(item, 'ifname')!,
      kind: getString(info, 'info_kind'),
      linkType,
      flags: getStrings(item, 'flags'),
      operstate: getString(item, 'operstate') ?? 'UNKNOWN',
      mtu: getNumber(item, 'mtu') ?? null,
      macAddress: linkType === 'ether' ? (getString(item, 'address') ?? null) : null,
      master: getString(item, 'master') ?? null,
      masterKind: getString(info, 'info_slave_kind'),
      parent: getString(item, 'link') ?? null,
      data: getObject(info, 'info_data'),
      port: getObject(info, 'info_slave_data'),
      addresses: getObjects(item, 'addr_info'),
    }
  })
}

/**
 * Whether the VLANs that the kernel keeps of a bridge or of a port of one do anything. A bridge that does not
 * filter by them has VLAN 1 on each port all the same: that is not shown as if it did.
 */
export function createVlanAwareLookup(interfaces: readonly LinuxInterface[]): (name: string) => boolean {
  const byName = new Map(interfaces.map((entry) => [entry.name, entry]))
  return (name) => {
    const bridge = byName.get(name)?.kind === 'bridge' ? name : byName.get(name)?.master
    return Boolean(bridge) && getNumber(byName.get(bridge!)?.data ?? {}, 'vlan_filtering') !== 0
  }
}

/**
 * The VRF of each interface by its name. A VRF's own interface is in that VRF: so are the addresses on it,
 * which are the VRF's loopback addresses.
 */
export function createInterfaceVrfLookup(interfaces: readonly LinuxInterface[]): (name: string) => string {
  const vrfs = new Map<string, string>()
  for (const { name, kind, master, masterKind } of interfaces) {
    if (kind === 'vrf') vrfs.set(name, name)
    else if (masterKind === 'vrf' && master) vrfs.set(name, master)
  }
  return (name) => vrfs.get(name) ?? 'default'
}

/**
 * The VRF that a routing table, as `ip route` names it, belongs to. ifupdown2 names a VRF's table after the
 * VRF; others leave the number. A table of no VRF (policy routing) is called `table-<name>`: its routes are
 * not the default VRF's.
 */
export function createRouteTableVrfLookup(interfaces: readonly LinuxInterface[]): (table: string) => string {
  const vrfs = new Map(['main', 'local'].map((table) => [table, 'default']))
  for (const { name, kind, data } of interfaces) {
    if (kind !== 'vrf') continue
    vrfs.set(name, name)
    vrfs.set(String(data.table), name)
  }
  return (table) => vrfs.get(table) ?? `table-${table}`
}
