import { checkSpecs } from '../../../model/queries/check-specs.ts'
import type { Row } from '../../../tables/core/table.ts'
import { linkTable } from '../../../tables/link/link.ts'
import { lldpTable } from '../../../tables/link/lldp.ts'
import {
  compareLinkEndField,
  createLinkPairTest,
  LINK_FAILURE_COLUMNS,
  LINK_SUMMARY_COUNTERS,
  toInterfaceSubject,
} from '../engine/link-pairs.ts'
import { createRowTest } from '../engine/row-tests.ts'
import type { CheckSnapshot } from '../engine/snapshot.ts'
import type { CheckDefinition } from '../engine/types.ts'

const getMtu = (row: Row) => (typeof row.mtu === 'number' ? row.mtu : undefined)
const isSubinterface = ({ type, parent }: Row, snapshot: CheckSnapshot, hostname: string) =>
  type === 'vlan' && snapshot.findLink(hostname, parent) !== undefined
const LINKS = { table: linkTable, toSubject: toInterfaceSubject }
const BRIDGES = { ...LINKS, where: ({ type }: Row) => type === 'bridge' }

export const mtuCheck: CheckDefinition = {
  line: checkSpecs.mtu,
  reads: [lldpTable, linkTable],
  columns: LINK_FAILURE_COLUMNS,
  appliesToEveryPort: true,
  summary: LINK_SUMMARY_COUNTERS,
  tests: [
    createLinkPairTest({
      name: 'Link MTU',
      table: linkTable,
      findMismatch: compareLinkEndField('mtu', 'MTU Mismatch', 'number'),
    }),
    // A VLAN interface with a larger MTU than its parent sends frames that the parent drops.
    createRowTest('VLAN interface', { ...LINKS, where: isSubinterface }, (row, snapshot, hostname) => {
      const [mtu, parentMtu] = [getMtu(row) ?? 0, getMtu(snapshot.findLink(hostname, row.parent)!) ?? 0]
      return mtu <= parentMtu ? undefined : `MTU ${mtu} exceeds that of parent ${row.parent} (${parentMtu})`
    }),
    createRowTest('Bridge MTU', BRIDGES, (row, snapshot, host) => {
      const mtu = getMtu(row) ?? 0
      const members = snapshot.findRows(linkTable, host, 'master', row.interface)
      const smaller = members.find((member) => (getMtu(member.row) ?? mtu) < mtu)?.row
      return smaller && `MTU ${mtu} exceeds that of member ${smaller.interface} (${smaller.mtu})`
    }),
  ],
}
