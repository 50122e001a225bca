import type { FieldValue, Row, StoredRow } from '../../../tables/core/table.ts'
import { macTable } from '../../../tables/l2/mac.ts'
import { vxlanTable } from '../../../tables/l2/vxlan.ts'
import { neighborTable } from '../../../tables/l3/neighbor.ts'
import { linkTable } from '../../../tables/link/link.ts'
import { evpnTable } from '../../../tables/routing/evpn.ts'
import { findMostCommon, formatShortList } from '../engine/consistency.ts'
import type { CheckSnapshot } from '../engine/snapshot.ts'
import { type CheckTest, evaluateRows } from '../engine/types.ts'

/** A host that has just moved is where it was for some, and where it is for others; milliseconds. */
const CONVERGENCE_MS = 60_000
/** Of the addresses behind a VTEP so many are looked for: who has none of these has none of the others. */
const MAX_SAMPLED_MACS = 16

/** What a VTEP knows of the hosts in an L2 VNI. */
interface VtepView {
  readonly hostname: string
  readonly vtep: string
  /** By the MAC address. */
  readonly macs: ReadonlyMap<string, StoredRow>
  /** Those of hosts at its own ports. */
  readonly localMacs: readonly string[]
  readonly neighbors: readonly StoredRow[]
}

/**
 * Whether all VTEPs of an L2 VNI have each host in the same place, and with the same MAC address: where one
 * does not, the host is reached from some of the network, and not from the rest.
 */
export const macConsistencyTest: CheckTest = {
  name: 'MAC Consistency',
  needs: [evpnTable, vxlanTable, linkTable, macTable, neighborTable],
  keyword: 'mac-consistency',
  createEvaluator(snapshot) {
    const isConverged = ({ agentTime }: StoredRow) => agentTime <= snapshot.at - CONVERGENCE_MS
    const views = snapshot.hostnames.flatMap((hostname) => buildViews(snapshot, hostname, isConverged))
    const byVni = Map.groupBy(views, ({ vni }) => vni)
    const checkers = new Map(
      [...byVni].map(([vni, vniViews]) => [vni, createViewChecker(vniViews, isConverged)]),
    )
    const viewsByKey = new Map(views.map((view) => [`${view.vni} ${view.hostname}`, view]))
    return (hostname) =>
      evaluateRows(listL2Vnis(snapshot, hostname), ({ row }) => {
        const vni = String(row.vni)
        const view = viewsByKey.get(`${vni} ${hostname}`)
        const problems = view ? checkers.get(vni)!(view) : []
        return problems.length === 0
          ? undefined
          : { verdict: 'failed', about: { vni }, reason: formatShortList(problems) }
      })
  },
}

const listL2Vnis = (snapshot: CheckSnapshot, hostname: string) =>
  snapshot.findRows(evpnTable, hostname, 'type', 'L2')

function buildViews(snapshot: CheckSnapshot, hostname: string, isConverged: (stored: StoredRow) => boolean) {
  const byBridge = Map.groupBy(snapshot.rows(macTable, hostname) ?? [], ({ row }) =>
    toBridgeDomain(row.bridge, row.vlan),
  )
  return listL2Vnis(snapshot, hostname).flatMap(({ row }): (VtepView & { readonly vni: string })[] => {
    const [tunnel] = snapshot.findRows(vxlanTable, hostname, 'vni', row.vni)
    const [port] = snapshot.findRows(linkTable, hostname, 'interface', tunnel?.row.interface)
    const vtep = tunnel?.row.vtepIp ?? row.vtepIp
    if (!tunnel || !port || typeof vtep !== 'string') return []
    const macs = byBridge.get(toBridgeDomain(port.row.master, tunnel.row.vlan)) ?? []
    const localMacs = macs.filter(
      (entry) => entry.row.remote === false && entry.row.origin === false && isConverged(entry),
    )
    return [
      {
        ...{ vni: String(row.vni), hostname, vtep },
        macs: new Map(macs.map((entry) => [String(entry.row.macAddress), entry])),
        localMacs: localMacs.map((entry) => String(entry.row.macAddress)),
        // An address that is valid on its link only may be on each gateway.
        neighbors: snapshot
          .findRows(neighborTable, hostname, 'interface', row.svi)
          .filter((entry) => !String(entry.row.ipAddress).startsWith('fe80:') && isConverged(entry)),
      },
    ]
  })
}

/** Where an address is learned once: a VLAN of a bridge, or a bridge that knows of none. */
const toBridgeDomain = (bridge: FieldValue | undefined, vlan: FieldValue | undefined) =>
  `${bridge} ${vlan ?? '-'}`

/** What is wrong with the view that one VTEP of a VNI has, by those of all. */
function createViewChecker(views: readonly VtepView[], isConverged: (stored: StoredRow) => boolean) {
  const locations = Map.groupBy(
    views.flatMap(({ vtep, localMacs }) => localMacs.map((address) => ({ address, vtep }))),
    ({ address }) => address,
  )
  const neighbors = Map.groupBy(
    views.flatMap((view) => view.neighbors),
    ({ row }) => row.ipAddress,
  )
  const majorityMacs = new Map(
    [...neighbors].map(([ip, entries]) => [ip, findMostCommon(entries.map(({ row }) => row.macAddress))]),
  )
  return (own: VtepView): string[] => [
    ...[...own.macs].flatMap(([address, stored]) => {
      const actual = listVteps(stored.row)
      const expectedVteps = (locations.get(address) ?? []).map(({ vtep }) => vtep)
      const isWrong =
        actual.length > 0 && expectedVteps.length > 0 && !actual.some((vtep) => expectedVteps.includes(vtep))
      return isWrong && isConverged(stored)
        ? [`${address} points to VTEP ${actual[0]} instead of ${expectedVteps[0]}`]
        : []
    }),
    ...views.flatMap(({ vtep, localMacs: remoteMacs }) => {
      const sample = remoteMacs.slice(0, MAX_SAMPLED_MACS)
      const isUnknown = vtep !== own.vtep && sample.length > 0 && !sample.some((entry) => own.macs.has(entry))
      return isUnknown ? [`no MACs learned from VTEP ${vtep}`] : []
    }),
    ...own.neighbors.flatMap(({ row }) => {
      const expected = majorityMacs.get(row.ipAddress)
      return row.macAddress === expected
        ? []
        : [`${row.ipAddress} resolves to ${row.macAddress} (other nodes: ${expected})`]
    }),
  ]
}

/** The VTEPs behind which an address is; several where a host is connected to several. */
const listVteps = ({ vtep }: Row) => (typeof vtep === 'string' ? vtep.split(' ') : [])
