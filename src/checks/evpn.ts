import { formatShortList } from '../base/text/format/short-list.ts'
import { checkSpecs } from '../protocol/query/check-specs.ts'
import type { Row } from '../tables/core/table.ts'
import { toListItems } from '../tables/core/table.ts'
import { vxlanTable } from '../tables/l2/vxlan.ts'
import { addressTable } from '../tables/l3/address.ts'
import { linkTable } from '../tables/link/link.ts'
import { bgpDetailsTable, bgpTable } from '../tables/routing/bgp.ts'
import { evpnTable as table } from '../tables/routing/evpn.ts'
import {
  createIndexedRowTest,
  createRowTest,
  evaluateRows,
  lacksFields,
  NOT_PROVIDED,
  requireMajorityValue,
} from './engine/row-tests.ts'
import { type CheckDefinition, NODE_SUMMARY_COUNTERS } from './engine/types.ts'
import { macConsistencyTest } from './evpn-mac-consistency.ts'
import { findRouteTargetFaults } from './evpn-route-targets.ts'
import {
  findMissingVtepAddress,
  hasEvpnSession,
  NO_EVPN_SESSION,
  NOT_ADVERTISED,
  requireKnownToFrr,
  VTEP_ADDRESS_TEST,
} from './evpn-vtep-faults.ts'

const toSubject = ({ vni }: Row) => ({ vni: String(vni) })
const VNIS = { table, toSubject }
const VNIS_WITH_LINKS = { ...VNIS, extraTables: [linkTable], fields: ['advertiseAll'] }
const L3_VNIS = { ...VNIS, where: ({ type }: Row) => type === 'L3' }
const toVni = ({ vni }: Row) => String(vni)
const toL3Vni = (row: Row) => (row.type === 'L3' ? toVni(row) : undefined)

export const evpnCheck: CheckDefinition = {
  line: checkSpecs.evpn,
  reads: [table, linkTable, bgpTable, bgpDetailsTable],
  columns: { vni: 'VNI' },
  inventory: { table, toSubject, noun: 'VNI' },
  summary: [
    ...NODE_SUMMARY_COUNTERS,
    ['Total VNIs', 'checkedVnisCount', 'checkedItems'],
    ['Failed VNIs', 'failedVnisCount', 'failedItems'],
  ],
  tests: [
    createRowTest('Kernel and Duplicates', VNIS, (row, snapshot, host) => {
      // Without `advertise-all-vni`, FRR ignores the kernel's interfaces. The next test reports that.
      if (row.inKernel === false && row.advertiseAll !== false)
        return snapshot.isPolled(host) ? 'VNI is down' : 'VNI has no kernel interface'
      if (lacksFields(snapshot, host, row, ['duplicates'])) return NOT_PROVIDED
      const duplicates = toListItems(row.duplicates)
      return duplicates.length === 0 ? undefined : `duplicate address detected: ${duplicates.join(', ')}`
    }),
    // Hosts become intermittently unreachable if a VNI is not advertised, or the kernel also learns MACs.
    createRowTest('Announcement and Learning', VNIS_WITH_LINKS, (row, snapshot, host) => {
      if (row.advertiseAll === false) return NOT_ADVERTISED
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
        const problem = hasEvpnSession(snapshot, host) ? undefined : NO_EVPN_SESSION
        return evaluateRows(snapshot.rows(table, host) ?? [], toSubject, () => problem)
      },
    },
    {
      name: 'Kernel VNIs',
      needs: [table, vxlanTable],
      createEvaluator(snapshot) {
        const findProblem = requireKnownToFrr(snapshot)
        return (host) => {
          // A VXLAN device counts only if it is part of EVPN, or should be.
          const rows = snapshot
            .rows(vxlanTable, host)!
            .filter(
              ({ row }) =>
                snapshot.findRows(table, host, 'vni', row.vni).length > 0 || findProblem(row, host),
            )
          return evaluateRows(rows, toSubject, ({ row }) => findProblem(row, host))
        }
      },
    },
    createIndexedRowTest('Route Targets', { ...VNIS, fields: ['importRt', 'exportRt'] }, (snapshot) => {
      const faults = findRouteTargetFaults(snapshot)
      return (row) => faults.get(row)
    }),
    createRowTest(
      VTEP_ADDRESS_TEST,
      { ...VNIS, extraTables: [addressTable], fields: ['vtepIp'] },
      findMissingVtepAddress,
    ),
    createRowTest('L3 VNI State', { ...L3_VNIS, fields: ['state'] }, ({ state, inKernel, svi }) => {
      if (state !== 'down' || inKernel === false) return undefined
      return svi === null ? 'L3 VNI is down: it has no SVI' : 'L3 VNI is down'
    }),
    // The routes stay installed, but the kernel cannot address the inner frame.
    createRowTest('Router MACs', { ...L3_VNIS, fields: ['missingRouterMacs'] }, ({ missingRouterMacs }) => {
      const vteps = toListItems(missingRouterMacs)
      if (vteps.length === 0) return undefined
      return { reason: `no router MAC for remote VTEP ${formatShortList(vteps)}`, remoteVteps: vteps }
    }),
  ],
}
