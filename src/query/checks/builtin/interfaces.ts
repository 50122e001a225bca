import { checkSpecs } from '../../../model/queries/check-specs.ts'
import type { Table } from '../../../tables/core/table.ts'
import { linkTable } from '../../../tables/link/link.ts'
import { lldpTable } from '../../../tables/link/lldp.ts'
import { portTable } from '../../../tables/link/port.ts'
import { compareEnds, ENDS, isPort } from '../engine/link-pairs.ts'
import { type Check, judgeRows, type Test } from '../engine/types.ts'
import { flaps } from './flaps.ts'

/** A field that both ends tell has to be the same: `Speed mismatch (100G, 40G)`, this end first. */
function same(name: string, table: Table, field: string): Test {
  return compareEnds({
    name,
    table,
    told: field,
    differs(here, there) {
      const [ours, theirs] = [here[field], there[field]]
      if (typeof ours !== 'string' || typeof theirs !== 'string' || ours === theirs) return undefined
      return `${name} mismatch (${ours}, ${theirs})`
    },
  })
}

/** LLDP forgets who was at the other end of a cable that is cut: the other tests never see that one. */
const carrier: Test = {
  name: 'Carrier',
  needs: [linkTable],
  judge: (evidence) => (hostname) =>
    judgeRows((evidence.rows(linkTable, hostname) ?? []).filter(isPort), ({ row }) => {
      if (row.adminState !== 'up' || row.state !== 'down') return undefined
      return { verdict: 'failed', about: { interface: String(row.interface) }, reason: 'it has no link' }
    }),
}

/** A member that is cabled to the wrong switch is up, and so is its bond, by the others. */
const lacp: Test = {
  name: 'LACP',
  needs: [linkTable],
  judge: (evidence) => (hostname) =>
    judgeRows((evidence.rows(linkTable, hostname) ?? []).filter(isPort), ({ row }) => {
      if (row.state !== 'up' || typeof row.lacp !== 'string' || row.lacp === 'up') return undefined
      const reason = `LACP of ${row.master}: ${row.lacp}`
      return { verdict: 'failed', about: { interface: String(row.interface) }, reason }
    }),
}

export const interfaces: Check = {
  line: checkSpecs.interfaces,
  reads: [lldpTable, linkTable, portTable],
  columns: ENDS,
  summary: [
    ['Checked Nodes', 'checkedNodeCount', 'judgedNodes'],
    ['Failed Nodes', 'failedNodeCount', 'failedNodes'],
    ['Checked Ports', 'checkedPortCount', 'things'],
    ['Failed Ports', 'failedPortCount', 'failedThings'],
    ['Unverified Ports', 'unverifiedPortCount', 'unknownThings'],
  ],
  tests: [
    same('Admin State', linkTable, 'adminState'),
    same('Oper State', linkTable, 'state'),
    same('Speed', portTable, 'speed'),
    same('Autoneg', portTable, 'autoneg'),
    flaps,
    carrier,
    lacp,
  ],
}
