/** Joins what the state, the VRFs and the configuration report about each interface. */

import { attempt } from '../../base/attempt.ts'
import { DEFAULT_VRF } from '../readings.ts'
import { type ConfigSection, findSections, findSetting } from '../vendors/config.ts'
import { type ParsedEntries, parseEach } from '../vendors/rows.ts'
import {
  type Fields,
  getAt,
  memoizeLast,
  requireObject,
  requireValue,
  toEntries,
  toInteger,
  toList,
  toObject,
  toText,
} from '../vendors/values.ts'
import type { EosOutputs } from './commands.ts'
import { parseConfig } from './config.ts'

export interface EosInterface {
  readonly name: string
  readonly type: string | undefined
  readonly state: string
  readonly vrf: string | undefined
  readonly mtu: number | undefined
  readonly bond: string | undefined
  /** Its entry in `show interfaces`. */
  readonly fields: Fields
  readonly config: ConfigSection | undefined
}

const FULL_NAMES: ReadonlyMap<string, string> = new Map(
  Object.entries({
    ...{ Et: 'Ethernet', Ma: 'Management', Po: 'Port-Channel', Lo: 'Loopback' },
    ...{ Vl: 'Vlan', Vx: 'Vxlan', Tu: 'Tunnel' },
  }),
)

/** Expands a name such as `Et1`. */
export const toInterfaceName = (value: unknown): string | undefined =>
  toText(value)?.replace(/^[A-Z][a-z](?=\d)/, (short) => FULL_NAMES.get(short) ?? short)

const TYPES: readonly (readonly [RegExp, string])[] = [
  [/^Vlan\d|\.\d+$/, 'vlan'],
  [/^Ethernet\d/, 'swp'],
  [/^Management\d/, 'eth'],
  [/^Port-Channel\d/, 'bond'],
  [/^Loopback\d/, 'loopback'],
  [/^Vxlan\d/, 'vxlan'],
  [/^Tunnel\d/, 'tunnel'],
]
/** Any other, such as lowerLayerDown or notPresent, is down. */
const KEPT_STATES = ['up', 'testing', 'dormant', 'unknown']

export const isPort = ({ type }: EosInterface): boolean => type === 'swp' || type === 'eth'

export const parseInterfaces = memoizeLast((outputs: EosOutputs): ParsedEntries<EosInterface> => {
  const config = parseConfig(outputs.config)
  const sections = findSections(config, /^interface (\S+)$/)
  const vrfs = new Map(
    toEntries(getAt(outputs.vrfs, 'vrfs')).flatMap(([vrf, entry]) =>
      ['interfaces', 'interfacesV4', 'interfacesV6']
        .flatMap((key) => toList(getAt(entry, key)))
        .map((name) => [toInterfaceName(name), vrf] as const),
    ),
  )
  // `show vrf` lists only some interfaces of the default VRF.
  const otherVrf = config || getAt(outputs.vrfs, 'vrfs') ? DEFAULT_VRF : undefined
  const entries = toEntries(requireObject(outputs.interfaces, 'interfaces'))
  requireValue(entries[0], 'interfaces')
  return parseEach(entries, ([key, entry]): EosInterface => {
    const name = requireValue(toInterfaceName(key), 'name')
    const fields = toObject(entry)
    const section = sections.get(name)
    const state = requireValue(toText(fields.lineProtocolStatus), '"lineProtocolStatus"')
    const group = findSetting(section, /^channel-group (\d+) /)
    const membership = /^Member of (\S+)/.exec(toText(fields.interfaceMembership) ?? '')?.[1]
    return {
      name,
      type: TYPES.find(([pattern]) => pattern.test(name))?.[1],
      state: KEPT_STATES.includes(state) ? state : 'down',
      vrf: vrfs.get(name) ?? findSetting(section, /^vrf (?:forwarding )?(\S+)$/) ?? otherVrf,
      // It is 0 for a VTEP, and for a bond without active members.
      mtu: toInteger(fields.mtu) || undefined,
      bond: toInterfaceName(membership) ?? (group && `Port-Channel${group}`),
      fields,
      config: section,
    }
  })
})

/** For the tables that can do without the interfaces. */
export function listKnownInterfaces(outputs: EosOutputs): readonly EosInterface[] {
  return attempt(() => parseInterfaces(outputs).items, [])
}
