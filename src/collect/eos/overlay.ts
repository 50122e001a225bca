/** VXLAN and EVPN, from `show interfaces`. Route targets are only in the configuration. */

import { vxlanTable } from '../../tables/l2/vxlan.ts'
import { evpnTable } from '../../tables/routing/evpn.ts'
import { type ConfigSection, findSections, findSetting, listSettings } from '../vendors/config.ts'
import { buildRows, type ParsedEntries, parseEach, toSortedSet } from '../vendors/rows.ts'
import {
  getAt,
  requireObject,
  requireValue,
  toAsn,
  toEntries,
  toIp,
  toList,
  toMac,
  toText,
} from '../vendors/values.ts'
import type { ParsedRows } from '../vendors/vendor.ts'
import { parseVlanList, toVlanId } from '../vendors/vlans.ts'
import type { EosOutputs } from './commands.ts'
import { parseConfig } from './config.ts'
import { type EosInterface, parseInterfaces } from './interfaces.ts'

interface Vni {
  readonly vni: number
  readonly vtep: EosInterface
  /** For a layer 3 VNI, the VLAN that EOS has allocated. */
  readonly vlan: number | undefined
  /** Only for a layer 3 VNI. */
  readonly vrf: string | undefined
  readonly remoteVteps: string[]
}

/** With `vxlan vni notation dotted`, each part is a byte. */
function requireVni(value: unknown): number {
  const vni = toText(value)
    ?.split('.')
    .reduce((sum, part) => sum * 256 + Number(part), 0)
  return requireValue(Number.isSafeInteger(vni) ? vni : undefined, '"vni"')
}

function listVnis(outputs: EosOutputs): ParsedEntries<Vni> {
  const parsed = parseInterfaces(outputs)
    .items.filter(({ type }) => type === 'vxlan')
    .flatMap((vtep) => {
      const { fields } = vtep
      const byVlan = parseEach(toEntries(requireObject(fields, 'vlanToVniMap')), ([vlan, entry]) => ({
        vlan: requireValue(toVlanId(vlan), 'VLAN'),
        vni: requireVni(getAt(entry, 'vni')),
        isAllocated: getAt(entry, 'source') === 'evpn',
      }))
      const layer3 = parseEach(toEntries(fields.vrfToVniMap), ([vrf, value]): Vni => {
        const vni = requireVni(value)
        return { vni, vtep, vrf, vlan: byVlan.items.find((one) => one.vni === vni)?.vlan, remoteVteps: [] }
      })
      // EOS also allocates a VLAN for a VNI that only other VTEPs have.
      const items = byVlan.items
        .filter(({ vni, isAllocated }) => !isAllocated && !layer3.items.some((one) => one.vni === vni))
        .map(({ vni, vlan }): Vni => {
          const flood = ['remoteVtepAddr', 'remoteVtepAddr6'].flatMap((key) =>
            toList(getAt(fields.vlanToVtepList, String(vlan), key)),
          )
          return { vni, vtep, vlan, vrf: undefined, remoteVteps: toSortedSet(flood.map(toIp)) }
        })
      return [layer3, { items, leftOut: byVlan.leftOut }]
    })
  return {
    items: parsed.flatMap(({ items }) => items),
    leftOut: parsed.reduce((sum, one) => sum + one.leftOut, 0),
  }
}

const findBgp = (outputs: EosOutputs) =>
  [...findSections(parseConfig(outputs.config), /^router bgp (\S+)$/).values()][0]

function getProtocol(outputs: EosOutputs, { fields }: EosInterface): string {
  if (fields.controllerClientMode === true) return 'controller'
  const isEvpn = parseConfig(outputs.config)
    ? findSetting(findBgp(outputs), /^address-family (evpn)$/)
    : fields.controllerControlPlane === true || toEntries(fields.vrfToVniMap).length > 0
  return isEvpn ? 'EVPN' : toIp(fields.floodMcastGrp) ? 'multicast' : 'static'
}

export function parseVxlan(outputs: EosOutputs): ParsedRows {
  const { items, leftOut } = listVnis(outputs)
  const protocol = items[0] && getProtocol(outputs, items[0].vtep)
  const toRow = ({ vni, vtep, vlan, vrf, remoteVteps }: Vni) => ({
    ...{ vni, interface: vtep.name, protocol, vlan },
    vtepIp: toIp(vtep.fields.srcIpAddr),
    replicationList: vrf ? [] : toSortedSet([...remoteVteps, toIp(vtep.fields.floodMcastGrp)]),
  })
  return buildRows(vxlanTable, items, toRow, leftOut)
}

/** Returns undefined if one is derived automatically, because its value is not shown. */
function listRouteTargets(section: ConfigSection | undefined, direction: string): string[] | undefined {
  const targets = listSettings(
    section,
    new RegExp(`^route-target (?:${direction}|both) (?:evpn )?(auto|\\S+:\\d+$)`),
  )
  if (!section || targets.includes('auto')) return undefined
  return toSortedSet(targets.map((target) => target.replace(/^\d+\.\d+(?=:)/, (asn) => String(toAsn(asn)))))
}

export function parseEvpn(outputs: EosOutputs): ParsedRows {
  const { items, leftOut } = listVnis(outputs)
  const links = new Map(parseInterfaces(outputs).items.map((item) => [item.name, item]))
  const bgp = findBgp(outputs)
  const vrfSections = findSections(bgp, /^vrf (\S+)$/)
  const vlanSections = new Map(
    bgp?.children.flatMap((section) => {
      const isBundle = section.text.startsWith('vlan-aware-bundle ')
      const lists = listSettings(
        { text: '', children: isBundle ? section.children : [section] },
        /^vlan (?:add )?(\S+)$/,
      )
      return parseVlanList(lists.join()).map((id) => [id, section] as const)
    }),
  )
  const toRow = ({ vni, vtep, vlan, vrf, remoteVteps }: Vni) => {
    const svi = links.get(`Vlan${vlan}`)
    const section = vrf ? vrfSections.get(vrf) : vlanSections.get(vlan!)
    const routerMac =
      toMac(vtep.fields.mlagSharedRouterMacAddr) ?? toMac(getAt(outputs.version, 'systemMacAddress'))
    return {
      // The table's name for the only instance.
      daemon: 'zebra',
      ...{ vni, type: vrf ? 'L3' : 'L2', vrf: vrf ?? svi?.vrf, interface: vtep.name, svi: svi?.name },
      ...{ vtepIp: toIp(vtep.fields.srcIpAddr), inKernel: true, remoteVteps },
      rd: findSetting(section, /^rd (\S+:\d+)$/),
      exportRt: listRouteTargets(section, 'export'),
      importRt: listRouteTargets(section, 'import'),
      multicastGroup: toIp(vtep.fields.floodMcastGrp),
      ...(vrf && {
        routerMac,
        state: vtep.state === 'up' ? svi && (svi.state === 'up' ? 'up' : 'down') : 'down',
      }),
    }
  }
  const isEvpn = items[0] && getProtocol(outputs, items[0].vtep) === 'EVPN'
  return buildRows(evpnTable, isEvpn ? items : [], toRow, leftOut)
}
