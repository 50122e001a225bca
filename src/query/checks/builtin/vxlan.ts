import { checkSpecs } from '../../../model/queries/check-specs.ts'
import type { Row, StoredRow } from '../../../tables/core/table.ts'
import { vxlanTable as table } from '../../../tables/l2/vxlan.ts'
import { addressTable } from '../../../tables/l3/address.ts'
import { linkTable } from '../../../tables/link/link.ts'
import { evpnTable } from '../../../tables/routing/evpn.ts'
import { parsePrefix, toNetworkAddress } from '../../../text/net/ip.ts'
import { createConsistencyTest, formatShortList } from '../engine/consistency.ts'
import type { CheckSnapshot } from '../engine/snapshot.ts'
import { areSubnetsDisjoint, listUntaggedSubnets } from '../engine/subnets.ts'
import { type CheckDefinition, type CheckTest, evaluateRows } from '../engine/types.ts'

function groupByVni(snapshot: CheckSnapshot): ReadonlyMap<string, readonly StoredRow[]> {
  const rows = snapshot.hostnames.flatMap((hostname) => snapshot.rows(table, hostname) ?? [])
  return Map.groupBy(rows, ({ row }) => String(row.vni))
}

const getReplicationList = (row: Row) =>
  Array.isArray(row.replicationList) ? row.replicationList.map(String) : []
const toSubject = (row: Row) => ({ vni: String(row.vni), vtepIp: String(row.vtepIp ?? '-') })

/**
 * With one bridge per VLAN, a VNI has no VLAN ID, so only the subnet reveals that it is in the wrong bridge.
 * Nodes that differ from the majority fail; in a tie, both sides do.
 */
const subnetConsistencyTest: CheckTest = {
  name: 'Network Consistency',
  needs: [table, linkTable, addressTable],
  createEvaluator(snapshot) {
    const listBridgeSubnets = ({ hostname, row }: StoredRow) => {
      const [port] =
        row.vlan === null ? snapshot.findRows(linkTable, hostname, 'interface', row.interface) : []
      return port ? listUntaggedSubnets(snapshot, hostname, port.row, 4) : []
    }
    const findMajority = (rows: readonly StoredRow[]) => {
      const reported = rows.map(listBridgeSubnets).filter((subnets) => subnets.length > 0)
      const groups = Map.groupBy(reported, ([first = '']) => toNetworkAddress(parsePrefix(first)!))
      const largest = [...groups.values()].sort((a, b) => b.length - a.length).slice(0, 2)
      return largest.filter(({ length }) => length === largest[0]!.length).map(([first = []]) => first)
    }
    const majority = new Map([...groupByVni(snapshot)].map(([vni, rows]) => [vni, findMajority(rows)]))
    return (hostname) =>
      evaluateRows(snapshot.rows(table, hostname) ?? [], (stored) => {
        const local = listBridgeSubnets(stored)
        const remote = majority
          .get(String(stored.row.vni))
          ?.find((candidate) => areSubnetsDisjoint(local, candidate))
        if (!remote) return undefined
        const reason = `bridge subnet ${formatShortList(local)} (other nodes: ${formatShortList(remote)})`
        return { verdict: 'failed', about: toSubject(stored.row), reason }
      })
  },
}

function findL3Vnis(snapshot: CheckSnapshot): ReadonlySet<string> {
  const rows = snapshot.hostnames.flatMap((hostname) => snapshot.rows(evpnTable, hostname) ?? [])
  return new Set(rows.flatMap(({ row }) => (row.type === 'L3' ? [String(row.vni)] : [])))
}

/** The VLAN of an L3 VNI is locally significant, and NVUE assigns it automatically. */
const vlanConsistencyTest: CheckTest = {
  name: 'VLAN Consistency',
  needs: [table],
  createEvaluator(snapshot) {
    const l3Vnis = findL3Vnis(snapshot)
    const toL2Vni = ({ vni }: Row) => (l3Vnis.has(String(vni)) ? undefined : String(vni))
    return createConsistencyTest({
      name: vlanConsistencyTest.name,
      table,
      toKey: toL2Vni,
      field: 'vlan',
      label: 'VLAN',
      toSubject,
    }).createEvaluator(snapshot)
  },
}

export const vxlanCheck: CheckDefinition = {
  line: checkSpecs.vxlan,
  reads: [table, evpnTable, linkTable, addressTable],
  columns: [
    ['VNI', 'vni'],
    ['VTEP IP', 'vtepIp'],
  ],
  summary: [
    ['Checked Nodes', 'checkedNodeCount', 'judgedNodes'],
    ['Failed Nodes', 'failedNodeCount', 'failedNodes'],
    ['Unknown Nodes', 'unknownNodeCount', 'unknownNodes'],
    ['Checked VNIs', 'checkedVniCount', 'things'],
    ['Failed VNIs', 'failedVniCount', 'failedThings'],
  ],
  tests: [
    vlanConsistencyTest,
    {
      // BUM traffic reaches only the VTEPs in the replication list. An L3 VNI carries only routed traffic and
      // has no list.
      name: 'BUM Replication',
      needs: [table, evpnTable],
      createEvaluator(snapshot) {
        const l3Vnis = findL3Vnis(snapshot)
        // Count one VTEP per host, however many it reports.
        const listVteps = (rows: readonly StoredRow[]) =>
          new Map(rows.map(({ hostname, row }) => [hostname, row.vtepIp])).values()
        const vtepsByVni = new Map(
          [...groupByVni(snapshot)].map(([vni, rows]) => [vni, [...listVteps(rows)]]),
        )
        return (hostname) =>
          evaluateRows(snapshot.rows(table, hostname) ?? [], ({ row }) => {
            if (l3Vnis.has(String(row.vni))) return undefined
            const list = getReplicationList(row)
            const missing = new Set(vtepsByVni.get(String(row.vni)))
            for (const covered of [null, row.vtepIp, ...list]) missing.delete(covered ?? null)
            // A multicast group reaches all VTEPs.
            if (missing.size === 0 || list.some((ip) => /^(22[4-9]|23\d)\.|^ff/.test(ip))) return undefined
            const reason = `replication list is missing VTEP ${formatShortList([...missing].map(String))}`
            return { verdict: 'failed', about: toSubject(row), reason }
          })
      },
    },
    subnetConsistencyTest,
    {
      name: 'Interface State',
      needs: [table, linkTable],
      createEvaluator: (snapshot) => (hostname) =>
        evaluateRows(snapshot.rows(table, hostname) ?? [], ({ row }) => {
          const [device] = snapshot.findRows(linkTable, hostname, 'interface', row.interface)
          if (device?.row.state !== 'down') return undefined
          return { verdict: 'failed', about: toSubject(row), reason: `${row.interface} is down` }
        }),
    },
  ],
}
