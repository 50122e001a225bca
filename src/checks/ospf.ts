import type { PortRef } from '../network/cabling/ports.ts'
import { ADJACENCY_TABLES, listExpectedAdjacencies } from '../network/expectations/adjacencies.ts'
import { Baseline } from '../network/expectations/baseline.ts'
import {
  getOspfProtocol,
  listNeighborStates,
  ospfAdjacencies,
} from '../network/expectations/routing-ports.ts'
import type { NetworkState } from '../network/state/network-state.ts'
import { createRowIndex } from '../network/state/row-index.ts'
import { checkSpecs } from '../protocol/query/check-specs.ts'
import type { Row } from '../tables/core/table.ts'
import { toListItems } from '../tables/core/table.ts'
import { servicesTable } from '../tables/host/services.ts'
import { addressTable } from '../tables/l3/address.ts'
import { LOOPBACK_TYPES } from '../tables/link/link.ts'
import { lldpTable } from '../tables/link/lldp.ts'
import { ospfTable as table } from '../tables/routing/ospf.ts'
import { requireDaemons } from './engine/crashed-daemons.ts'
import {
  compareLinkEndField,
  createLinkPairTest,
  LINK_FAILURE_COLUMNS,
  toInterfaceSubject,
} from './engine/link-pairs.ts'
import {
  createRowTest,
  createUniquenessTest,
  lacksFields,
  type RowProblem,
  UNDECIDED,
} from './engine/row-tests.ts'
import { type CheckDefinition, NODE_SUMMARY_COUNTERS } from './engine/types.ts'
import {
  addBaseline,
  createLostAdjacencyTest,
  LOSS_ID_COLUMN,
  listLossWarnings,
} from './reachability/lost-adjacencies.ts'

const findByIsIpv6 = createRowIndex(({ daemon }) => String(daemon).endsWith('ospf6d'))

const INTERFACES = { table, toSubject: toInterfaceSubject }
const isActive = ({ type, passive }: Row) => type !== 'Loopback' && passive !== true
/** On a multi-access network, routers that are neither DR nor BDR stay at 2-Way. */
const STABLE_STATES = ['Full', '2-Way']

/** Creates a test of an OSPFv2 parameter that must match. OSPFv3 has only the adjacency test. */
function createMatchTest(name: string, field: string, isExempt?: (local: Row, remote: Row) => boolean) {
  const compare = compareLinkEndField(field, `${name} mismatch`)
  return createLinkPairTest({
    name,
    table,
    fields: [field],
    comparesMtu: field === 'mtu',
    spansSegment: () => true,
    findRow: (rows) => findByIsIpv6(rows, false)[0],
    // A passive port sends no hello, so nothing has to match it.
    findMismatch: (local, remote) =>
      local.passive === true || remote.passive === true || isExempt?.(local, remote)
        ? undefined
        : compare(local, remote),
  })
}

/** An adjacency proves a common area. FRR reports only one area for an interface with several subnets. */
const areAdjacent = (local: Row, remote: Row) =>
  toListItems(local.neighbors).includes(String(remote.routerId)) &&
  toListItems(remote.neighbors).includes(String(local.routerId))

function findAdjacencyProblem(row: Row, snapshot: NetworkState, hostname: string): RowProblem {
  const states = listNeighborStates(row)
  // FRR takes a dummy interface, the usual loopback of a VRF, for a broadcast network.
  if (LOOPBACK_TYPES.includes(snapshot.findLink(hostname, row.interface)?.type) && states.length === 0)
    return undefined
  // OSPF-MIB does not identify a passive interface. `Lost Neighbors` reports one that had a neighbor.
  if (states.length === 0 && lacksFields(snapshot, hostname, row, ['passive'])) return UNDECIDED
  // Without a designated router, all neighbors stay at 2-Way and exchange no routes.
  if (states.includes('Full') && states.every((state) => STABLE_STATES.includes(state))) return undefined
  const reason = String(row.state)
  return states.length === 0 && isStub(snapshot, hostname, row) ? { reason, isHarmless: true } : reason
}

/**
 * True if a port has never had a neighbor, and its cable ends at an address of a node that does not run this
 * version of OSPF.
 */
function isStub(snapshot: NetworkState, hostname: string, row: Row): boolean {
  const name = row.interface
  const protocol = getOspfProtocol(row)
  const expected = listExpectedAdjacencies(Baseline.of(snapshot.baseline), hostname)
  if (expected.some((one) => one.interface === name && one.protocol === protocol)) return false
  const peers = snapshot
    .findRows(lldpTable, hostname, 'interface', name)
    .map((neighbor) => snapshot.peers.identifyPeer(neighbor.row, hostname))
  const isEnd = (peer: PortRef) =>
    snapshot.rows(table, peer.hostname)?.every((other) => getOspfProtocol(other.row) !== protocol) &&
    snapshot.findRows(addressTable, peer.hostname, 'interface', peer.interface).length > 0
  return peers.length > 0 && peers.every(isEnd)
}

/** `Adjacency` reports an interface that has lost all its neighbors. */
export const ospfLossTest = createLostAdjacencyTest(ospfAdjacencies, {
  where: isActive,
  isReported: ({ hostname, interface: name, protocol }, snapshot) =>
    !snapshot
      .findRows(table, hostname, 'interface', name)
      .some(({ row }) => lacksFields(snapshot, hostname, row, ['passive'])) &&
    !ospfAdjacencies
      .listPorts(snapshot, hostname)
      .some((port) => port.interface === name && port.protocol === protocol && port.neighbors.length > 0),
})

export const ospfCheck: CheckDefinition = {
  line: checkSpecs.ospf,
  reads: [table, ...ADJACENCY_TABLES, servicesTable],
  columns: { ...LINK_FAILURE_COLUMNS, ...LOSS_ID_COLUMN },
  inventory: { ...INTERFACES, noun: 'OSPF interface' },
  summary: [
    ...NODE_SUMMARY_COUNTERS,
    ['Total Adjacencies', 'totalSessionCount', 'checkedItems'],
    ['Failed Adjacencies', 'failedSessionCount', 'failedItems'],
  ],
  tests: [
    {
      ...createRowTest('Adjacency', { ...INTERFACES, where: isActive }, findAdjacencyProblem),
      selectRows: addBaseline,
    },
    createUniquenessTest('Router ID', { ...INTERFACES, fields: ['routerId'] }, ({ routerId }) =>
      routerId === null ? undefined : `${routerId}`,
    ),
    createMatchTest('Hello interval', 'helloInterval'),
    createMatchTest('Dead interval', 'deadInterval'),
    createMatchTest('Area', 'area', areAdjacent),
    createMatchTest('Network type', 'type'),
    createMatchTest('MTU', 'mtu'),
    requireDaemons(['ospfd', 'ospf6d'], ospfLossTest),
  ],
  listWarnings: (_health, _snapshot, failed) => listLossWarnings(failed),
}
