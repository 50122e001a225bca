import { checkSpecs } from '../protocol/query/check-specs.ts'
import { toListItems } from '../tables/core/table.ts'
import { addressTable } from '../tables/l3/address.ts'
import { linkTable } from '../tables/link/link.ts'
import { lldpTable } from '../tables/link/lldp.ts'
import {
  compareLinkEndField,
  createLinkPairTest,
  LINK_FAILURE_COLUMNS,
  LINK_SUMMARY_COUNTERS,
  pairSubinterfaces,
} from './engine/link-pairs.ts'
import type { CheckDefinition } from './engine/types.ts'
import { compareSubnets, formatSubnets, listUntaggedSubnets } from './engine/untagged-subnets.ts'

const BONDED = { table: linkTable, useBond: true } as const

export const vlanCheck: CheckDefinition = {
  line: checkSpecs.vlan,
  reads: [lldpTable, linkTable, addressTable],
  columns: LINK_FAILURE_COLUMNS,
  appliesToEveryPort: true,
  summary: LINK_SUMMARY_COUNTERS,
  tests: [
    createLinkPairTest({
      name: 'Link VLANs',
      fields: ['vlans'],
      ...BONDED,
      findMismatch(localRow, remoteRow) {
        const local = toListItems(localRow.vlans)
        const remote = toListItems(remoteRow.vlans)
        // There is nothing to compare unless both ends are ports of VLAN-aware bridges.
        if (local.length === 0 || remote.length === 0 || local.join() === remote.join()) return undefined
        return `VLAN set mismatch (${local.join(' ')}, ${remote.join(' ')})`
      },
    }),
    createLinkPairTest({
      name: 'Link PVID',
      fields: ['pvid'],
      ...BONDED,
      findMismatch: compareLinkEndField('pvid', 'PVID mismatch', 'number'),
    }),
    // A server sends untagged frames, so only its subnet reveals that its port is in the wrong VLAN.
    createLinkPairTest({
      name: 'Link Network',
      ...BONDED,
      extraTables: [addressTable],
      findMismatch(localRow, remoteRow, snapshot, [hostname, peer]) {
        for (const version of [4, 6] as const) {
          const local = listUntaggedSubnets(snapshot, hostname, localRow, version)
          const remote = listUntaggedSubnets(snapshot, peer, remoteRow, version)
          if (compareSubnets(local, remote) !== 'disjoint') continue
          return `IP subnet mismatch (${formatSubnets(local)}, ${formatSubnets(remote)})`
        }
        return undefined
      },
    }),
    // With different prefix lengths, one end routes part of the subnet elsewhere.
    createLinkPairTest({
      name: 'Link Subnet',
      ...BONDED,
      extraTables: [addressTable],
      findMismatch(localPort, remotePort, snapshot, hosts) {
        const pairs = [
          [localPort, remotePort] as const,
          ...pairSubinterfaces(localPort, remotePort, snapshot, hosts),
        ]
        for (const [localRow, remoteRow] of pairs)
          for (const version of [4, 6] as const) {
            const local = listUntaggedSubnets(snapshot, hosts[0], localRow, version)
            const remote =
              local.length === 0 ? [] : listUntaggedSubnets(snapshot, hosts[1], remoteRow, version)
            const relation = compareSubnets(local, remote)
            if (relation === undefined || relation === 'equal') continue
            const subnets = `(${formatSubnets(local)}, ${formatSubnets(remote)})`
            const prefix = localRow === localPort ? '' : `${localRow.interface}: `
            if (relation === 'overlapping') return `${prefix}prefix length mismatch ${subnets}`
            // `Link Network` reports the ports themselves.
            if (localRow !== localPort) return `${prefix}IP subnet mismatch ${subnets}`
          }
        return undefined
      },
    }),
  ],
}
