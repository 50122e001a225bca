import { checkSpecs } from '../../../model/queries/check-specs.ts'
import type { Table } from '../../../tables/core/table.ts'
import { linkTable } from '../../../tables/link/link.ts'
import { lldpTable } from '../../../tables/link/lldp.ts'
import { portTable } from '../../../tables/link/port.ts'
import { createLinkTest, isCabledPort, LINK_COLUMNS } from '../engine/link-pairs.ts'
import { type CheckDefinition, type CheckTest, evaluateRows } from '../engine/types.ts'
import { flapsTest } from './flaps.ts'

/** Creates a test that a field matches on both ends: `Speed mismatch (100G, 40G)`, local value first. */
function createMatchTest(name: string, table: Table, field: string): CheckTest {
  return createLinkTest({
    name,
    table,
    requiredField: field,
    findMismatch(localRow, remoteRow) {
      const [local, remote] = [localRow[field], remoteRow[field]]
      if (typeof local !== 'string' || typeof remote !== 'string' || local === remote) return undefined
      return `${name} mismatch (${local}, ${remote})`
    },
  })
}

/** LLDP drops the neighbor of a cut cable, so the link comparisons never see that port. */
const carrierTest: CheckTest = {
  name: 'Carrier',
  needs: [linkTable],
  createEvaluator: (snapshot) => (hostname) =>
    evaluateRows((snapshot.rows(linkTable, hostname) ?? []).filter(isCabledPort), ({ row }) => {
      if (row.adminState !== 'up' || row.state !== 'down') return undefined
      return { verdict: 'failed', about: { interface: String(row.interface) }, reason: 'no carrier' }
    }),
}

/** A member cabled to the wrong switch is up, and the other members keep its bond up. */
const lacpTest: CheckTest = {
  name: 'LACP',
  needs: [linkTable],
  createEvaluator: (snapshot) => (hostname) =>
    evaluateRows((snapshot.rows(linkTable, hostname) ?? []).filter(isCabledPort), ({ row }) => {
      if (row.state !== 'up' || typeof row.lacp !== 'string' || row.lacp === 'up') return undefined
      const reason = `LACP on ${row.master}: ${row.lacp}`
      return { verdict: 'failed', about: { interface: String(row.interface) }, reason }
    }),
}

export const interfacesCheck: CheckDefinition = {
  line: checkSpecs.interfaces,
  reads: [lldpTable, linkTable, portTable],
  columns: LINK_COLUMNS,
  summary: [
    ['Checked Nodes', 'checkedNodeCount', 'judgedNodes'],
    ['Failed Nodes', 'failedNodeCount', 'failedNodes'],
    ['Checked Ports', 'checkedPortCount', 'things'],
    ['Failed Ports', 'failedPortCount', 'failedThings'],
    ['Unverified Ports', 'unverifiedPortCount', 'unknownThings'],
  ],
  tests: [
    createMatchTest('Admin State', linkTable, 'adminState'),
    createMatchTest('Oper State', linkTable, 'state'),
    createMatchTest('Speed', portTable, 'speed'),
    createMatchTest('Autoneg', portTable, 'autoneg'),
    flapsTest,
    carrierTest,
    lacpTest,
  ],
}
