/** VLANs and MAC addresses. */

import { macTable } from '../../tables/l2/mac.ts'
import { findSetting, listSettings } from '../vendors/config.ts'
import { buildRows } from '../vendors/rows.ts'
import {
  getAt,
  requireObject,
  requireValue,
  toEntries,
  toIp,
  toList,
  toMac,
  toObject,
} from '../vendors/values.ts'
import type { ParsedRows } from '../vendors/vendor.ts'
import { buildVlanRows, parseVlanList, toVlanId } from '../vendors/vlans.ts'
import type { EosOutputs } from './commands.ts'
import { parseConfig } from './config.ts'
import { type EosInterface, parseInterfaces, toInterfaceName } from './interfaces.ts'

interface InterfaceVlans {
  readonly vlans: readonly number[]
  readonly pvid?: number | undefined
}

const DEFAULT_VLAN = 1
const TRUNK_GROUP = /^(?:switchport )?trunk group (\S+)$/

const listVlanIds = (vlans: unknown) => toEntries(vlans).flatMap(([id]) => toVlanId(id) ?? [])

export function createVlanLookup(outputs: EosOutputs): (item: EosInterface) => InterfaceVlans {
  const vlans = getAt(outputs.vlans, 'vlans')
  const existing = listVlanIds(vlans)
  const active = Map.groupBy(
    existing.flatMap((id) =>
      toEntries(getAt(vlans, String(id), 'interfaces')).map(([port]) => ({ id, port })),
    ),
    ({ port }) => toInterfaceName(port),
  )
  const groupsByVlan = new Map<number, string[]>()
  for (const section of parseConfig(outputs.config)?.children ?? [])
    for (const id of parseVlanList(/^vlan ([\d,-]+)$/.exec(section.text)?.[1] ?? ''))
      groupsByVlan.set(id, listSettings(section, TRUNK_GROUP))

  function listTrunkVlans({ config }: EosInterface): number[] {
    const lists = listSettings(config, /^switchport trunk allowed vlan (?:add )?(\S+)$/)
    const allowed =
      lists.length === 0 || lists.includes('all') ? undefined : new Set(parseVlanList(lists.join()))
    const own = listSettings(config, TRUNK_GROUP)
    return existing.filter((id) => {
      const groups = groupsByVlan.get(id) ?? []
      return groups.length > 0 ? groups.some((group) => own.includes(group)) : (allowed?.has(id) ?? true)
    })
  }

  return (item) => {
    const { name, type, fields, config } = item
    if (type === 'vxlan') return { vlans: listVlanIds(fields.vlanToVniMap) }
    if (type === 'vlan') {
      const id = /^Vlan(\d+)$/.exec(name)?.[1] ?? findSetting(config, /^encapsulation dot1q vlan (\d+)$/)
      return { vlans: parseVlanList(id ?? '') }
    }
    if (fields.forwardingModel !== 'bridged' || item.bond) return { vlans: [] }
    const reported = active.get(name)?.map(({ id }) => id)
    if (!config) return { vlans: reported ?? [] }
    const mode = findSetting(config, /^switchport mode (\S+)/)
    const isTrunk = mode === 'trunk'
    const setting = findSetting(
      config,
      isTrunk ? /^switchport trunk native vlan (\S+)$/ : /^switchport access vlan (\d+)$/,
    )
    // The native VLAN may be `tag`.
    const untagged = setting === undefined ? DEFAULT_VLAN : toVlanId(setting)
    // `show vlan` omits a port that is down.
    const ids = reported ?? (isTrunk ? listTrunkVlans(item) : untagged ? [untagged] : [])
    // A RADIUS server may assign another VLAN than the configured one.
    if (!isTrunk && ids.length === 1) return { vlans: ids, pvid: ids[0] }
    return { vlans: ids, pvid: ids.find((id) => id === untagged) }
  }
}

export function parseVlans(outputs: EosOutputs): ParsedRows {
  const existing = listVlanIds(requireObject(outputs.vlans, 'vlans'))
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

export function parseMacs({ macs, remoteMacs }: EosOutputs): ParsedRows {
  const local = toList(requireObject(macs, 'unicastTable').tableEntries)
  // Both commands list a remote address. The first row is kept, and only this one names the VTEP.
  return buildRows(macTable, [...toList(getAt(remoteMacs, 'addresses')), ...local], (entry) => {
    const fields = toObject(entry)
    const egressPort = requireValue(toInterfaceName(fields.interface), '"interface"')
    // The switch's own addresses are on no interface.
    if (/^(Cpu|Router|Switch)$/.test(egressPort)) return []
    return {
      macAddress: requireValue(toMac(fields.macAddress), '"macAddress"'),
      vlan: requireValue(toVlanId(fields.vlanId), '"vlanId"'),
      origin: false,
      egressPort,
      vtep: toIp(fields.vtep) ?? toList(fields.vteps).map(toIp).sort()[0],
      remote: egressPort.startsWith('Vxlan'),
    }
  })
}
