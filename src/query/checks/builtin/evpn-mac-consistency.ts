import type { FieldValue, Row, StoredRow } from '../../../tables/core/table.ts'
import { macTable } from '../../../tables/l2/mac.ts'
import { vxlanTable } from '../../../tables/l2/vxlan.ts'
import { neighborTable } from '../../../tables/l3/neighbor.ts'
import { linkTable } from '../../../tables/link/link.ts'
import { evpnTable } from '../../../tables/routing/evpn.ts'
import { findMostCommon, formatShortList } from '../engine/consistency.ts'
import type { CheckSnapshot } from '../engine/snapshot.ts'
import { type CheckTest, evaluateRows } from '../engine/types.ts'

/** Newer entries are ignored: VTEPs briefly disagree after a host moves. */
const CONVERGENCE_MS = 60_000
/**
 * Only this many MACs per VTEP are looked up. A node that has none of them is assumed to have none at all.
 */
const MAX_SAMPLED_MACS = 16

/** One VTEP's view of the hosts in an L2 VNI. */
interface VtepView {
  readonly hostname: string
  readonly vtep: string
  /** Keyed by MAC address. */
  readonly macs: ReadonlyMap<string, StoredRow>
  /** MAC addresses learned on local ports. */
  readonly localMacs: readonly string[]
  readonly neighbors: readonly StoredRow[]
}

/**
 * Checks that all VTEPs of an L2 VNI agree on each host's location and MAC address. If they do not, the host
 * is reachable from only part of the network.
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
        // A link-local address may exist on every gateway.
        neighbors: snapshot
          .findRows(neighborTable, hostname, 'interface', row.svi)
          .filter((entry) => !String(entry.row.ipAddress).startsWith('fe80:') && isConverged(entry)),
      },
    ]
  })
}

/** A MAC address is unique per bridge and VLAN, or per traditional bridge. */
const toBridgeDomain = (bridge: FieldValue | undefined, vlan: FieldValue | undefined) =>
  `${bridge} ${vlan ?? '-'}`

/** Returns a function that lists where one VTEP's view disagrees with the others. */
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
  return (view: VtepView): string[] => [
    ...[...view.macs].flatMap(([address, stored]) => {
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
      const isUnknown =
        vtep !== view.vtep && sample.length > 0 && !sample.some((entry) => view.macs.has(entry))
      return isUnknown ? [`no MACs learned from VTEP ${vtep}`] : []
    }),
    ...view.neighbors.flatMap(({ row }) => {
      const expected = majorityMacs.get(row.ipAddress)
      return row.macAddress === expected
        ? []
        : [`${row.ipAddress} resolves to ${row.macAddress} (other nodes: ${expected})`]
    }),
  ]
}

/** A multihomed host is behind several VTEPs. */
const listVteps = ({ vtep }: Row) => (typeof vtep === 'string' ? vtep.split(' ') : [])
