/** VXLAN and EVPN. Route targets are only in the configuration. */

import { vxlanTable } from '../../tables/l2/vxlan.ts'
import { evpnTable } from '../../tables/routing/evpn.ts'
import { type ConfigSection, findSetting, listSettings } from '../vendors/config.ts'
import { buildRows, type ParsedEntries, parseEach, toSortedSet } from '../vendors/rows.ts'
import { requireValue, toIp, toMac } from '../vendors/values.ts'
import type { ParsedRows } from '../vendors/vendor.ts'
import { toVlanId } from '../vendors/vlans.ts'
import type { JunosOutputs } from './commands.ts'
import { findSection, parseConfig } from './config.ts'
import { getInteger, getText, listElements, requireEntries, requireText } from './elements.ts'
import { indexInterfaces, VTEP_LINK } from './interfaces.ts'

interface Vni {
  readonly vni: number
  readonly type: 'L2' | 'L3'
  /** The routing instance, which for a layer 3 VNI is its VRF. */
  readonly instance: string
  readonly rd: string | undefined
  readonly vlan?: number | undefined
  readonly svi?: string | undefined
  readonly routerMac?: string | undefined
  /** Undefined if they are not known. */
  readonly remoteVteps: string[] | undefined
}

const listContexts = ({ evpnVrfs }: JunosOutputs) =>
  listElements(evpnVrfs, 'evpn-l3-context-information', 'evpn-l3-context').filter(
    (context) => getText(context, 'context-encapsulation') === 'VXLAN',
  )

const listInstances = ({ evpn }: JunosOutputs) =>
  listElements(evpn, 'evpn-instance-information', 'evpn-instance').filter(
    (instance) => getText(instance, 'evpn-encap-type') === 'VXLAN',
  )

const listDomains = (instance: unknown) =>
  listElements(instance, 'bridge-domain-status-table', 'bridge-domain')

export const listBridgedVlans = (outputs: JunosOutputs): number[] =>
  listInstances(outputs)
    .flatMap(listDomains)
    .flatMap((domain) => toVlanId(getText(domain, 'vlan-id')) ?? [])

/** A device with only layer 3 VNIs may have no source unit. */
export function findVtepAddress(outputs: JunosOutputs): string | undefined {
  const units = listElements(
    indexInterfaces(outputs).get(VTEP_LINK)?.element,
    'logical-interface',
    'vtep-info',
  )
  const source = units.find((unit) => getText(unit, 'vtep-type') === 'Source')
  return toIp(
    getText(source, 'vtep-address') ??
      getText(listContexts(outputs)[0], 'context-source-vtep', 'vtep-address'),
  )
}

function createFloodLookup({ remoteVteps }: JunosOutputs): (vni: number) => string[] | undefined {
  const sources = listElements(remoteVteps, 'vxlan-source-vtep-information', 'svtep-format')
  const pairs = sources
    .flatMap((source) => listElements(source, 'vxlan-remote-vtep-information'))
    .flatMap((remote) =>
      listElements(remote, 'vxlan-dynamic-information', 'vxlan-format').map((entry) => ({
        vni: getInteger(entry, 'vn-id'),
        address: toIp(getText(remote, 'remote-vtep-address')),
      })),
    )
  const byVni = Map.groupBy(pairs, ({ vni }) => vni)
  return (vni) =>
    sources.length > 0 ? toSortedSet(byVni.get(vni)?.map(({ address }) => address) ?? []) : undefined
}

/** Returns undefined for a VTEP without EVPN, whose VNIs these commands do not report. */
function listVnis(outputs: JunosOutputs): ParsedEntries<Vni> | undefined {
  requireEntries(outputs.evpn, 'evpn-instance-information', 'evpn-instance')
  const instances = listInstances(outputs)
  const contexts = listContexts(outputs)
  if (instances.length + contexts.length === 0 && findVtepAddress(outputs)) return undefined
  const getFloodList = createFloodLookup(outputs)
  const toLayer2 = (instance: unknown, domain: unknown): Vni => {
    // A VLAN-based instance has no Ethernet tag, but its label is the VNI too.
    const id = getInteger(domain, 'domain-id') || getInteger(domain, 'inclusive-multicast-label')
    const vni = requireValue(id, 'VNI')
    return {
      ...{ vni, type: 'L2', instance: requireText(instance, 'evpn-instance-name') },
      rd: getText(instance, 'route-distinguisher'),
      vlan: toVlanId(getText(domain, 'vlan-id')),
      svi: getText(domain, 'irb-interface'),
      remoteVteps: getFloodList(vni),
    }
  }
  const toLayer3 = (context: unknown): Vni => ({
    ...{ vni: requireValue(getInteger(context, 'context-vni'), 'VNI'), type: 'L3', remoteVteps: [] },
    instance: requireText(context, 'context-name'),
    rd: getText(context, 'route-distinguisher'),
    routerMac: toMac(getText(context, 'context-router-mac')),
  })
  const builders = [
    ...instances.flatMap((instance) =>
      listDomains(instance).map((domain) => () => toLayer2(instance, domain)),
    ),
    ...contexts.map((context) => () => toLayer3(context)),
  ]
  return parseEach(builders, (build) => build())
}

export function parseVxlan(outputs: JunosOutputs): ParsedRows | undefined {
  const vnis = listVnis(outputs)
  const vtepIp = findVtepAddress(outputs)
  const toRow = ({ vni, vlan, remoteVteps }: Vni) => ({
    ...{ vni, vlan, vtepIp, interface: VTEP_LINK, protocol: 'EVPN' },
    replicationList: remoteVteps,
  })
  return vnis && buildRows(vxlanTable, vnis.items, toRow, vnis.leftOut)
}

/** Returns undefined if a policy, `auto` or the options of a VNI decide. */
function listRouteTargets(config: ConfigSection | undefined, { instance, type }: Vni, direction: string) {
  const isGlobal = instance === 'default-switch'
  const own = isGlobal
    ? findSection(config, 'switch-options')
    : findSection(config, 'routing-instances', instance)
  const block = findSection(own, 'vrf-target')
  const hasOptions = type === 'L2' && findSection(isGlobal ? config : own, 'protocols', 'evpn', 'vni-options')
  const isAuto = block?.children.some(({ text }) => text.startsWith('auto'))
  if (hasOptions || isAuto || findSetting(own, new RegExp(`^vrf-${direction} (.+)`))) return undefined
  const pattern = new RegExp(`^(?:vrf-target )?${direction} target:(\\S+)$`)
  const [target] = [pattern, /^(?:vrf-target )?target:(\S+)$/].flatMap((one) =>
    [own, block].flatMap((section) => listSettings(section, one)),
  )
  // `L` marks an AS number of four bytes.
  return target ? [target.replace('L:', ':')] : undefined
}

export function parseEvpn(outputs: JunosOutputs): ParsedRows | undefined {
  const vnis = listVnis(outputs)
  const vtepIp = findVtepAddress(outputs)
  const config = parseConfig(outputs.config)
  const links = indexInterfaces(outputs)
  const toRow = (item: Vni) => {
    const { vni, type, instance, rd, svi, routerMac, remoteVteps } = item
    return {
      // The table's name for the only instance.
      daemon: 'zebra',
      ...{ vni, type, rd, svi, routerMac, remoteVteps, vtepIp, interface: VTEP_LINK, inKernel: true },
      vrf: type === 'L3' ? instance : links.get(svi ?? '')?.vrf,
      exportRt: listRouteTargets(config, item, 'export'),
      importRt: listRouteTargets(config, item, 'import'),
    }
  }
  return vnis && buildRows(evpnTable, vnis.items, toRow, vnis.leftOut)
}
