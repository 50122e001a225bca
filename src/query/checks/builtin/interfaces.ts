import { checkSpecs } from '../../../model/queries/check-specs.ts'
import type { Table } from '../../../tables/core/table.ts'
import { linkTable } from '../../../tables/link/link.ts'
import { lldpTable } from '../../../tables/link/lldp.ts'
import { portTable } from '../../../tables/link/port.ts'
import {
  compareField,
  createLinkTest,
  isCabledPort,
  LINK_COLUMNS,
  toInterfaceSubject,
} from '../engine/link-pairs.ts'
import { createRowTest } from '../engine/row-tests.ts'
import type { CheckDefinition, CheckTest } from '../engine/types.ts'
import { flapsTest } from './flaps.ts'

function createMatchTest(name: string, table: Table, field: string): CheckTest {
  const findMismatch = compareField(field, `${name} mismatch`, 'string')
  return createLinkTest({ name, table, requiredField: field, findMismatch })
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
