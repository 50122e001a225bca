import { formatShortList } from '../base/text/format/short-list.ts'
import type { NetworkState } from '../network/state/network-state.ts'
import { IMPLICIT_BRIDGE } from '../network/state/polled-links.ts'
import { isRecent } from '../protocol/core/recency.ts'
import type { FieldValue, Row, StoredRow } from '../tables/core/table.ts'
import { macTable } from '../tables/l2/mac.ts'
import { vxlanTable } from '../tables/l2/vxlan.ts'
import { neighborTable } from '../tables/l3/neighbor.ts'
import { linkTable } from '../tables/link/link.ts'
import { evpnTable } from '../tables/routing/evpn.ts'
import { createIndexedRowTest } from './engine/row-tests.ts'
import type { CheckTest } from './engine/types.ts'

/** Newer entries are ignored: VTEPs briefly disagree after a host moves. */
const CONVERGENCE_MS = 60_000

/** One VTEP's view of the hosts in an L2 VNI. */
interface VtepView {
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
    const isConverged = ({ agentTime }: StoredRow) => !isRecent(agentTime, snapshot.at, CONVERGENCE_MS)
    const consensusByVni = new Map<string, VniConsensus>()
    for (const hostname of snapshot.hostnames)
      for (const [vni, view] of buildViews(snapshot, hostname, isConverged)) {
        if (!consensusByVni.has(vni)) consensusByVni.set(vni, new VniConsensus())
        consensusByVni.get(vni)!.add(view)
      }
    // The views of all hosts would not fit in memory, so those of each host are built a second time.
    let current: { hostname: string; views: ReadonlyMap<string, VtepView> } | undefined
    return ({ vni }, hostname) => {
      if (current?.hostname !== hostname)
        current = { hostname, views: buildViews(snapshot, hostname, isConverged) }
      const view = current.views.get(String(vni))
      const problems = view ? consensusByVni.get(String(vni))!.listDisagreements(view, isConverged) : []
      return problems.length === 0 ? undefined : formatShortList(problems)
    }
  }),
  keyword: 'mac-consistency',
}

/** Returns a host's views by VNI. */
function buildViews(snapshot: NetworkState, hostname: string, isConverged: (stored: StoredRow) => boolean) {
  const views = new Map<string, VtepView>()
  const vnis = snapshot.findRows(evpnTable, hostname, 'type', 'L2')
  if (vnis.length === 0) return views
  const byVlan = Map.groupBy(snapshot.rows(macTable, hostname) ?? [], ({ row }) => row.vlan ?? null)
  const bySvi = Map.groupBy(snapshot.rows(neighborTable, hostname) ?? [], ({ row }) => row.interface)
  for (const { row } of vnis) {
    const tunnel = snapshot.findRows(vxlanTable, hostname, 'vni', row.vni)[0]?.row
    const port = snapshot.findLink(hostname, tunnel?.interface)
    const vtep = tunnel?.vtepIp ?? row.vtepIp
    if (!tunnel || !port || typeof vtep !== 'string') continue
    // A MAC address is unique per bridge and VLAN, or per traditional bridge.
    const entries = (byVlan.get(tunnel.vlan ?? null) ?? []).filter(
      (entry) => entry.row.bridge === port.master || port.master === IMPLICIT_BRIDGE,
    )
    const macs = new Map(entries.map((entry) => [String(entry.row.macAddress), entry]))
    const localMacs = entries
      .filter((entry) => entry.row.remote === false && entry.row.origin === false && isConverged(entry))
      .map((entry) => String(entry.row.macAddress))
    // A link-local address may exist on every gateway.
    const neighbors = (bySvi.get(row.svi) ?? []).filter(
      (entry) => !String(entry.row.ipAddress).startsWith('fe80:') && isConverged(entry),
    )
    views.set(String(row.vni), { vtep, macs, localMacs, neighbors })
  }
  return views
}

/** What the VTEPs of one VNI report together. It grows with the VNI's hosts, not with hosts times VTEPs. */
class VniConsensus {
  /** The VTEPs that have learned a MAC address locally. */
  private readonly locations = new Map<string, string[]>()
  private readonly vtepsWithHosts = new Set<string>()
  /** Per IP address, the number of neighbor entries for each MAC address. */
  private readonly votes = new Map<FieldValue | undefined, Map<FieldValue, number>>()
  private readonly majorityMacs = new Map<FieldValue | undefined, FieldValue | undefined>()

  add({ vtep, localMacs, neighbors }: VtepView): void {
    for (const address of localMacs) {
      const vteps = this.locations.get(address)
      if (!vteps) this.locations.set(address, [vtep])
      else if (vteps.at(-1) !== vtep) vteps.push(vtep)
    }
    if (localMacs.length > 0) this.vtepsWithHosts.add(vtep)
    for (const { row } of neighbors) {
      const { ipAddress, macAddress = null } = row
      if (macAddress === null) continue
      const counts = this.votes.get(ipAddress) ?? new Map<FieldValue, number>()
      this.votes.set(ipAddress, counts.set(macAddress, (counts.get(macAddress) ?? 0) + 1))
    }
  }

  /** Lists where one VTEP's view disagrees with the others. All views must have been added. */
  listDisagreements(view: VtepView, isConverged: (stored: StoredRow) => boolean): string[] {
    const problems: string[] = []
    const heard = new Set([view.vtep])
    for (const [address, stored] of view.macs) {
      const expected = this.locations.get(address)
      for (const vtep of expected ?? []) heard.add(vtep)
      if (!expected || stored.row.vtep === expected[0] || !isConverged(stored)) continue
      const actual = listVteps(stored.row)
      if (actual.length > 0 && !actual.some((vtep) => expected.includes(vtep)))
        problems.push(`${address} points to VTEP ${actual[0]} instead of ${expected[0]}`)
    }
    for (const vtep of this.vtepsWithHosts)
      if (!heard.has(vtep)) problems.push(`no MACs learned from VTEP ${vtep}`)
    for (const { row } of view.neighbors) {
      const expected = this.findMajorityMac(row.ipAddress)
      if (row.macAddress !== expected)
        problems.push(`${row.ipAddress} resolves to ${row.macAddress} (other nodes: ${expected})`)
    }
    return problems
  }

  private findMajorityMac(ip: FieldValue | undefined): FieldValue | undefined {
    if (!this.majorityMacs.has(ip))
      this.majorityMacs.set(ip, [...(this.votes.get(ip) ?? [])].sort(([, a], [, b]) => b - a)[0]?.[0])
    return this.majorityMacs.get(ip)
  }
}

/** A multihomed host is behind several VTEPs. */
const listVteps = ({ vtep }: Row) => (typeof vtep === 'string' ? vtep.split(' ') : [])
