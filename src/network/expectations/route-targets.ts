/** Which VTEPs exchange EVPN routes, according to their route targets. */

import { subtractList } from '../../base/text/parse/subtract-list.ts'
import { type Row, type StoredRow, toListItems } from '../../tables/core/table.ts'
import { evpnTable } from '../../tables/routing/evpn.ts'
import { memoizeByHost } from '../state/host-memo.ts'

/** RFC 8365 marks an auto-derived route target for VXLAN with this bit. */
const RFC8365_VXLAN_BIT = 0x1000_0000

/** One node's VNI. An export matches an import if they have a key in common. */
export interface VniMember {
  readonly row: Row
  /** The two switches of an MLAG pair are one VTEP. */
  readonly vtep: string
  readonly importKeys: readonly string[]
  readonly exportKeys: readonly string[]
  /** 2 with FRR's defaults, 1 if it would import its own routes, otherwise 0. */
  readonly plausibility: number
}

/**
 * FRR derives `AS:VNI` from the low 16 bits of its AS number, and imports it from any AS. Its output does not
 * tell a derived route target from a configured one, so one that could be derived counts as derived.
 */
export function toVniMember({ hostname, row }: StoredRow, asns?: ReadonlySet<number>): VniMember | undefined {
  const imports = toListItems(row.importRt)
  const exports = toListItems(row.exportRt)
  if (row.inKernel === false || imports.length === 0 || exports.length === 0) return undefined
  const isDerived = (target: string) => {
    const [asn, value] = target.split(':').map(Number)
    return (value === row.vni || value === Number(row.vni) + RFC8365_VXLAN_BIT) && (asns?.has(asn!) ?? true)
  }
  // VRFs leak routes between L3 VNIs, whereas an L2 VNI needs the routes of the same VNI.
  const scope = row.type === 'L3' ? 'L3' : row.vni
  const toWildcard = (target: string) => `${scope} *:${target.split(':').at(-1)}`
  const importKeys = imports.map((target) =>
    isDerived(target) || /^[*0]:/.test(target) ? toWildcard(target) : `${scope} ${target}`,
  )
  const exportKeys = exports.flatMap((target) => [`${scope} ${target}`, toWildcard(target)])
  const isDefault = imports.every(isDerived) && exports.every(isDerived)
  const plausibility = isDefault ? 2 : Number(subtractList(importKeys, exportKeys).length < importKeys.length)
  return { row, vtep: String(row.vtepIp ?? hostname), importKeys, exportKeys, plausibility }
}

/** Returns the L2 VNIs in which a node does not import what it exports, as the spokes of an E-Tree do. */
export const findSpokeVnis = memoizeByHost(
  [evpnTable],
  (snapshot, hostname): ReadonlyMap<number, VniMember> => {
    const members = (snapshot.rows(evpnTable, hostname) ?? []).flatMap((stored) => toVniMember(stored) ?? [])
    const spokes = members.filter((member) => member.row.type === 'L2' && !importsFrom(member, member))
    return new Map(spokes.map((spoke) => [Number(spoke.row.vni), spoke]))
  },
)

/**
 * True if the route targets separate two spokes on purpose. A mistyped route target does not qualify: it is
 * on one VTEP, and the others still import what they export.
 */
export const areKeptApart = (a: VniMember, b: VniMember): boolean =>
  a.row.vni === b.row.vni && a.vtep !== b.vtep && !importsFrom(a, b) && !importsFrom(b, a)

const importsFrom = ({ importKeys }: VniMember, { exportKeys }: VniMember): boolean =>
  importKeys.some((key) => exportKeys.includes(key))
