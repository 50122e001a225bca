import { formatShortList } from '../base/text/format/short-list.ts'
import { areKeptApart, findSpokeVnis, type VniMember } from '../network/expectations/route-targets.ts'
import type { NetworkState } from '../network/state/network-state.ts'
import type { Row, StoredRow } from '../tables/core/table.ts'
import { toListItems } from '../tables/core/table.ts'
import { isMulticastGroup, vxlanTable } from '../tables/l2/vxlan.ts'
import { aggregateRows } from './engine/row-tests.ts'
import { createVtepFaultLookup } from './evpn-vtep-faults.ts'

interface Membership {
  readonly vteps: ReadonlySet<string>
  /** The spokes of an E-Tree among them. */
  readonly spokes: ReadonlyMap<string, VniMember>
}

/** The state of one L2 VNI. It grows with the number of VTEPs, not with its square. */
interface Replication extends Membership {
  /** The reason for each VTEP that is itself at fault for its absence from other lists. */
  readonly culprits: ReadonlyMap<string, string>
}

/**
 * BUM traffic reaches only the VTEPs in the replication list. With EVPN, a list lacks a VTEP that fails to
 * advertise itself, so that VTEP fails in place of all the others. An L3 VNI floods nothing and has no list.
 */
export function requireFullReplication(snapshot: NetworkState, l3Vnis: ReadonlySet<string>) {
  const findFault = createVtepFaultLookup(snapshot)
  const rows = snapshot.allRows(vxlanTable).filter(({ row }) => !l3Vnis.has(String(row.vni)))
  const byVni = aggregateRows(rows, toVni, (group) => analyzeVni(snapshot, group, findFault))
  return (row: Row) => {
    const replication = byVni.get(toVni(row))
    if (!replication) return undefined
    const { culprits } = replication
    if (culprits.has(String(row.vtepIp))) return culprits.get(String(row.vtepIp))
    const missing = listMissing(row, replication).filter((vtep) => !culprits.has(vtep))
    if (missing.length === 0) return undefined
    return { reason: `replication list is missing VTEP ${formatShortList(missing)}`, remoteVteps: missing }
  }
}

const toVni = ({ vni }: Row) => String(vni)

function listMissing(row: Row, { vteps, spokes }: Membership): string[] {
  const list = toListItems(row.replicationList)
  const listed = new Set([row.vtepIp, ...list])
  const own = spokes.get(String(row.vtepIp))
  const isApart = (vtep: string) => own && spokes.has(vtep) && areKeptApart(own, spokes.get(vtep)!)
  const missing = [...vteps].filter((vtep) => !listed.has(vtep) && !isApart(vtep))
  // A multicast group reaches all VTEPs.
  return missing.length > 0 && list.some(isMulticastGroup) ? [] : missing
}

function analyzeVni(
  snapshot: NetworkState,
  rows: readonly StoredRow[],
  findFault: (row: Row, hostname: string) => string | undefined,
): Replication {
  // Count one VTEP per host, however many it reports.
  const members = [...new Map(rows.map((stored) => [stored.hostname, stored])).values()]
  const byVtep = Map.groupBy(
    members.filter(({ row }) => (row.vtepIp ?? null) !== null),
    ({ row }) => String(row.vtepIp),
  )
  const vteps = new Set(byVtep.keys())
  const spokes = new Map(
    members.flatMap(({ hostname, row }) => {
      const spoke = findSpokeVnis(snapshot, hostname).get(Number(row.vni))
      return spoke ? [[String(row.vtepIp), spoke] as const] : []
    }),
  )
  const absences = new Map<string, number>()
  for (const { row } of members)
    if (row.protocol === 'EVPN' && row.replicationList !== null)
      for (const vtep of listMissing(row, { vteps, spokes }))
        absences.set(vtep, (absences.get(vtep) ?? 0) + 1)
  const culprits = new Map<string, string>()
  for (const [vtep, count] of absences) {
    // An MLAG pair is advertised as long as one of its switches is healthy.
    const owners = byVtep.get(vtep)!
    const faults = owners.map(({ row, hostname }) => findFault(row, hostname))
    // If it has not learned the others either, nothing tells which side is at fault.
    const isOneWay =
      vteps.size > 2 &&
      count === members.filter(({ row }) => row.replicationList !== null && row.vtepIp !== vtep).length &&
      owners.some(({ row }) => row.protocol === 'EVPN' && toListItems(row.replicationList).length > 0)
    const fault = faults.every(Boolean)
      ? faults[0]
      : isOneWay && 'its EVPN routes or its address do not reach them'
    if (fault)
      culprits.set(vtep, `VTEP ${vtep} is missing from the replication lists of other nodes: ${fault}`)
  }
  return { vteps, spokes, culprits }
}
