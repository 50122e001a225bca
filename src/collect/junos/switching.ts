/** VLANs and MAC addresses, in the forms with and without Enhanced Layer 2 Software (`l2ng`). */

import { macTable } from '../../tables/l2/mac.ts'
import { findSetting } from '../vendors/config.ts'
import { buildRows } from '../vendors/rows.ts'
import { memoizeLast, requireValue, toIp, toMac } from '../vendors/values.ts'
import type { ParsedRows } from '../vendors/vendor.ts'
import { buildVlanRows, toVlanId } from '../vendors/vlans.ts'
import type { JunosOutputs } from './commands.ts'
import { getText, hasElement, listElements, listRoots, requireEntries, toPortName } from './elements.ts'
import { isSvi, type JunosInterface, parseInterfaces, VTEP_LINK } from './interfaces.ts'
import { listBridgedVlans } from './overlay.ts'

interface Vlan {
  readonly id: number
  readonly name: string | undefined
  readonly svi: string | undefined
  readonly members: readonly { readonly port: string; readonly isUntagged: boolean }[]
}

interface InterfaceVlans {
  readonly vlans: readonly number[]
  readonly pvid?: number | undefined
}

const VLAN_ROOTS = ['l2ng-l2ald-vlan-instance-information', 'vlan-information']

/** @param prefix the start of the names of the elements */
function toVlan(entry: unknown, prefix: string, members: readonly unknown[]): Vlan[] {
  // A VLAN may have no ID.
  const id = toVlanId(getText(entry, `${prefix}tag`))
  if (id === undefined) return []
  const toMember = (member: unknown) => {
    // A star marks a member that is up.
    const unit = getText(member, `${prefix}member-interface`)?.replace(/\*$/, '')
    const isUntagged = getText(member, `${prefix}member-tagness`) === 'untagged'
    return unit ? { port: toPortName(unit), isUntagged } : []
  }
  const svi = getText(entry, `${prefix}l3-interface`)?.split(' ')[0]
  return [{ id, name: getText(entry, `${prefix}name`), svi, members: members.flatMap(toMember) }]
}

export const listVlans = memoizeLast((output: unknown): readonly Vlan[] => [
  ...listRoots(output, ...VLAN_ROOTS)
    .flatMap((root) => listElements(root, 'l2ng-l2ald-vlan-instance-group'))
    .flatMap((entry) => toVlan(entry, 'l2ng-l2rtb-vlan-', listElements(entry, 'l2ng-l2rtb-vlan-member'))),
  ...listElements(output, 'vlan-information', 'vlan').flatMap((entry) =>
    toVlan(entry, 'vlan-', listElements(entry, 'vlan-detail', 'vlan-member-list', 'vlan-member')),
  ),
])

export function createVlanLookup(outputs: JunosOutputs): (item: JunosInterface) => InterfaceVlans {
  const vlans = listVlans(outputs.vlans)
  const bySvi = new Map(vlans.map(({ svi, id }) => [svi, id]))
  const byPort = Map.groupBy(
    vlans.flatMap(({ id, members }) => members.map((member) => ({ ...member, id }))),
    ({ port }) => port,
  )
  return ({ name, element, physical, config }) => {
    if (physical) {
      // The outer tag is the first: `[ 0x8100.2 ]`.
      const tag = /0x\w+\.(\d+)/.exec(getText(element, 'link-address') ?? '')?.[1]
      const id = bySvi.get(name) ?? toVlanId(tag)
      return { vlans: id ? [id] : [] }
    }
    const memberships = byPort.get(name) ?? []
    const native = toVlanId(findSetting(config, /^native-vlan-id (\d+)$/))
    const pvid = memberships.find(({ id, isUntagged }) => isUntagged || id === native)?.id
    return { vlans: memberships.map(({ id }) => id), pvid }
  }
}

export function parseVlans(outputs: JunosOutputs): ParsedRows {
  if (listRoots(outputs.vlans, ...VLAN_ROOTS).length === 0) throw new Error('no list of VLANs')
  const getVlans = createVlanLookup(outputs)
  const carriers = parseInterfaces(outputs)
    .items.filter(({ name, physical }) => !physical || isSvi(name))
    .map((item) => ({
      name: item.name,
      vlans: item.type === 'vxlan' ? listBridgedVlans(outputs) : getVlans(item).vlans,
      isSvi: isSvi(item.name),
    }))
  return buildVlanRows(
    listVlans(outputs.vlans).map(({ id }) => id),
    carriers,
  )
}

/** An `esi` unit stands for the VTEPs of a multihomed segment. */
export const isRemoteUnit = (name: string): boolean => /^(vtep|esi)[.-]/.test(name)

export function parseMacs({ macs }: JunosOutputs): ParsedRows {
  const legacy = 'ethernet-switching-table-information'
  const entries = hasElement(macs, legacy)
    ? requireEntries(macs, legacy, 'ethernet-switching-table', 'mac-table-entry')
    : requireEntries(macs, 'l2ng-l2ald-rtb-macdb', 'l2ng-l2ald-mac-entry-vlan')
  return buildRows(macTable, entries, (entry) => {
    const get = (name: string, legacyName: string) =>
      requireValue(getText(entry, `l2ng-l2-${name}`) ?? getText(entry, legacyName), `"${name}"`)
    const address = get('mac-address', 'mac-address')
    // The entry for flooding.
    if (address === '*') return []
    const unit = get('mac-logical-interface', 'mac-interface')
    const vlan = get('vlan-id', 'mac-vlan-tag')
    if (unit === 'Router' || /^(none|0)$/i.test(vlan)) return []
    const remote = isRemoteUnit(unit)
    return {
      macAddress: requireValue(toMac(address), 'MAC address'),
      vlan: requireValue(toVlanId(vlan), 'VLAN'),
      origin: false,
      egressPort: remote ? VTEP_LINK : toPortName(unit),
      vtep: remote ? toIp(getText(entry, 'l2ng-l2-active-source')) : null,
      remote,
    }
  })
}
