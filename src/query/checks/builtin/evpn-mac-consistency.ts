import type { FieldValue, Row, StoredRow } from '../../../tables/core/table.ts'
import { macTable } from '../../../tables/l2/mac.ts'
import { vxlanTable } from '../../../tables/l2/vxlan.ts'
import { neighborTable } from '../../../tables/l3/neighbor.ts'
import { linkTable } from '../../../tables/link/link.ts'
import { evpnTable } from '../../../tables/routing/evpn.ts'
import {
  aggregateRows,
  createIndexedRowTest,
  findMostCommonValue,
  formatShortList,
} from '../engine/row-tests.ts'
import type { CheckSnapshot } from '../engine/snapshot.ts'
import type { CheckTest } from '../engine/types.ts'

/** Newer entries are ignored: VTEPs briefly disagree after a host moves. */
const CONVERGENCE_MS = 60_000
/** MACs looked up per VTEP. A node that has none of them is assumed to have none at all. */
const MAX_SAMPLED_MACS = 16

/** One VTEP's view of the hosts in an L2 VNI. */
interface VtepView {
  readonly vni: string
  readonly hostname: string
  readonly vtep: string
  /** Keyed by MAC address. */
  readonly macs: ReadonlyMap<string, StoredRow>
  /** MAC addresses learned on local ports. */
  readonly localMacs: readonly string[]
  readonly neighbors: readonly StoredRow[]
}

const L2_VNIS = {
  table: evpnTable,
  toSubject: ({ vni }: Row) => ({ vni: String(vni) }),
  extraTables: [vxlanTable, linkTable, macTable, neighborTable],
  where: ({ type }: Row) => type === 'L2',
}

/**
 * Checks that all VTEPs of an L2 VNI agree on each host's location and MAC address. If they do not, the host
 * is reachable from only part of the network.
 */
export const macConsistencyTest: CheckTest = {
  ...createIndexedRowTest('MAC Consistency', L2_VNIS, (snapshot) => {
    const isConverged = ({ agentTime }: StoredRow) => agentTime <= snapshot.at - CONVERGENCE_MS
    const views = snapshot.hostnames.flatMap((hostname) => buildViews(snapshot, hostname, isConverged))
    const byVni = [...Map.groupBy(views, ({ vni }) => vni)]
    const checkers = new Map(byVni.map(([vni, group]) => [vni, createViewChecker(group, isConverged)]))
    const viewsByKey = new Map(views.map((view) => [`${view.vni} ${view.hostname}`, view]))
    return ({ vni }, hostname) => {
      const view = viewsByKey.get(`${vni} ${hostname}`)
      const problems = view ? checkers.get(view.vni)!(view) : []
      return problems.length === 0 ? undefined : formatShortList(problems)
    }
  }),
  keyword: 'mac-consistency',
}

function buildViews(snapshot: CheckSnapshot, hostname: string, isConverged: (stored: StoredRow) => boolean) {
  const byBridge = Map.groupBy(snapshot.rows(macTable, hostname) ?? [], ({ row }) =>
    toBridgeDomain(row.bridge, row.vlan),
  )
  return snapshot.findRows(evpnTable, hostname, 'type', 'L2').flatMap(({ row }): VtepView | [] => {
    const tunnel = snapshot.findRows(vxlanTable, hostname, 'vni', row.vni)[0]?.row
    const port = snapshot.findLink(hostname, tunnel?.interface)
    const vtep = tunnel?.vtepIp ?? row.vtepIp
    if (!tunnel || !port || typeof vtep !== 'string') return []
    const entries = byBridge.get(toBridgeDomain(port.master, tunnel.vlan)) ?? []
    const macs = new Map(entries.map((entry) => [String(entry.row.macAddress), entry]))
    const localMacs = entries
      .filter((entry) => entry.row.remote === false && entry.row.origin === false && isConverged(entry))
      .map((entry) => String(entry.row.macAddress))
    // A link-local address may exist on every gateway.
    const neighbors = snapshot
      .findRows(neighborTable, hostname, 'interface', row.svi)
      .filter((entry) => !String(entry.row.ipAddress).startsWith('fe80:') && isConverged(entry))
    return { vni: String(row.vni), hostname, vtep, macs, localMacs, neighbors }
  })
}

/** A MAC address is unique per bridge and VLAN, or per traditional bridge. */
const toBridgeDomain = (bridge?: FieldValue, vlan?: FieldValue) => `${bridge} ${vlan ?? '-'}`

/** Returns a function that lists where one VTEP's view disagrees with the others. */
function createViewChecker(views: readonly VtepView[], isConverged: (stored: StoredRow) => boolean) {
  const locations = Map.groupBy(
    views.flatMap(({ vtep, localMacs }) => localMacs.map((address) => ({ address, vtep }))),
    ({ address }) => address,
  )
  const neighbors = views.flatMap((view) => view.neighbors)
  const findMajority = (entries: StoredRow[]) => findMostCommonValue(entries, 'macAddress')
  const majorityMacs = aggregateRows(neighbors, ({ ipAddress }) => ipAddress, findMajority)
  return (view: VtepView): string[] => [
    ...[...view.macs].flatMap(([address, stored]) => {
      const actual = listVteps(stored.row)
      const expected = (locations.get(address) ?? []).map(({ vtep }) => vtep)
      if (actual.length === 0 || expected.length === 0 || !isConverged(stored)) return []
      if (actual.some((vtep) => expected.includes(vtep))) return []
      return `${address} points to VTEP ${actual[0]} instead of ${expected[0]}`
    }),
    ...views.flatMap(({ vtep, localMacs }) => {
      const sample = localMacs.slice(0, MAX_SAMPLED_MACS)
      const isMissing = vtep !== view.vtep && sample.length > 0 && !sample.some((mac) => view.macs.has(mac))
      return isMissing ? `no MACs learned from VTEP ${vtep}` : []
    }),
    ...view.neighbors.flatMap(({ row: { ipAddress, macAddress } }) => {
      const expected = majorityMacs.get(ipAddress)
      if (macAddress === expected) return []
      return `${ipAddress} resolves to ${macAddress} (other nodes: ${expected})`
    }),
  ]
}

/** A multihomed host is behind several VTEPs. */
const listVteps = ({ vtep }: Row) => (typeof vtep === 'string' ? vtep.split(' ') : [])
