import { checkSpecs } from '../../../model/queries/check-specs.ts'
import { formatRowKey, type Row } from '../../../tables/core/table.ts'
import { linkTable } from '../../../tables/link/link.ts'
import { bgpDetailsTable, bgpTable } from '../../../tables/routing/bgp.ts'
import { evpnTable as table } from '../../../tables/routing/evpn.ts'
import {
  createIndexedRowTest,
  createRowTest,
  evaluateRows,
  requireMajorityValue,
  toListItems,
} from '../engine/row-tests.ts'
import type { CheckSnapshot } from '../engine/snapshot.ts'
import { type CheckDefinition, NODE_SUMMARY_COUNTERS } from '../engine/types.ts'
import { macConsistencyTest } from './evpn-mac-consistency.ts'

const toSubject = ({ vni }: Row) => ({ vni: String(vni) })
const VNIS = { table, toSubject }
const VNIS_WITH_LINKS = { ...VNIS, extraTables: [linkTable] }
const toVni = ({ vni }: Row) => String(vni)
const toL3Vni = (row: Row) => (row.type === 'L3' ? toVni(row) : undefined)

/** True if the host has an established session on which neither end is known to omit the EVPN family. */
function hasEvpnSession(snapshot: CheckSnapshot, hostname: string): boolean {
  const lacksEvpn = (families: unknown) => Array.isArray(families) && !families.includes('l2VpnEvpn')
  const details = snapshot.rows(bgpDetailsTable, hostname) ?? []
  const nonEvpn = details.filter(({ row }) => lacksEvpn(row.sentFamilies) || lacksEvpn(row.receivedFamilies))
  const nonEvpnKeys = new Set(nonEvpn.map(({ row }) => formatRowKey(bgpTable, row)))
  const established = snapshot.findRows(bgpTable, hostname, 'state', 'established')
  return established.some(({ row }) => !nonEvpnKeys.has(formatRowKey(bgpTable, row)))
}

export const evpnCheck: CheckDefinition = {
  line: checkSpecs.evpn,
  reads: [table, linkTable, bgpTable, bgpDetailsTable],
  columns: { vni: 'VNI' },
  summary: [
    ...NODE_SUMMARY_COUNTERS,
    ['Total VNIs', 'checkedVnisCount', 'checkedItems'],
    ['Failed VNIs', 'failedVnisCount', 'failedItems'],
  ],
  tests: [
    createRowTest('Kernel and Duplicates', VNIS, (row) => {
      if (row.inKernel === false) return 'VNI has no kernel interface'
      const duplicates = toListItems(row.duplicates)
      return duplicates.length === 0 ? undefined : `duplicate address detected: ${duplicates.join(', ')}`
    }),
    // Hosts become intermittently unreachable if a VNI is not advertised, or the kernel also learns MACs.
    createRowTest('Announcement and Learning', VNIS_WITH_LINKS, (row, snapshot, host) => {
      if (row.advertiseAll === false) return 'not advertised: advertise-all-vni is off'
      if (snapshot.findLink(host, row.interface)?.learning !== true) return undefined
      return `${row.interface} has MAC learning enabled alongside EVPN`
    }),
    createIndexedRowTest('VNI Type Consistency', VNIS, (snapshot) =>
      requireMajorityValue(snapshot.allRows(table), toVni, 'type', 'type'),
    ),
    // Only an L3 VNI must map to the same VRF on every node.
    createIndexedRowTest('VRF Consistency', VNIS, (snapshot) =>
      requireMajorityValue(snapshot.allRows(table), toL3Vni, 'vrf', 'VRF'),
    ),
    macConsistencyTest,
    {
      // One session is enough here; `check bgp` checks each one.
      name: 'EVPN BGP Session',
      needs: [table, bgpTable, bgpDetailsTable],
      createEvaluator: (snapshot) => (host) => {
        const problem = hasEvpnSession(snapshot, host) ? undefined : 'no BGP session with EVPN is established'
        return evaluateRows(snapshot.rows(table, host) ?? [], toSubject, () => problem)
      },
    },
  ],
}
