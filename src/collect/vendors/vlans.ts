import { mergeVlanRanges } from '../../base/text/parse/number-ranges.ts'
import { vlanTable } from '../../tables/l2/vlan.ts'
import { buildRows } from './rows.ts'
import { toInteger } from './values.ts'
import type { ParsedRows } from './vendor.ts'

const MAX_VLAN = 4094
/** The interface is the row's key, which cannot be empty. */
const NO_INTERFACE = '-'

export function toVlanId(value: unknown): number | undefined {
  const id = toInteger(value)
  return id !== undefined && id >= 1 && id <= MAX_VLAN ? id : undefined
}

/** Expands `1,10-12`. Anything else, such as `none`, has no VLANs. */
export function parseVlanList(text: string): number[] {
  const ids = new Set<number>()
  for (const range of text.split(',').slice(0, MAX_VLAN)) {
    const [first, last = first] = range.split('-').map(toVlanId)
    for (let id = first ?? MAX_VLAN + 1; id <= (last ?? 0); id++) ids.add(id)
  }
  return [...ids]
}

export const toVlanRanges = (ids: Iterable<number>): string[] => mergeVlanRanges([...ids].map(String))

interface VlanCarrier {
  readonly name: string
  readonly vlans: readonly number[]
  readonly isSvi: boolean
}

/** Each switched port and each VLAN interface has a row. The other VLANs share one without an interface. */
export function buildVlanRows(existing: readonly number[], carriers: readonly VlanCarrier[]): ParsedRows {
  const carried = new Set(carriers.flatMap(({ vlans }) => vlans))
  const unused = { name: NO_INTERFACE, vlans: existing.filter((id) => !carried.has(id)), isSvi: false }
  return buildRows(vlanTable, [...carriers, unused], ({ name, vlans: ids, isSvi }) => {
    const vlans = toVlanRanges(ids)
    const ports = isSvi || name === NO_INTERFACE ? [] : [`${name} ${vlans.join(' ')}`]
    return vlans.length === 0 ? [] : { interface: name, vlans, svis: isSvi ? vlans : [], ports }
  })
}
