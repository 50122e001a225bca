import { formatShortList } from '../base/text/format/short-list.ts'
import { mayDifferByHeaders } from '../network/state/frame-mtu.ts'
import type { NetworkState } from '../network/state/network-state.ts'
import { checkSpecs } from '../protocol/query/check-specs.ts'
import type { Row } from '../tables/core/table.ts'
import { addressTable } from '../tables/l3/address.ts'
import { linkTable } from '../tables/link/link.ts'
import { lldpTable } from '../tables/link/lldp.ts'
import {
  compareLinkEndField,
  createLinkPairTest,
  LINK_FAILURE_COLUMNS,
  LINK_SUMMARY_COUNTERS,
  pairSubinterfaces,
  toInterfaceSubject,
} from './engine/link-pairs.ts'
import { createRowTest, lacksFields, NOT_PROVIDED } from './engine/row-tests.ts'
import type { CheckDefinition } from './engine/types.ts'
import { compareSubnets, listUntaggedSubnets } from './engine/untagged-subnets.ts'
import { unidentifiedLinkTest } from './lldp-gaps.ts'
import { learnedHostMtuTest } from './mtu-learned-host.ts'
import { SUBNET_TABLES, subnetMtuTest } from './mtu-subnet.ts'
import { UNDERLAY_TABLES, underlayMtuTest } from './mtu-underlay.ts'

const getMtu = (row: Row) => (typeof row.mtu === 'number' ? row.mtu : undefined)
const isSubinterface = ({ type, parent }: Row, snapshot: NetworkState, hostname: string) =>
  type === 'vlan' && snapshot.findLink(hostname, parent) !== undefined
const LINKS = { table: linkTable, toSubject: toInterfaceSubject, fields: ['mtu'] }
const BRIDGES = { ...LINKS, where: ({ type }: Row) => type === 'bridge' }
const compareMtus = compareLinkEndField('mtu', 'MTU Mismatch', 'number')

/** Ports on a shared segment exchange packets only within a subnet. */
function shareSubnet(
  localRow: Row,
  remoteRow: Row,
  snapshot: NetworkState,
  hosts: [string, string],
): boolean {
  return ([4, 6] as const).some((version) => {
    const local = listUntaggedSubnets(snapshot, hosts[0], localRow, version)
    const remote = listUntaggedSubnets(snapshot, hosts[1], remoteRow, version)
    return (compareSubnets(local, remote) ?? 'disjoint') !== 'disjoint'
  })
}

/** A bridge's own MTU applies only to the packets that it sends or routes, which takes an address. */
const hasAddress = (snapshot: NetworkState, hostname: string, { interface: name }: Row) =>
  snapshot
    .findRows(addressTable, hostname, 'interface', name)
    .some(({ row }) => !String(row.address).startsWith('fe80:'))

export const mtuCheck: CheckDefinition = {
  line: checkSpecs.mtu,
  reads: [...new Set([lldpTable, linkTable, addressTable, ...UNDERLAY_TABLES, ...SUBNET_TABLES])],
  columns: LINK_FAILURE_COLUMNS,
  appliesToEveryPort: true,
  summary: LINK_SUMMARY_COUNTERS,
  tests: [
    createLinkPairTest({
      name: 'Link MTU',
      table: linkTable,
      fields: ['mtu'],
      comparesMtu: true,
      spansSegment: shareSubnet,
      findMismatch: compareMtus,
    }),
    // A VLAN interface with a larger MTU than its parent sends frames that the parent drops.
    createRowTest('VLAN interface', { ...LINKS, where: isSubinterface }, (row, snapshot, hostname) => {
      const parent = snapshot.findLink(hostname, row.parent)!
      if (lacksFields(snapshot, hostname, parent, ['mtu'])) return NOT_PROVIDED
      const mtu = getMtu(row) ?? 0
      const parentMtu = getMtu(parent) ?? 0
      return mtu <= parentMtu ? undefined : `MTU ${mtu} exceeds that of parent ${row.parent} (${parentMtu})`
    }),
    createRowTest('Bridge MTU', { ...BRIDGES, extraTables: [addressTable] }, (row, snapshot, host) => {
      if (!hasAddress(snapshot, host, row)) return undefined
      const mtu = getMtu(row) ?? 0
      const members = snapshot.findRows(linkTable, host, 'master', row.interface)
      const smaller = members.find((member) => (getMtu(member.row) ?? mtu) < mtu)?.row
      return smaller && `MTU ${mtu} exceeds that of member ${smaller.interface} (${smaller.mtu})`
    }),
    createLinkPairTest({
      name: 'Subinterface MTU',
      table: linkTable,
      useBond: true,
      fields: ['mtu'],
      spansSegment: () => true,
      findMismatch(localPort, remotePort, snapshot, hosts) {
        const mismatches = pairSubinterfaces(localPort, remotePort, snapshot, hosts).flatMap(
          ([local, remote]) => {
            // `Link MTU` reports a mismatch that the subinterfaces only inherit.
            const isInherited = local.mtu === localPort.mtu && remote.mtu === remotePort.mtu
            const isUndecided = mayDifferByHeaders(snapshot, hosts, [local.mtu, remote.mtu])
            const mismatch = isInherited || isUndecided ? undefined : compareMtus(local, remote)
            return mismatch ? `${local.interface}: ${mismatch}` : []
          },
        )
        return mismatches.length === 0 ? undefined : formatShortList(mismatches)
      },
    }),
    underlayMtuTest,
    unidentifiedLinkTest,
    subnetMtuTest,
    learnedHostMtuTest,
  ],
}
