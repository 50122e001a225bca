/** Joins what the state, the routing instances and the configuration report about each port and unit. */

import { attempt } from '../../base/attempt.ts'
import { type ConfigSection, findSections } from '../vendors/config.ts'
import { type ParsedEntries, parseEach } from '../vendors/rows.ts'
import { memoizeLast, requireValue } from '../vendors/values.ts'
import type { JunosOutputs } from './commands.ts'
import { findSection, parseConfig } from './config.ts'
import {
  getInteger,
  getText,
  hasElement,
  listElements,
  requireEntries,
  requireText,
  toPortName,
} from './elements.ts'
import { createVrfLookup } from './vrfs.ts'

export interface JunosInterface {
  readonly name: string
  readonly type: string | undefined
  readonly isUp: boolean
  readonly isEnabled: boolean
  readonly vrf: string | undefined
  readonly mtu: number | undefined
  /** Its entry in `show interfaces`. */
  readonly element: unknown
  readonly config: ConfigSection | undefined
  /** The entry of a unit's physical interface. */
  readonly physical?: unknown
  /** The elements of a unit's IP families. */
  readonly families: readonly unknown[]
  readonly bond?: string | undefined
}

export const VTEP_LINK = 'vtep'
const ETHERNET_HEADER_BYTES = 14
const VLAN_TAG_BYTES = 4

const TYPES: readonly (readonly [RegExp, string])[] = [
  [/^(fe|ge|mge|xe|xle|et|fte|ce)-\d/, 'swp'],
  [/^(em|fxp|me)\d+$|^re\d:mgmt-\d+$/, 'eth'],
  [/^(ae|reth)\d+$/, 'bond'],
  [/^lo0$/, 'loopback'],
  [/^vtep$/, 'vxlan'],
]
const DOWN_FLAGS = ['iff-device-down', 'iff-hardware-down', 'iff-link-layer-down']

export const findPhysicalType = (name: string): string | undefined =>
  TYPES.find(([pattern]) => pattern.test(name))?.[1]

export const isPort = ({ type }: JunosInterface): boolean => type === 'swp' || type === 'eth'

export const isSvi = (name: string): boolean => /^(irb|vlan)\.\d+$/.test(name)

const listIpFamilies = (unit: unknown) =>
  listElements(unit, 'address-family').filter((one) =>
    /^inet6?$/.test(getText(one, 'address-family-name') ?? ''),
  )

function getUnitType(name: string, physicalType: string | undefined): string | undefined {
  if (physicalType === 'loopback') return physicalType
  if (physicalType || isSvi(name) || name.startsWith('vme.')) return 'vlan'
  return /^(gr-|ip-|st\d|fti\d)/.test(name) ? 'tunnel' : undefined
}

/** The MTU of a port includes the Ethernet header, and the room for its tags if it has tagged units. */
function getPortMtu(element: unknown, units: readonly JunosInterface[]): number | undefined {
  const frame = getInteger(element, 'mtu')
  if (frame === undefined) return undefined
  const untagged = frame - ETHERNET_HEADER_BYTES
  const tagged = units.find(
    (unit) =>
      hasElement(unit.element, 'link-address') &&
      [1, 2].some((tags) => unit.mtu === untagged - tags * VLAN_TAG_BYTES),
  )
  return tagged?.mtu ?? untagged
}

/** Leaves out switched units, and the pseudo-interfaces that every device has, such as `pime`. */
export const parseInterfaces = memoizeLast((outputs: JunosOutputs): ParsedEntries<JunosInterface> => {
  const sections = findSections(findSection(parseConfig(outputs.config), 'interfaces'), /^(\S+)$/)
  const getVrf = createVrfLookup(outputs.instances)
  const entries = requireEntries(outputs.interfaces, 'interface-information', 'physical-interface')
  requireValue(entries[0], 'interfaces')
  return parseEach<unknown, JunosInterface>(entries, (element) => {
    const name = requireText(element, 'name')
    const type = findPhysicalType(name)
    const config = sections.get(name)
    const isEnabled = requireText(element, 'admin-status') === 'up'
    const isUp = isEnabled && requireText(element, 'oper-status') === 'up'
    const unitSections = findSections(config, /^unit (\d+)$/)
    const units = listElements(element, 'logical-interface').flatMap((unit): JunosInterface[] => {
      const unitName = getText(unit, 'name')
      const families = listIpFamilies(unit)
      const unitType = unitName && getUnitType(unitName, type)
      const isUsed = unitType || families.some((family) => hasElement(family, 'interface-address'))
      if (!unitName || families.length === 0 || !isUsed) return []
      const hasFlag = (flag: string) => hasElement(unit, 'if-config-flags', flag)
      const isDisabled = hasFlag('iff-down') || hasFlag('iff-disabled')
      return [
        {
          ...{ name: unitName, type: unitType, element: unit, physical: element, families },
          isEnabled: isEnabled && !isDisabled,
          isUp: isUp && !isDisabled && !DOWN_FLAGS.some(hasFlag),
          vrf: getVrf(unitName),
          mtu: getInteger(families[0], 'mtu'),
          config: unitSections.get(unitName.slice(name.length + 1)),
        },
      ]
    })
    if (!type) return units
    const bundle = getText(element, 'logical-interface', 'address-family', 'ae-bundle-name')
    const mtu = getPortMtu(element, units)
    const bond = bundle && toPortName(bundle)
    return [
      { name, type, isUp, isEnabled, vrf: getVrf(name), mtu, element, config, families: [], bond },
      ...units,
    ]
  })
})

/** For the tables that can do without the interfaces. */
export const indexInterfaces = memoizeLast(
  (outputs: JunosOutputs): ReadonlyMap<string, JunosInterface> =>
    attempt(() => new Map(parseInterfaces(outputs).items.map((item) => [item.name, item])), new Map()),
)
