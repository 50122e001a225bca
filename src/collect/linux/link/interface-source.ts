import { dropUnsetAddress } from '../../../tables/core/placeholders.ts'
import { defineExecSource, type JsonObject } from '../../../tables/core/source-definitions.ts'
import { parseJsonObjects } from '../core/json.ts'
import { getNumber, getObject, getObjectList, getString, getStringList } from '../core/json-getters.ts'

/** Lists interfaces and addresses. All tables share this source, which keeps them consistent. */
export const interfaceSource = defineExecSource(['ip', '-d', '-j', 'addr', 'show'], {
  triggers: ['link', 'address'],
})

export interface LinuxLink {
  readonly name: string
  /** The link kind of a virtual interface, such as `bridge`. Undefined for a physical interface. */
  readonly kind: string | undefined
  /** For example `ether`, `loopback` or `none`. */
  readonly linkType: string | undefined
  readonly flags: readonly string[]
  readonly operstate: string
  readonly mtu: number | null
  readonly macAddress: string | null
  readonly master: string | null
  /** The link kind of the master: `bridge`, `bond` or `vrf`. */
  readonly masterKind: string | undefined
  /** The lower device of a VLAN or MACVLAN interface. */
  readonly parent: string | null
  /** Attributes specific to the link kind (`info_data`). */
  readonly data: JsonObject
  /** The interface's attributes as a bridge port or bond member (`info_slave_data`). */
  readonly port: JsonObject
  readonly addresses: readonly JsonObject[]
}

/** Parses the output of `interfaceSource`. */
export function parseInterfaces(output: string): LinuxLink[] {
  return parseJsonObjects(output, interfaceSource, ['ifname']).map((item) => {
    const info = getObject(item, 'linkinfo')
    const linkType = getString(item, 'link_type')
    return {
      name: getString(item, 'ifname')!,
      kind: getString(info, 'info_kind'),
      linkType,
      flags: getStringList(item, 'flags'),
      operstate: getString(item, 'operstate') ?? 'UNKNOWN',
      mtu: getNumber(item, 'mtu') ?? null,
      macAddress: linkType === 'ether' ? dropUnsetAddress(getString(item, 'address')) : null,
      master: getString(item, 'master') ?? null,
      masterKind: getString(info, 'info_slave_kind'),
      parent: getString(item, 'link') ?? null,
      data: getObject(info, 'info_data'),
      port: getObject(info, 'info_slave_data'),
      addresses: getObjectList(item, 'addr_info'),
    }
  })
}

/**
 * Creates a predicate for VLAN-aware bridges and their ports. Without VLAN filtering, the kernel still lists
 * VLAN 1 on every port, which must not be shown.
 */
export function createVlanAwareLookup(interfaces: readonly LinuxLink[]): (name: string) => boolean {
  const byName = new Map(interfaces.map((link) => [link.name, link]))
  return (name) => {
    const bridge = byName.get(name)?.kind === 'bridge' ? name : byName.get(name)?.master
    return Boolean(bridge) && getNumber(byName.get(bridge!)?.data ?? {}, 'vlan_filtering') !== 0
  }
}

/** Creates a lookup from interface to VRF. A VRF device holds loopback addresses and is in its own VRF. */
export function createInterfaceVrfLookup(interfaces: readonly LinuxLink[]): (name: string) => string {
  const vrfs = new Map<string, string>()
  for (const { name, kind, master, masterKind } of interfaces) {
    if (kind === 'vrf') vrfs.set(name, name)
    else if (masterKind === 'vrf' && master) vrfs.set(name, master)
  }
  return (name) => vrfs.get(name) ?? 'default'
}

/** Accepts Ethernet (6-byte) and InfiniBand (20-byte) addresses in the kernel's notation. */
export function isMacAddress(text: string): boolean {
  return /^[\da-f]{2}(:[\da-f]{2}){5}((:[\da-f]{2}){14})?$/i.test(text)
}
