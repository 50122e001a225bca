import { checkSpecs } from '../../../model/queries/check-specs.ts'
import { formatRowKey, type Row } from '../../../tables/core/table.ts'
import { linkTable } from '../../../tables/link/link.ts'
import { bgpTable } from '../../../tables/routing/bgp.ts'
import { bgpDetailsTable } from '../../../tables/routing/bgp-details.ts'
import { evpnTable as table } from '../../../tables/routing/evpn.ts'
import { sameOnAll } from '../engine/consistency.ts'
import type { Evidence } from '../engine/snapshot.ts'
import { type Check, judgeRows } from '../engine/types.ts'
import { places } from './evpn-mac-consistency.ts'

const about = ({ vni }: Row) => ({ vni: String(vni) })
const of = ({ vni }: Row) => String(vni)

/** Whether a session is established of which no end is known to leave EVPN out. */
function hasSession(evidence: Evidence, hostname: string): boolean {
  const lacks = (families: unknown) => Array.isArray(families) && !families.includes('l2VpnEvpn')
  const details = evidence.rows(bgpDetailsTable, hostname) ?? []
  const others = details.filter(({ row }) => lacks(row.sentFamilies) || lacks(row.receivedFamilies))
  const without = new Set(others.map(({ row }) => formatRowKey(bgpTable, row)))
  const sessions = evidence.rows(bgpTable, hostname) ?? []
  return sessions.some(({ row }) => row.state === 'established' && !without.has(formatRowKey(bgpTable, row)))
}

export const evpn: Check = {
  line: checkSpecs.evpn,
  reads: [table, linkTable, bgpTable, bgpDetailsTable],
  columns: [['VNI', 'vni']],
  summary: [
    ['Total Nodes', 'checkedNodeCount', 'nodes'],
    ['Failed Nodes', 'failedNodeCount', 'failedNodes'],
    ['Unknown Nodes', 'unknownNodeCount', 'unknownNodes'],
    ['Total VNIs', 'checkedVnisCount', 'things'],
    ['Failed VNIs', 'failedVnisCount', 'failedThings'],
  ],
  tests: [
    {
      name: 'Kernel and Duplicates',
      needs: [table],
      judge: (evidence) => (hostname) =>
        judgeRows(evidence.rows(table, hostname) ?? [], ({ row }) => {
          const duplicates = Array.isArray(row.duplicates) ? row.duplicates : []
          if (row.inKernel === false)
            return { verdict: 'failed', about: about(row), reason: 'the kernel has no interface for it' }
          if (duplicates.length === 0) return undefined
          return { verdict: 'failed', about: about(row), reason: `on two VTEPs: ${duplicates.join(', ')}` }
        }),
    },
    {
      // Where EVPN does not announce what is there, or the kernel learns besides it, hosts come and go.
      name: 'Announcement and Learning',
      needs: [table, linkTable],
      judge: (evidence) => (hostname) =>
        judgeRows(evidence.rows(table, hostname) ?? [], ({ row }) => {
          const failed = (reason: string) => ({ verdict: 'failed', about: about(row), reason }) as const
          if (row.advertiseAll === false) return failed('not announced: advertise-all-vni is off')
          const [port] = evidence.rowsWith(linkTable, hostname, 'interface', row.interface)
          return port?.row.learning === true
            ? failed(`${row.interface} learns addresses by itself, besides EVPN`)
            : undefined
        }),
    },
    sameOnAll({ name: 'VNI Type Consistency', table, of, field: 'type', word: 'type', about }),
    // Only an L3 VNI stands for one VRF everywhere.
    sameOnAll({
      name: 'VRF Consistency',
      table,
      of: (row) => (row.type === 'L3' ? of(row) : undefined),
      field: 'vrf',
      word: 'VRF',
      about,
    }),
    places,
    {
      // One is enough here: `check bgp` judges each.
      name: 'EVPN BGP Session',
      needs: [table, bgpTable, bgpDetailsTable],
      judge: (evidence) => (hostname) => {
        const isTold = hasSession(evidence, hostname)
        return judgeRows(evidence.rows(table, hostname) ?? [], ({ row }) =>
          isTold
            ? undefined
            : { verdict: 'failed', about: about(row), reason: 'no BGP session with EVPN is established' },
        )
      },
    },
  ],
}
