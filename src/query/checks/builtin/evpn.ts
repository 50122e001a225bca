import { checkSpecs } from '../../../model/queries/check-specs.ts'
import { formatRowKey, type Row } from '../../../tables/core/table.ts'
import { linkTable } from '../../../tables/link/link.ts'
import { bgpDetailsTable, bgpTable } from '../../../tables/routing/bgp.ts'
import { evpnTable as table } from '../../../tables/routing/evpn.ts'
import { createConsistencyTest } from '../engine/consistency.ts'
import type { CheckSnapshot } from '../engine/snapshot.ts'
import { type CheckDefinition, evaluateRows } from '../engine/types.ts'
import { macConsistencyTest } from './evpn-mac-consistency.ts'

const toSubject = ({ vni }: Row) => ({ vni: String(vni) })
const toVni = ({ vni }: Row) => String(vni)

/** True if the host has an established session on which neither end is known to omit the EVPN family. */
function hasEvpnSession(snapshot: CheckSnapshot, hostname: string): boolean {
  const lacksEvpn = (families: unknown) => Array.isArray(families) && !families.includes('l2VpnEvpn')
  const details = snapshot.rows(bgpDetailsTable, hostname) ?? []
  const nonEvpn = details.filter(({ row }) => lacksEvpn(row.sentFamilies) || lacksEvpn(row.receivedFamilies))
  const nonEvpnKeys = new Set(nonEvpn.map(({ row }) => formatRowKey(bgpTable, row)))
  const sessions = snapshot.rows(bgpTable, hostname) ?? []
  return sessions.some(
    ({ row }) => row.state === 'established' && !nonEvpnKeys.has(formatRowKey(bgpTable, row)),
  )
}

export const evpnCheck: CheckDefinition = {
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
      createEvaluator: (snapshot) => (hostname) =>
        evaluateRows(snapshot.rows(table, hostname) ?? [], ({ row }) => {
          const duplicates = Array.isArray(row.duplicates) ? row.duplicates : []
          if (row.inKernel === false)
            return { verdict: 'failed', about: toSubject(row), reason: 'VNI has no kernel interface' }
          if (duplicates.length === 0) return undefined
          return {
            verdict: 'failed',
            about: toSubject(row),
            reason: `duplicate address detected: ${duplicates.join(', ')}`,
          }
        }),
    },
    {
      // Hosts become intermittently unreachable if a VNI is not advertised, or the kernel also learns MACs.
      name: 'Announcement and Learning',
      needs: [table, linkTable],
      createEvaluator: (snapshot) => (hostname) =>
        evaluateRows(snapshot.rows(table, hostname) ?? [], ({ row }) => {
          const failed = (reason: string) => ({ verdict: 'failed', about: toSubject(row), reason }) as const
          if (row.advertiseAll === false) return failed('not advertised: advertise-all-vni is off')
          const [port] = snapshot.findRows(linkTable, hostname, 'interface', row.interface)
          return port?.row.learning === true
            ? failed(`${row.interface} has MAC learning enabled alongside EVPN`)
            : undefined
        }),
    },
    createConsistencyTest({
      name: 'VNI Type Consistency',
      table,
      toKey: toVni,
      field: 'type',
      label: 'type',
      toSubject,
    }),
    // Only an L3 VNI must map to the same VRF on every node.
    createConsistencyTest({
      name: 'VRF Consistency',
      table,
      toKey: (row) => (row.type === 'L3' ? toVni(row) : undefined),
      field: 'vrf',
      label: 'VRF',
      toSubject,
    }),
    macConsistencyTest,
    {
      // One session is enough here; `check bgp` checks each one.
      name: 'EVPN BGP Session',
      needs: [table, bgpTable, bgpDetailsTable],
      createEvaluator: (snapshot) => (hostname) => {
        const hasSession = hasEvpnSession(snapshot, hostname)
        return evaluateRows(snapshot.rows(table, hostname) ?? [], ({ row }) =>
          hasSession
            ? undefined
            : { verdict: 'failed', about: toSubject(row), reason: 'no BGP session with EVPN is established' },
        )
      },
    },
  ],
}
