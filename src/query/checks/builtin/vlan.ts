import { checkSpecs } from '../../../model/queries/check-specs.ts'
import type { Row } from '../../../tables/core/table.ts'
import { addressTable } from '../../../tables/l3/address.ts'
import { linkTable } from '../../../tables/link/link.ts'
import { lldpTable } from '../../../tables/link/lldp.ts'
import { compareEnds, ENDS, LINKS_COUNTED } from '../engine/link-pairs.ts'
import { areApart, networksOf } from '../engine/subnets.ts'
import type { Check } from '../engine/types.ts'

const vlansOf = (row: Row) => (Array.isArray(row.vlans) ? row.vlans.map(String) : [])

export const vlan: Check = {
  line: checkSpecs.vlan,
  reads: [lldpTable, linkTable, addressTable],
  columns: ENDS,
  summary: LINKS_COUNTED,
  tests: [
    compareEnds({
      name: 'Link VLANs',
      table: linkTable,
      ofBond: true,
      differs(here, there) {
        const [ours, theirs] = [vlansOf(here), vlansOf(there)]
        // Where one end is no port of a bridge with VLANs, there is nothing to agree on.
        if (ours.length === 0 || theirs.length === 0 || ours.join() === theirs.join()) return undefined
        return `VLAN set mismatch (${ours.join(' ')}, ${theirs.join(' ')})`
      },
    }),
    compareEnds({
      name: 'Link PVID',
      table: linkTable,
      ofBond: true,
      differs(here, there) {
        const [ours, theirs] = [here.pvid, there.pvid]
        if (typeof ours !== 'number' || typeof theirs !== 'number' || ours === theirs) return undefined
        return `PVID mismatch (${ours}, ${theirs})`
      },
    }),
    // A server sends untagged, and knows of no VLAN: by its address alone its port is found in a wrong one.
    compareEnds({
      name: 'Link Network',
      table: linkTable,
      ofBond: true,
      also: [addressTable],
      differs(here, there, evidence, [hostname, peer]) {
        for (const version of [4, 6] as const) {
          const ours = networksOf(evidence, hostname, here, version)
          const theirs = networksOf(evidence, peer, there, version)
          if (!areApart(ours, theirs)) continue
          return `no IP network in common (${ours.join(' ')}, ${theirs.join(' ')})`
        }
        return undefined
      },
    }),
  ],
}
