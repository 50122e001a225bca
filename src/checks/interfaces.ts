import { checkSpecs } from '../protocol/query/check-specs.ts'
import type { Table } from '../tables/core/table.ts'
import { addressTable } from '../tables/l3/address.ts'
import { carrierTable } from '../tables/link/carrier.ts'
import { isCabledPort, isUnknownTeam, linkTable } from '../tables/link/link.ts'
import { lldpTable } from '../tables/link/lldp.ts'
import { physicalPortTable } from '../tables/link/port.ts'
import { bgpTable } from '../tables/routing/bgp.ts'
import { carrierTest } from './carrier.ts'
import {
  compareLinkEndField,
  createLinkPairTest,
  LINK_FAILURE_COLUMNS,
  toInterfaceSubject,
} from './engine/link-pairs.ts'
import { createRowTest } from './engine/row-tests.ts'
import type { CheckDefinition, CheckTest } from './engine/types.ts'
import { linkFlapTest } from './link-flaps.ts'
import { oneWayLldpTest } from './lldp-gaps.ts'
import { LOSS_ID_COLUMN } from './reachability/lost-adjacencies.ts'

function createMatchTest(name: string, table: Table, field: string): CheckTest {
  const findMismatch = compareLinkEndField(field, `${name} mismatch`, 'string')
  return createLinkPairTest({ name, table, requiredField: field, findMismatch })
}

const PORTS = { table: linkTable, toSubject: toInterfaceSubject, where: isCabledPort }

export const interfacesCheck: CheckDefinition = {
  line: checkSpecs.interfaces,
  reads: [lldpTable, linkTable, physicalPortTable, addressTable, carrierTable, bgpTable],
  columns: { ...LINK_FAILURE_COLUMNS, ...LOSS_ID_COLUMN },
  appliesToEveryPort: true,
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
    createMatchTest('Speed', physicalPortTable, 'speed'),
    createMatchTest('Autoneg', physicalPortTable, 'autoneg'),
    linkFlapTest,
    carrierTest,
    // A member cabled to the wrong switch is up, and the other members keep its bond up.
    createRowTest('LACP', { ...PORTS, fields: ['lacp'] }, ({ state, lacp, master }, snapshot, hostname) => {
      if (state !== 'up' || typeof master !== 'string') return undefined
      if (typeof lacp === 'string') return lacp === 'up' ? undefined : `LACP on ${master}: ${lacp}`
      if (!isUnknownTeam(snapshot.findLink(hostname, master))) return undefined
      return { unknown: `teamd does not report the state of ${master}` }
    }),
    oneWayLldpTest,
  ],
}
