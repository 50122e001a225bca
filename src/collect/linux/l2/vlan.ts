import { mergeVlanRanges } from '../../../base/text/parse/number-ranges.ts'
import type { Row } from '../../../tables/core/table.ts'
import { vlanTable } from '../../../tables/l2/vlan.ts'
import { getNumber } from '../core/json-getters.ts'
import { defineLinuxTable } from '../core/linux-table.ts'
import { bridgeVlanSource, type PortVlans, parsePortVlans } from '../link/bridge-vlans.ts'
import {
  createVlanAwareLookup,
  interfaceSource,
  type LinuxLink,
  parseInterfaces,
} from '../link/interface-source.ts'

export const linuxVlanTable = defineLinuxTable(vlanTable, {
  sources: [interfaceSource, bridgeVlanSource],
  parse: ([interfaces, vlans]) =>
    interfaces === undefined ? [] : toVlanRows(parseInterfaces(interfaces), parsePortVlans(vlans)),
})

function toVlanRows(interfaces: readonly LinuxLink[], portVlans: ReadonlyMap<string, PortVlans>): Row[] {
  const isVlanAware = createVlanAwareLookup(interfaces)
  const parents = Map.groupBy(
    interfaces.filter(({ kind }) => kind === 'vlan'),
    ({ parent }) => parent,
  )
  return interfaces.flatMap(({ name, kind }) => {
    const isBridge = kind === 'bridge'
    const ports = interfaces.filter(({ master }) => isBridge && master === name && isVlanAware(name))
    const tagged = ports.flatMap((port) => {
      const vlans = portVlans.get(port.name)?.vlans ?? []
      return vlans.length > 0 ? [{ port: port.name, vlans }] : []
    })
    const subinterfaceIds = (parents.get(name) ?? []).flatMap(({ data }) => getNumber(data, 'id') ?? [])
    const subinterfaceVlans = mergeVlanRanges(subinterfaceIds.map(String))
    const inBridge = isBridge && isVlanAware(name) ? (portVlans.get(name)?.vlans ?? []) : []
    const vlans = mergeVlanRanges([subinterfaceVlans, inBridge, ...tagged.map((port) => port.vlans)].flat())
    if (vlans.length === 0) return []
    const members = tagged.map((port) => `${port.port} ${port.vlans.join(' ')}`)
    return [{ interface: name, vlans, svis: isBridge ? subinterfaceVlans : [], ports: members }]
  })
}
