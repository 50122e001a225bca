import { checkSpecs } from '../../../model/queries/check-specs.ts'
import type { Row, StoredRow } from '../../../tables/core/table.ts'
import { linkTable } from '../../../tables/link/link.ts'
import { lldpTable } from '../../../tables/link/lldp.ts'
import { compareEnds, ENDS, LINKS_COUNTED } from '../engine/link-pairs.ts'
import type { Evidence } from '../engine/snapshot.ts'
import { type Check, judgeRows } from '../engine/types.ts'

const mtuOf = (row: Row) => (typeof row.mtu === 'number' ? row.mtu : undefined)
/** The interface that one lies on; undefined: none that is known. */
const below = (evidence: Evidence, { hostname, row }: StoredRow) =>
  evidence.rowsWith(linkTable, hostname, 'interface', row.parent)[0]?.row

export const mtu: Check = {
  line: checkSpecs.mtu,
  reads: [lldpTable, linkTable],
  columns: ENDS,
  summary: LINKS_COUNTED,
  tests: [
    compareEnds({
      name: 'Link MTU',
      table: linkTable,
      differs(here, there) {
        const [ours, theirs] = [mtuOf(here), mtuOf(there)]
        if (ours === undefined || theirs === undefined || ours === theirs) return undefined
        return `MTU Mismatch (${ours}, ${theirs})`
      },
    }),
    {
      // A VLAN interface that is larger than what it lies on sends what that one drops.
      name: 'VLAN interface',
      needs: [linkTable],
      judge: (evidence) => (hostname) => {
        const rows = evidence.rows(linkTable, hostname) ?? []
        const vlans = rows.filter((stored) => stored.row.type === 'vlan' && below(evidence, stored))
        return judgeRows(vlans, (stored) => {
          const { row } = stored
          const [own, most] = [mtuOf(row) ?? 0, mtuOf(below(evidence, stored)!) ?? 0]
          const about = { interface: String(row.interface) }
          return own <= most
            ? undefined
            : { verdict: 'failed', about, reason: `MTU ${own} is above that of ${row.parent}, ${most}` }
        })
      },
    },
    {
      name: 'Bridge MTU',
      needs: [linkTable],
      judge: (evidence) => (hostname) => {
        const rows = evidence.rows(linkTable, hostname) ?? []
        const bridges = rows.filter(({ row }) => row.type === 'bridge')
        return judgeRows(bridges, ({ row }) => {
          const own = mtuOf(row) ?? 0
          const members = evidence.rowsWith(linkTable, hostname, 'master', row.interface)
          const smaller = members.find((other) => (mtuOf(other.row) ?? own) < own)?.row
          const about = { interface: String(row.interface) }
          return smaller
            ? {
                verdict: 'failed',
                about,
                reason: `MTU ${own} is above that of its member ${smaller.interface}, ${smaller.mtu}`,
              }
            : undefined
        })
      },
    },
  ],
}
