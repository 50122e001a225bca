import { formatShortList } from '../base/text/format/short-list.ts'
import { parsePrefix, toNetworkAddress } from '../base/text/net/ip.ts'
import type { NetworkState } from '../network/state/network-state.ts'
import { checkSpecs } from '../protocol/query/check-specs.ts'
import type { Row, Table } from '../tables/core/table.ts'
import { vxlanTable as table } from '../tables/l2/vxlan.ts'
import { addressTable } from '../tables/l3/address.ts'
import { forwardingTable } from '../tables/l3/forwarding.ts'
import { linkTable } from '../tables/link/link.ts'
import { bgpDetailsTable, bgpTable } from '../tables/routing/bgp.ts'
import { evpnTable } from '../tables/routing/evpn.ts'
import {
  aggregateRows,
  createIndexedRowTest,
  createRowTest,
  requireMajorityValue,
} from './engine/row-tests.ts'
import type { CheckDefinition } from './engine/types.ts'
import { compareSubnets, listUntaggedSubnets } from './engine/untagged-subnets.ts'
import { requireFullReplication } from './vxlan-replication.ts'

export const VXLAN_STATE_TEST = 'Interface State'

const toVni = ({ vni }: Row) => String(vni)
const toSubject = (row: Row) => ({ vni: toVni(row), vtepIp: String(row.vtepIp ?? '-') })
const vnisWith = (...extraTables: Table[]) => ({ table, toSubject, extraTables })

function findL3Vnis(snapshot: NetworkState): ReadonlySet<string> {
  return new Set(snapshot.allRows(evpnTable).flatMap(({ row }) => (row.type === 'L3' ? toVni(row) : [])))
}

/** The VLAN of an L3 VNI is locally significant, and NVUE assigns it automatically. */
function requireSameVlan(snapshot: NetworkState) {
  const l3Vnis = findL3Vnis(snapshot)
  const toL2Vni = (row: Row) => (l3Vnis.has(toVni(row)) ? undefined : toVni(row))
  return requireMajorityValue(snapshot.allRows(table), toL2Vni, 'vlan', 'VLAN')
}

const IANA_UDP_PORT = 4789

/** A VTEP sends to the port that it listens on. The minority fails; in a tie, the standard port wins. */
function requireSameUdpPort(snapshot: NetworkState) {
  const findPort = (row: Row, hostname: string) =>
    snapshot.findRows(forwardingTable, hostname, 'interface', row.interface)[0]?.row.udpPort ?? null
  // Unrelated overlays, such as flannel's and an EVPN fabric, may use the same VNI.
  const toOverlay = (row: Row) => `${row.protocol} ${row.vni}`
  const majority = aggregateRows(snapshot.allRows(table), toOverlay, (rows) => {
    const ports = rows.map(({ row, hostname }) => findPort(row, hostname)).filter((port) => port !== null)
    const votes = [...Map.groupBy(ports, (port) => port)].map(([port, { length }]) => ({
      port,
      weight: length + (port === IANA_UDP_PORT ? 0.5 : 0),
    }))
    return votes.sort((a, b) => b.weight - a.weight)[0]?.port
  })
  return (row: Row, hostname: string) => {
    const actual = findPort(row, hostname)
    const expected = majority.get(toOverlay(row))
    return actual === null || actual === expected
      ? undefined
      : `UDP port ${actual} (other nodes: ${expected})`
  }
}

/**
 * With one bridge per VLAN, a VNI has no VLAN ID, so only the subnet reveals that it is in the wrong bridge.
 * Nodes that differ from the majority fail; in a tie, both sides do.
 */
function requireSameSubnet(snapshot: NetworkState) {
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
    const remote = majority.get(toVni(row))?.find((subnets) => compareSubnets(local, subnets) === 'disjoint')
    return remote && `bridge subnet ${formatShortList(local)} (other nodes: ${formatShortList(remote)})`
  }
}

export const vxlanCheck: CheckDefinition = {
  line: checkSpecs.vxlan,
  reads: [table, evpnTable, linkTable, addressTable, bgpTable, bgpDetailsTable],
  inventory: { table, toSubject, noun: 'VNI', toKey: toVni },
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
    createIndexedRowTest(
      'BUM Replication',
      { ...vnisWith(evpnTable), fields: ['replicationList'] },
      (snapshot) => requireFullReplication(snapshot, findL3Vnis(snapshot)),
    ),
    createIndexedRowTest('Network Consistency', vnisWith(linkTable, addressTable), requireSameSubnet),
    createRowTest(VXLAN_STATE_TEST, vnisWith(linkTable), (row, snapshot, hostname) =>
      snapshot.findLink(hostname, row.interface)?.state === 'down' ? `${row.interface} is down` : undefined,
    ),
    createIndexedRowTest('UDP Port', vnisWith(forwardingTable), requireSameUdpPort),
  ],
}
