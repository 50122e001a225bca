import { checkSpecs } from '../../../model/queries/check-specs.ts'
import type { Row, Table } from '../../../tables/core/table.ts'
import { vxlanTable as table } from '../../../tables/l2/vxlan.ts'
import { addressTable } from '../../../tables/l3/address.ts'
import { linkTable } from '../../../tables/link/link.ts'
import { evpnTable } from '../../../tables/routing/evpn.ts'
import { parsePrefix, toNetworkAddress } from '../../../text/net/ip.ts'
import {
  aggregateRows,
  createIndexedRowTest,
  createRowTest,
  formatShortList,
  requireMajorityValue,
  toListItems,
} from '../engine/row-tests.ts'
import type { CheckSnapshot } from '../engine/snapshot.ts'
import type { CheckDefinition } from '../engine/types.ts'
import { areSubnetsDisjoint, listUntaggedSubnets } from '../engine/untagged-subnets.ts'

const toVni = ({ vni }: Row) => String(vni)
const toSubject = (row: Row) => ({ vni: toVni(row), vtepIp: String(row.vtepIp ?? '-') })
const vnisWith = (...extraTables: Table[]) => ({ table, toSubject, extraTables })

function findL3Vnis(snapshot: CheckSnapshot): ReadonlySet<string> {
  return new Set(snapshot.allRows(evpnTable).flatMap(({ row }) => (row.type === 'L3' ? toVni(row) : [])))
}

/** The VLAN of an L3 VNI is locally significant, and NVUE assigns it automatically. */
function requireSameVlan(snapshot: CheckSnapshot) {
  const l3Vnis = findL3Vnis(snapshot)
  const toL2Vni = (row: Row) => (l3Vnis.has(toVni(row)) ? undefined : toVni(row))
  return requireMajorityValue(snapshot.allRows(table), toL2Vni, 'vlan', 'VLAN')
}

/** BUM traffic reaches only the VTEPs in the replication list. An L3 VNI floods nothing and has no list. */
function requireFullReplication(snapshot: CheckSnapshot) {
  const l3Vnis = findL3Vnis(snapshot)
  // Count one VTEP per host, however many it reports.
  const vtepsByVni = aggregateRows(snapshot.allRows(table), toVni, (rows) => [
    ...new Map(rows.map(({ hostname, row }) => [hostname, row.vtepIp])).values(),
  ])
  return (row: Row) => {
    if (l3Vnis.has(toVni(row))) return undefined
    const list = toListItems(row.replicationList)
    const missing = new Set(vtepsByVni.get(toVni(row)))
    for (const covered of [null, row.vtepIp, ...list]) missing.delete(covered ?? null)
    // A multicast group reaches all VTEPs.
    if (missing.size === 0 || list.some((ip) => /^(22[4-9]|23\d)\.|^ff/.test(ip))) return undefined
    return `replication list is missing VTEP ${formatShortList([...missing].map(String))}`
  }
}

/**
 * With one bridge per VLAN, a VNI has no VLAN ID, so only the subnet reveals that it is in the wrong bridge.
 * Nodes that differ from the majority fail; in a tie, both sides do.
 */
function requireSameSubnet(snapshot: CheckSnapshot) {
  const listSubnets = (row: Row, hostname: string) => {
    const port = row.vlan === null ? snapshot.findLink(hostname, row.interface) : undefined
    return port ? listUntaggedSubnets(snapshot, hostname, port, 4) : []
  }
  const majority = aggregateRows(snapshot.allRows(table), toVni, (rows) => {
    const reported = rows
      .map(({ row, hostname }) => listSubnets(row, hostname))
      .filter(({ length }) => length > 0)
    const groups = Map.groupBy(reported, ([first = '']) => toNetworkAddress(parsePrefix(first)!))
    const largest = [...groups.values()].sort((a, b) => b.length - a.length).slice(0, 2)
    return largest.filter(({ length }) => length === largest[0]!.length).map(([first = []]) => first)
  })
  return (row: Row, hostname: string) => {
    const local = listSubnets(row, hostname)
    const remote = majority.get(toVni(row))?.find((subnets) => areSubnetsDisjoint(local, subnets))
    return remote && `bridge subnet ${formatShortList(local)} (other nodes: ${formatShortList(remote)})`
  }
}

export const vxlanCheck: CheckDefinition = {
  line: checkSpecs.vxlan,
  reads: [table, evpnTable, linkTable, addressTable],
  columns: { vni: 'VNI', vtepIp: 'VTEP IP' },
  summary: [
    ['Checked Nodes', 'checkedNodeCount', 'checkedNodes'],
    ['Failed Nodes', 'failedNodeCount', 'failedNodes'],
    ['Unknown Nodes', 'unknownNodeCount', 'unknownNodes'],
    ['Checked VNIs', 'checkedVniCount', 'checkedItems'],
    ['Failed VNIs', 'failedVniCount', 'failedItems'],
  ],
  tests: [
    createIndexedRowTest('VLAN Consistency', vnisWith(), requireSameVlan),
    createIndexedRowTest('BUM Replication', vnisWith(evpnTable), requireFullReplication),
    createIndexedRowTest('Network Consistency', vnisWith(linkTable, addressTable), requireSameSubnet),
    createRowTest('Interface State', vnisWith(linkTable), (row, snapshot, hostname) =>
      snapshot.findLink(hostname, row.interface)?.state === 'down' ? `${row.interface} is down` : undefined,
    ),
  ],
}
