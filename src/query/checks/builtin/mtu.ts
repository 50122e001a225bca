import { checkSpecs } from '../../../model/queries/check-specs.ts'
import type { Row, StoredRow } from '../../../tables/core/table.ts'
import { linkTable } from '../../../tables/link/link.ts'
import { lldpTable } from '../../../tables/link/lldp.ts'
import { createLinkTest, LINK_COLUMNS, LINK_SUMMARY_FIELDS } from '../engine/link-pairs.ts'
import type { CheckSnapshot } from '../engine/snapshot.ts'
import { type CheckDefinition, evaluateRows } from '../engine/types.ts'

const getMtu = (row: Row) => (typeof row.mtu === 'number' ? row.mtu : undefined)
const findParent = (snapshot: CheckSnapshot, { hostname, row }: StoredRow) =>
  snapshot.findRows(linkTable, hostname, 'interface', row.parent)[0]?.row

export const mtuCheck: CheckDefinition = {
  line: checkSpecs.mtu,
  reads: [lldpTable, linkTable],
  columns: LINK_COLUMNS,
  summary: LINK_SUMMARY_FIELDS,
  tests: [
    createLinkTest({
      name: 'Link MTU',
      table: linkTable,
      findMismatch(localRow, remoteRow) {
        const [local, remote] = [getMtu(localRow), getMtu(remoteRow)]
        if (local === undefined || remote === undefined || local === remote) return undefined
        return `MTU Mismatch (${local}, ${remote})`
      },
    }),
    {
      // A VLAN interface with a larger MTU than its parent sends frames that the parent drops.
      name: 'VLAN interface',
      needs: [linkTable],
      createEvaluator: (snapshot) => (hostname) => {
        const rows = snapshot.rows(linkTable, hostname) ?? []
        const vlans = rows.filter((stored) => stored.row.type === 'vlan' && findParent(snapshot, stored))
        return evaluateRows(vlans, (stored) => {
          const { row } = stored
          const [linkMtu, parentMtu] = [getMtu(row) ?? 0, getMtu(findParent(snapshot, stored)!) ?? 0]
          const about = { interface: String(row.interface) }
          return linkMtu <= parentMtu
            ? undefined
            : {
                verdict: 'failed',
                about,
                reason: `MTU ${linkMtu} exceeds that of parent ${row.parent} (${parentMtu})`,
              }
        })
      },
    },
    {
      name: 'Bridge MTU',
      needs: [linkTable],
      createEvaluator: (snapshot) => (hostname) => {
        const rows = snapshot.rows(linkTable, hostname) ?? []
        const bridges = rows.filter(({ row }) => row.type === 'bridge')
        return evaluateRows(bridges, ({ row }) => {
          const linkMtu = getMtu(row) ?? 0
          const members = snapshot.findRows(linkTable, hostname, 'master', row.interface)
          const smaller = members.find((member) => (getMtu(member.row) ?? linkMtu) < linkMtu)?.row
          const about = { interface: String(row.interface) }
          return smaller
            ? {
                verdict: 'failed',
                about,
                reason: `MTU ${linkMtu} exceeds that of member ${smaller.interface} (${smaller.mtu})`,
              }
            : undefined
        })
      },
    },
  ],
}
