/** VLANs and MAC addresses. */

import { macTable } from '../../tables/l2/mac.ts'
import { findSetting, listSettings } from '../vendors/config.ts'
import { buildRows, toSortedSet } from '../vendors/rows.ts'
import { type Fields, requireValue, toIp, toList, toMac, toText } from '../vendors/values.ts'
import type { ParsedRows } from '../vendors/vendor.ts'
import { buildVlanRows, parseVlanList, toVlanId } from '../vendors/vlans.ts'
import type { NxosOutputs } from './commands.ts'
import { type NxosInterface, parseInterfaces } from './interfaces.ts'
import { listRows, requireRows, toInterfaceName } from './output.ts'
import { listKnownVnis } from './overlay.ts'
import { findPeerLink } from './vpc.ts'

interface InterfaceVlans {
  readonly vlans: readonly number[]
  readonly pvid?: number | undefined
}

const DEFAULT_VLAN = 1

/** The ports are in one text or in several, and may have ranges such as `Ethernet1/1-4`. */
const listPorts = (row: Fields): string[] =>
  toList(row['vlanshowplist-ifidx'])
    .flatMap((text) => String(text).split(','))
    .flatMap((text) => {
      const [, start, range] = /^(.*\D)(\d+-\d+)$/.exec(text.trim()) ?? []
      return range ? parseVlanList(range).map((number) => `${start}${number}`) : text
    })
    .flatMap((text) => toInterfaceName(text) ?? [])

const listVlans = ({ vlans }: NxosOutputs) =>
  listRows(vlans, 'vlanbriefxbrief').flatMap((row) => {
    const id = toVlanId(row['vlanshowbr-vlanid-utf'] ?? row['vlanshowbr-vlanid'])
    const isOff = row['vlanshowbr-shutstate'] === 'shutdown' || /^sus/.test(`${row['vlanshowbr-vlanstate']}`)
    return id === undefined ? [] : { id, isOff, row }
  })

export function createVlanLookup(outputs: NxosOutputs): (item: NxosInterface) => InterfaceVlans {
  const existing = listVlans(outputs)
  // A VLAN that is suspended or shut down carries nothing.
  const active = existing.filter(({ isOff }) => !isOff)
  const off = new Set(existing.filter(({ isOff }) => isOff).map(({ id }) => id))
  const reported = Map.groupBy(
    active.flatMap(({ id, row }) => listPorts(row).map((port) => ({ id, port }))),
    ({ port }) => port,
  )

  function listAllowedVlans({ config }: NxosInterface): number[] {
    const lists = listSettings(config, /^switchport trunk allowed vlan (?:add )?(\S+)$/)
    const allowed = lists.length === 0 ? undefined : new Set(parseVlanList(lists.join()))
    return config ? active.map(({ id }) => id).filter((id) => allowed?.has(id) ?? true) : []
  }

  return (item) => {
    const { name, type, fields, brief, config } = item
    if (type === 'vxlan') return { vlans: listKnownVnis(outputs).flatMap(({ vlan }) => vlan ?? []) }
    if (type === 'vlan') {
      const id = toVlanId(
        /^Vlan(\d+)$/.exec(name)?.[1] ?? brief.vlan ?? findSetting(config, /^encapsulation dot1q (\d+)/i),
      )
      return { vlans: id ? [id] : [] }
    }
    const mode = toText(brief.portmode ?? fields.eth_mode)
    const listed = reported.get(name)?.map(({ id }) => id)
    if (item.bond || mode === 'routed' || !(mode || listed)) return { vlans: [] }
    const isTrunk = (mode ?? findSetting(config, /^switchport mode (\S+)/)) === 'trunk'
    const pattern = isTrunk ? /^switchport trunk native vlan (\d+)$/ : /^switchport access vlan (\d+)$/
    const untagged = toVlanId(brief.vlan ?? findSetting(config, pattern) ?? (config && DEFAULT_VLAN))
    // `show vlan` may omit a port that is down.
    const ids =
      listed ?? (isTrunk ? listAllowedVlans(item) : untagged && !off.has(untagged) ? [untagged] : [])
    return { vlans: ids, pvid: !isTrunk && ids.length === 1 ? ids[0] : ids.find((id) => id === untagged) }
  }
}

export function parseVlans(outputs: NxosOutputs): ParsedRows {
  const existing = listVlans(outputs).map(({ id }) => id)
  // VLAN 1 cannot be deleted.
  requireValue(existing[0], 'VLANs')
  const getVlans = createVlanLookup(outputs)
  const known = new Set(existing)
  const carriers = parseInterfaces(outputs)
    .items.filter(({ name }) => !name.includes('.'))
    .map((item) => ({
      name: item.name,
      vlans: getVlans(item).vlans.filter((id) => known.has(id)),
      isSvi: item.type === 'vlan',
    }))
  return buildVlanRows(existing, carriers)
}

export function parseMacs(outputs: NxosOutputs): ParsedRows {
  const peerLink = findPeerLink(outputs)
  return buildRows(macTable, requireRows(outputs.macs, 'mac_address', /^header$/), (row) => {
    const macAddress = requireValue(toMac(row.disp_mac_addr), '"disp_mac_addr"')
    // Such as `Po3`, `nve1(10.0.0.2)`, or `sup-eth1(R)` for an address that the device routes for.
    const [port = '', note = ''] = requireValue(toText(row.disp_port), '"disp_port"').split(/[()]/)
    const origin = note === 'R' || /^(?:sup|Vlan\d)/i.test(port)
    const vlan = toVlanId(row.disp_vlan)
    // The addresses of routed ports are in no VLAN.
    if ((origin && !vlan) || /^drop/i.test(port)) return []
    const remote = port.startsWith('nve')
    const egressPort = origin ? `Vlan${vlan}` : /peer-link/i.test(port) ? peerLink : toInterfaceName(port)
    return {
      ...{ macAddress, origin, remote },
      vlan: requireValue(vlan, '"disp_vlan"'),
      egressPort: requireValue(egressPort, 'port'),
      vtep: remote ? toSortedSet(note.split(/[ ,]+/).map(toIp))[0] : null,
    }
  })
}
