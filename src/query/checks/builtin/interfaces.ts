import { checkSpecs } from '../../../model/queries/check-specs.ts'
import type { Table } from '../../../tables/core/table.ts'
import { linkTable } from '../../../tables/link/link.ts'
import { lldpTable } from '../../../tables/link/lldp.ts'
import { portTable } from '../../../tables/link/port.ts'
import { createLinkTest, isCabledPort, LINK_COLUMNS, toInterfaceSubject } from '../engine/link-pairs.ts'
import { createRowTest } from '../engine/row-tests.ts'
import type { CheckDefinition, CheckTest } from '../engine/types.ts'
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

const PORTS = { table: linkTable, toSubject: toInterfaceSubject, where: isCabledPort }

export const interfacesCheck: CheckDefinition = {
  line: checkSpecs.interfaces,
  reads: [lldpTable, linkTable, portTable],
  columns: LINK_COLUMNS,
  summary: [
    ['Checked Nodes', 'checkedNodeCount', 'checkedNodes'],
    ['Failed Nodes', 'failedNodeCount', 'failedNodes'],
    ['Checked Ports', 'checkedPortCount', 'checkedItems'],
    ['Failed Ports', 'failedPortCount', 'failedItems'],
    ['Unverified Ports', 'unverifiedPortCount', 'unknownItems'],
  ],
  tests: [
    createMatchTest('Admin State', linkTable, 'adminState'),
    createMatchTest('Oper State', linkTable, 'state'),
    createMatchTest('Speed', portTable, 'speed'),
    createMatchTest('Autoneg', portTable, 'autoneg'),
    flapsTest,
    // LLDP drops the neighbor of a cut cable, so the link comparisons never see that port.
    createRowTest('Carrier', PORTS, ({ adminState, state }) =>
      adminState === 'up' && state === 'down' ? 'no carrier' : undefined,
    ),
    // A member cabled to the wrong switch is up, and the other members keep its bond up.
    createRowTest('LACP', PORTS, ({ state, lacp, master }) =>
      state === 'up' && typeof lacp === 'string' && lacp !== 'up' ? `LACP on ${master}: ${lacp}` : undefined,
    ),
  ],
}
