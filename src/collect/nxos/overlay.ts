/** VXLAN and EVPN, from `show nve`. Route targets are only in the configuration. */

import { attempt } from '../../base/attempt.ts'
import { vxlanTable } from '../../tables/l2/vxlan.ts'
import { evpnTable } from '../../tables/routing/evpn.ts'
import {
  type ConfigSection,
  findSections,
  findSetting,
  flattenConfig,
  listSettings,
} from '../vendors/config.ts'
import { buildRows, type ParsedEntries, parseEach, toSortedSet } from '../vendors/rows.ts'
import {
  type Fields,
  requireValue,
  toAsn,
  toInteger,
  toIp,
  toList,
  toMac,
  toText,
} from '../vendors/values.ts'
import type { ParsedRows } from '../vendors/vendor.ts'
import { toVlanId } from '../vendors/vlans.ts'
import type { NxosOutputs } from './commands.ts'
import { joinSections, parseConfig } from './config.ts'
import { parseInterfaces } from './interfaces.ts'
import { isUp, listRows, requireRows, toInterfaceName } from './output.ts'

interface Vni {
  readonly vni: number
  readonly name: string
  readonly isLayer3: boolean
  readonly isEvpn: boolean
  readonly vlan: number | undefined
  /** Only for a layer 3 VNI. */
  readonly vrf: string | undefined
  readonly fields: Fields
}

/** A device has one VTEP. That of a vPC pair is the secondary address, which both peers share. */
export function findVtep({ nve }: NxosOutputs) {
  const [row] = listRows(nve, 'nve_if')
  return row && { ip: toIp(row['secondary-ip']) ?? toIp(row['primary-ip']), mac: toMac(row['local-rmac']) }
}

const parseVnis = ({ vnis }: NxosOutputs): ParsedEntries<Vni> =>
  parseEach(requireRows(vnis, 'nve_vni'), (fields): Vni => {
    // Such as `L2 [10]` and `L3 [red]`, or `L3 [--]` without a VRF.
    const [, layer, owner] = requireValue(/^L([23])(?: *\[(.*)\])?/.exec(toText(fields.type) ?? ''), '"type"')
    return {
      vni: requireValue(toInteger(fields.vni), '"vni"'),
      name: requireValue(toInterfaceName(fields['if-name']), '"if-name"'),
      isLayer3: layer === '3',
      isEvpn: /^c/i.test(requireValue(toText(fields.mode), '"mode"')),
      vlan: toVlanId(fields['vlan-bd'] ?? (layer === '2' ? owner : undefined)),
      vrf: layer === '3' && owner !== '--' ? toText(owner) : undefined,
      fields,
    }
  })

/** For the tables that can do without the VNIs. */
export function listKnownVnis(outputs: NxosOutputs): readonly Vni[] {
  return attempt(() => parseVnis(outputs).items, [])
}

/** Returns undefined if the device has a VTEP, and does not report its VNIs. */
function listVnis(outputs: NxosOutputs): ParsedEntries<Vni> | undefined {
  const vtep = parseInterfaces(outputs).items.find(({ type }) => type === 'vxlan')
  if (outputs.vnis === undefined) return vtep ? undefined : { items: [], leftOut: 0 }
  const vnis = parseVnis(outputs)
  return vnis.items.length === 0 && findSetting(vtep?.config, /^member vni (\d+)/) ? undefined : vnis
}

const isInRanges = (ranges: unknown, vni: number) =>
  toList(ranges)
    .flatMap((text) => String(text).split(','))
    .some((range) => {
      const [first, last = first] = range.split('-').map(toInteger)
      return first !== undefined && last !== undefined && first <= vni && vni <= last
    })

/** `cp-vni` has the VNIs that a peer has advertised. Returns undefined if they are not reported. */
function listRemoteVteps({ nvePeers }: NxosOutputs, { vni, isLayer3, isEvpn }: Vni): string[] | undefined {
  if (isLayer3) return []
  if (nvePeers === undefined || !isEvpn) return undefined
  const peers = requireRows(nvePeers, 'nve_peers').filter((row) => isUp(row['peer-state']))
  if (peers.length > 0 && peers.every((row) => row['cp-vni'] === undefined)) return undefined
  return toSortedSet(peers.filter((row) => isInRanges(row['cp-vni'], vni)).map((row) => toIp(row['peer-ip'])))
}

function listReplicationTargets(outputs: NxosOutputs, item: Vni): string[] | undefined {
  const group = toIp(item.fields.mcast)
  if (group) return [group]
  if (item.isLayer3 || /bgp/i.test(`${item.fields.mcast}`)) return listRemoteVteps(outputs, item)
  const { config } = parseInterfaces(outputs).items.find(({ name }) => name === item.name) ?? {}
  const member = findSections(config, /^member vni (\d+)$/).get(String(item.vni))
  const fixed = findSections(member, /^ingress-replication protocol (static)$/).get('static')
  return fixed && toSortedSet(listSettings(fixed, /^peer-ip (\S+)$/).map(toIp))
}

export function parseVxlan(outputs: NxosOutputs): ParsedRows | undefined {
  const vnis = listVnis(outputs)
  const toRow = (item: Vni) => ({
    ...{ vni: item.vni, interface: item.name, vlan: item.vlan, vtepIp: findVtep(outputs)?.ip },
    protocol: item.isEvpn ? 'EVPN' : toIp(item.fields.mcast) ? 'multicast' : 'static',
    replicationList: listReplicationTargets(outputs, item),
  })
  return vnis && buildRows(vxlanTable, vnis.items, toRow, vnis.leftOut)
}

/** Returns undefined if one is derived automatically, as is the default, because its value is not shown. */
function listRouteTargets(section: ConfigSection | undefined, direction: string, isLayer3: boolean) {
  const pattern = new RegExp(`^route-target (?:${direction}|both) (\\S+)${isLayer3 ? ' evpn' : ''}$`)
  const targets = (section ? flattenConfig(section) : []).flatMap(({ text }) => pattern.exec(text)?.[1] ?? [])
  if (targets.length === 0 || targets.includes('auto')) return undefined
  return toSortedSet(targets.map((target) => target.replace(/^\d+\.\d+(?=:)/, (asn) => String(toAsn(asn)))))
}

export function parseEvpn(outputs: NxosOutputs): ParsedRows | undefined {
  const vnis = listVnis(outputs)
  if (!vnis) return undefined
  const config = parseConfig(outputs.config)
  const vtep = findVtep(outputs)
  const links = new Map(parseInterfaces(outputs).items.map((item) => [item.name, item]))
  const vrfSections = joinSections(config, /^vrf context (\S+)$/)
  const vniSections = joinSections(joinSections(config, /^(evpn)$/).get('evpn'), /^vni (\d+) l2$/)
  const toRow = (item: Vni) => {
    const { vni, name, isLayer3, vlan, vrf, fields } = item
    const svi = links.get(`Vlan${vlan}`)
    const section = isLayer3 ? vrfSections.get(vrf ?? '') : vniSections.get(String(vni))
    const isVniUp = isUp(requireValue(toText(fields['vni-state']), '"vni-state"'))
    return {
      // The table's name for the only instance.
      daemon: 'zebra',
      ...{
        vni,
        type: isLayer3 ? 'L3' : 'L2',
        vrf: isLayer3 ? vrf : svi?.vrf,
        interface: name,
        svi: svi?.name,
      },
      ...{ vtepIp: vtep?.ip, inKernel: isLayer3 || isVniUp, remoteVteps: listRemoteVteps(outputs, item) },
      rd: findSetting(section, /^rd (\S+:\d+)$/),
      exportRt: listRouteTargets(section, 'export', isLayer3),
      importRt: listRouteTargets(section, 'import', isLayer3),
      multicastGroup: toIp(fields.mcast),
      ...(isLayer3 && { routerMac: vtep?.mac, state: isVniUp && svi?.state !== 'down' ? 'up' : 'down' }),
    }
  }
  const items = vnis.items.filter(({ isEvpn }) => isEvpn)
  return buildRows(evpnTable, items, toRow, vnis.leftOut)
}
