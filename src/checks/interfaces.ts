import { isLinkLocal } from '../base/text/net/ip.ts'
import { isManagementPort } from '../base/text/net/management-port.ts'
import { LinkMemory } from '../network/cabling/link-memory.ts'
import { NeighborMemory } from '../network/cabling/neighbor-memory.ts'
import { checkSpecs } from '../protocol/query/check-specs.ts'
import type { Row, Table } from '../tables/core/table.ts'
import { addressTable } from '../tables/l3/address.ts'
import { carrierTable } from '../tables/link/carrier.ts'
import { isBondType, isUnknownTeam, linkTable } from '../tables/link/link.ts'
import { lldpTable } from '../tables/link/lldp.ts'
import { physicalPortTable } from '../tables/link/port.ts'
import {
  compareLinkEndField,
  createLinkPairTest,
  isCabledPort,
  LINK_FAILURE_COLUMNS,
  toInterfaceSubject,
} from './engine/link-pairs.ts'
import { createIndexedRowTest, createRowTest, UNDECIDED } from './engine/row-tests.ts'
import type { CheckDefinition, CheckTest } from './engine/types.ts'
import { linkFlapTest } from './link-flaps.ts'
import { oneWayLldpTest } from './lldp-gaps.ts'

function createMatchTest(name: string, table: Table, field: string): CheckTest {
  const findMismatch = compareLinkEndField(field, `${name} mismatch`, 'string')
  return createLinkPairTest({ name, table, requiredField: field, findMismatch })
}

const PORTS = { table: linkTable, toSubject: toInterfaceSubject, where: isCabledPort }

/**
 * LLDP drops the neighbor of a cut cable, so the link comparisons never see that port. Most devices enable
 * their empty ports, so there a port counts only if it has had a link, or is configured for one. The
 * address of a management port may be reached through the others.
 */
const carrierTest: CheckTest = {
  ...createIndexedRowTest('Carrier', { ...PORTS, fields: ['adminState', 'state'] }, (snapshot) => {
    const memory =
      snapshot.polledHostnames.length > 0
        ? { links: LinkMemory.of(snapshot), neighbors: NeighborMemory.of(snapshot.unobserved) }
        : undefined
    const isInUse = ({ interface: name, master }: Row, hostname: string) =>
      memory!.links.hasBeenUp(hostname, String(name)) ||
      memory!.neighbors.getNeighbors(hostname).has(String(name)) ||
      isBondType(snapshot.findLink(hostname, master)?.type) ||
      (!isManagementPort(String(name)) &&
        snapshot
          .findRows(addressTable, hostname, 'interface', name)
          .some(({ row }) => !isLinkLocal(`${row.address}`)))
    return (row, hostname) => {
      if (row.adminState !== 'up' || row.state !== 'down') return undefined
      return snapshot.isPolled(hostname) && !isInUse(row, hostname) ? UNDECIDED : 'no carrier'
    }
  }),
  isLocal: true,
}

export const interfacesCheck: CheckDefinition = {
  line: checkSpecs.interfaces,
  reads: [lldpTable, linkTable, physicalPortTable, addressTable, carrierTable],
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
