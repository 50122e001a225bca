import { PROTOCOL_VERSIONS } from '../../model/protocol/version.ts'
import { checkSpecs } from '../../model/queries/check-specs.ts'
import type { Table } from '../../tables/core/table.ts'
import { isUnknownTeam, linkTable } from '../../tables/link/link.ts'
import { lldpTable } from '../../tables/link/lldp.ts'
import { physicalPortTable } from '../../tables/link/port.ts'
import {
  compareLinkEndField,
  createLinkPairTest,
  isCabledPort,
  LINK_FAILURE_COLUMNS,
  toInterfaceSubject,
} from '../engine/link-pairs.ts'
import { createRowTest } from '../engine/row-tests.ts'
import type { CheckDefinition, CheckTest } from '../engine/types.ts'
import { linkFlapTest } from './link-flaps.ts'
import { oneWayLldpTest } from './lldp-gaps.ts'

function createMatchTest(name: string, table: Table, field: string): CheckTest {
  const findMismatch = compareLinkEndField(field, `${name} mismatch`, 'string')
  return createLinkPairTest({ name, table, requiredField: field, findMismatch })
}

const PORTS = { table: linkTable, toSubject: toInterfaceSubject, where: isCabledPort }

export const interfacesCheck: CheckDefinition = {
  line: checkSpecs.interfaces,
  reads: [lldpTable, linkTable, physicalPortTable],
  columns: LINK_FAILURE_COLUMNS,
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
    // LLDP drops the neighbor of a cut cable, so the link comparisons never see that port.
    createRowTest('Carrier', PORTS, ({ adminState, state }) =>
      adminState === 'up' && state === 'down' ? 'no carrier' : undefined,
    ),
    // A member cabled to the wrong switch is up, and the other members keep its bond up.
    createRowTest('LACP', PORTS, ({ state, lacp, master }, snapshot, hostname) => {
      if (state !== 'up' || typeof master !== 'string') return undefined
      if (typeof lacp === 'string') return lacp === 'up' ? undefined : `LACP on ${master}: ${lacp}`
      if (!isUnknownTeam(snapshot.findLink(hostname, master))) return undefined
      const unknown = `teamd does not report the state of ${master}, or the agent is older than 0.2.0`
      // Such an agent does not ask teamd, so nothing points to a fault.
      const isOldAgent = (snapshot.getAgentProtocol(hostname) ?? 0) < PROTOCOL_VERSIONS.explicitVersion
      return isOldAgent ? { unknown, isAdvisory: true } : { unknown }
    }),
    oneWayLldpTest,
  ],
}
