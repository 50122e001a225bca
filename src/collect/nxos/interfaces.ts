/** Joins what the state, the IP settings and the configuration report about each interface. */

import { attempt } from '../../base/attempt.ts'
import { DEFAULT_VRF } from '../readings.ts'
import { type ConfigSection, findSetting } from '../vendors/config.ts'
import { type ParsedEntries, parseEach } from '../vendors/rows.ts'
import { type Fields, memoizeLast, requireValue, toInteger, toText } from '../vendors/values.ts'
import type { NxosOutputs } from './commands.ts'
import { joinSections, parseConfig } from './config.ts'
import { isUp, listRows, toInterfaceName } from './output.ts'

export interface NxosInterface {
  readonly name: string
  readonly type: string | undefined
  readonly state: 'up' | 'down'
  /** Why it is down. */
  readonly reason: string
  readonly vrf: string | undefined
  readonly mtu: number | undefined
  readonly bond: string | undefined
  /** Its entry in `show interface`. */
  readonly fields: Fields
  /** Its entry in `show interface brief`, which may be a minute old. */
  readonly brief: Fields
  /** With the lines of its port profile. */
  readonly config: ConfigSection | undefined
}

const TYPES: readonly (readonly [RegExp, string])[] = [
  [/^Vlan\d|\.\d+$/, 'vlan'],
  [/^Ethernet\d/, 'swp'],
  [/^mgmt\d/, 'eth'],
  [/^port-channel\d/, 'bond'],
  [/^loopback\d/, 'loopback'],
  [/^nve\d/, 'vxlan'],
  [/^Tunnel\d/, 'tunnel'],
]
const MAX_PROFILE_DEPTH = 4

export const isPort = ({ type }: NxosInterface): boolean => type === 'swp' || type === 'eth'

const TEXT_FIELDS = Object.entries({
  interface: /^(\S+) is /,
  state: /^\S+ is (\w+)/,
  state_rsn_desc: /^\S+ is \w+ \((.*)/,
  svi_line_proto: /line protocol is (\w+)/,
  admin_state: /^admin state is (\w+)/m,
  eth_hw_addr: /address(?::| is) +([\da-f.]{14})/,
  eth_mtu: /\bMTU (\d+) bytes/,
  eth_bw: /\bBW (\d+) Kbit/,
})

/** Converts the text of `show interface` to the rows of its JSON. */
const convertText = (text: string): Fields[] =>
  text
    .split(/^(?=\S+\d is )/m)
    .filter((block) => /^\S+\d is /.test(block))
    .map((block) => Object.fromEntries(TEXT_FIELDS.map(([key, pattern]) => [key, pattern.exec(block)?.[1]])))

/** The rows of `show ip interface` or its IPv6 twin. Older releases list the VRFs in a parallel table. */
export function listIpInterfaces(output: unknown): { name?: string; vrf?: string; fields: Fields }[] {
  const rows = listRows(output, 'intf')
  const vrfs = listRows(output, 'vrf')
  return rows.map((fields, i) => {
    const parallel = vrfs.length === rows.length ? vrfs[i] : vrfs.length === 1 ? vrfs[0] : undefined
    const name = toInterfaceName(fields['intf-name'])
    const vrf = toText(fields['vrf-name-out'] ?? parallel?.['vrf-name-out'])
    return { ...(name && { name }), ...(vrf && { vrf }), fields }
  })
}

function inheritProfile(
  section: ConfigSection | undefined,
  profiles: ReadonlyMap<string, ConfigSection>,
  depth = 0,
): ConfigSection | undefined {
  const profile = profiles.get(findSetting(section, /^inherit port-profile (\S+)$/) ?? '')
  if (!section || !profile || depth === MAX_PROFILE_DEPTH) return section
  const inherited = inheritProfile(profile, profiles, depth + 1)!
  return { text: section.text, children: [...section.children, ...inherited.children] }
}

export const parseInterfaces = memoizeLast((outputs: NxosOutputs): ParsedEntries<NxosInterface> => {
  const config = parseConfig(outputs.config)
  const sections = joinSections(config, /^interface (\S+)$/)
  const profiles = joinSections(config, /^port-profile (?:type \S+ )?(\S+)$/)
  const briefs = new Map(
    listRows(outputs.brief, 'interface').map((row) => [toInterfaceName(row.interface), row]),
  )
  const routed = [outputs.ipv6Interfaces, outputs.ipInterfaces].flatMap(listIpInterfaces)
  const vrfs = new Map(routed.map(({ name, vrf }) => [name, vrf]))
  const otherVrf = config || routed.length > 0 ? DEFAULT_VRF : undefined
  const { interfaces } = outputs
  const entries = typeof interfaces === 'string' ? convertText(interfaces) : listRows(interfaces, 'interface')
  requireValue(entries[0], 'interfaces')
  return parseEach(entries, (fields): NxosInterface => {
    const name = requireValue(toInterfaceName(fields.interface), '"interface"')
    const section = inheritProfile(sections.get(name), profiles)
    const brief = briefs.get(name) ?? {}
    const type = TYPES.find(([pattern]) => pattern.test(name))?.[1]
    const group =
      /\d+$/.exec(toText(fields.eth_bundle ?? brief.portchan) ?? '')?.[0] ??
      findSetting(section, /^channel-group (\d+)/)
    return {
      name,
      type,
      state: isUp(requireValue(toText(fields.svi_line_proto ?? fields.state), '"state"')) ? 'up' : 'down',
      reason: toText(fields.state_rsn_desc ?? fields.svi_rsn_desc) ?? '',
      vrf: vrfs.get(name) ?? findSetting(section, /^vrf member (\S+)$/) ?? otherVrf,
      mtu: toInteger(fields.eth_mtu ?? fields.svi_mtu ?? fields.mtu ?? brief.mtu) || undefined,
      bond: type === 'swp' && group ? `port-channel${group}` : undefined,
      fields,
      brief,
      config: section,
    }
  })
})

/** For the tables that can do without the interfaces. */
export function listKnownInterfaces(outputs: NxosOutputs): readonly NxosInterface[] {
  return attempt(() => parseInterfaces(outputs).items, [])
}
