import { formatShortList } from '../base/text/format/short-list.ts'
import { toVniMember, type VniMember } from '../network/expectations/route-targets.ts'
import type { NetworkState } from '../network/state/network-state.ts'
import type { Row } from '../tables/core/table.ts'
import { toListItems } from '../tables/core/table.ts'
import { bgpTable } from '../tables/routing/bgp.ts'
import { evpnTable } from '../tables/routing/evpn.ts'

/**
 * Finds the VNIs that exchange no routes in one direction. Any partial overlap may be a policy, such as hub
 * and spoke, and passes.
 * @returns the reason for each faulty row of the `evpn` table
 */
export function findRouteTargetFaults(snapshot: NetworkState): ReadonlyMap<Row, string> {
  const members = snapshot.hostnames.flatMap((hostname) => listMembers(snapshot, hostname))
  const importers = new VtepIndex(members, ({ importKeys }) => importKeys)
  const exporters = new VtepIndex(members, ({ exportKeys }) => exportKeys)
  const faults = new Map<Row, string>()
  for (const group of Map.groupBy(members, ({ row }) => `${row.type} ${row.vni}`).values()) {
    if (group.every(({ vtep }) => vtep === group[0]!.vtep)) continue
    // The remote VTEPs that FRR has learned prove an import, also from a VTEP without an agent.
    let learned: ReadonlySet<string> | undefined
    const isLearned = (vtep: string) => {
      learned ??= new Set(group.flatMap(({ row }) => toListItems(row.remoteVteps)))
      return learned.has(vtep)
    }
    const suspects = group.flatMap((member) => {
      const { row, vtep, importKeys, exportKeys } = member
      const problems: string[] = []
      if (!importers.hasOther(exportKeys, vtep) && !isLearned(vtep))
        problems.push(`no other VTEP imports ${formatShortList(toListItems(row.exportRt))}`)
      if (!exporters.hasOther(importKeys, vtep) && toListItems(row.remoteVteps).length === 0)
        problems.push(`no other VTEP exports ${formatShortList(toListItems(row.importRt))}`)
      return problems.length === 0
        ? []
        : { ...member, reason: `route target mismatch: ${problems.join('; ')}` }
    })
    for (const { row, reason } of suspects.length < group.length ? suspects : selectCulprits(suspects))
      faults.set(row, reason)
  }
  return faults
}

/** Chooses among VTEPs that all lack a partner, as both do if a VNI has only two. */
function selectCulprits<T extends VniMember>(suspects: readonly T[]): readonly T[] {
  // These are the spokes of a hub that is not monitored.
  if (new Set(suspects.map(({ row }) => `${row.importRt} ${row.exportRt}`)).size === 1) return []
  const lowest = suspects.reduce((least, { plausibility }) => Math.min(least, plausibility), 2)
  return suspects.filter(({ plausibility }) => plausibility === lowest)
}

function listMembers(snapshot: NetworkState, hostname: string): VniMember[] {
  const asnsByVrf = new Map<unknown, Set<number>>()
  for (const { row } of snapshot.rows(bgpTable, hostname) ?? [])
    if (typeof row.asn === 'number')
      asnsByVrf.set(row.vrf, (asnsByVrf.get(row.vrf) ?? new Set()).add(row.asn % 0x1_0000))
  return (snapshot.rows(evpnTable, hostname) ?? []).flatMap((stored) => {
    // The AS number of a VRF's BGP instance is known only from its sessions.
    return toVniMember(stored, asnsByVrf.get(stored.row.type === 'L3' ? stored.row.vrf : 'default')) ?? []
  })
}

/** Determines in constant time whether a key is used by a VTEP other than a given one. */
class VtepIndex {
  /** Null if several VTEPs use the key. */
  private readonly vteps = new Map<string, string | null>()

  constructor(members: readonly VniMember[], listKeys: (member: VniMember) => readonly string[]) {
    for (const member of members)
      for (const key of listKeys(member))
        this.vteps.set(key, this.hasOther([key], member.vtep) ? null : member.vtep)
  }

  hasOther(keys: readonly string[], vtep: string): boolean {
    return keys.some((key) => this.vteps.has(key) && this.vteps.get(key) !== vtep)
  }
}
