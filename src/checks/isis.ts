import { ADJACENCY_TABLES } from '../network/expectations/adjacencies.ts'
import { isisAdjacencies } from '../network/expectations/routing-ports.ts'
import type { NetworkState } from '../network/state/network-state.ts'
import { checkSpecs } from '../protocol/query/check-specs.ts'
import type { Row } from '../tables/core/table.ts'
import { servicesTable } from '../tables/host/services.ts'
import { lldpTable } from '../tables/link/lldp.ts'
import { isOpenFabric, listIsisAdjacencies, isisTable as table } from '../tables/routing/isis.ts'
import { requireDaemons } from './engine/crashed-daemons.ts'
import { toInterfaceSubject } from './engine/link-pairs.ts'
import { createRowTest } from './engine/row-tests.ts'
import { type CheckDefinition, NODE_SUMMARY_COUNTERS } from './engine/types.ts'
import { createLostAdjacencyTest, LOSS_ID_COLUMN, listLossWarnings } from './reachability/lost-adjacencies.ts'

const INTERFACES = { table, toSubject: toInterfaceSubject }
const isActive = ({ type, passive }: Row) => type !== 'Loopback' && passive !== true

/** Returns the IS-IS interface at the other end of a cable, if it looks for neighbors. */
function findActiveFarEnd(snapshot: NetworkState, hostname: string, local: Row) {
  const [neighbor, another] = snapshot.findRows(lldpTable, hostname, 'interface', local.interface)
  const port = neighbor && !another ? snapshot.resolvePeerPort(neighbor.row, hostname) : undefined
  const rows = port ? snapshot.findRows(table, port.hostname, 'interface', port.interface) : []
  const row = (rows.find((far) => isOpenFabric(far.row) === isOpenFabric(local)) ?? rows[0])?.row
  return port && row && isActive(row) && row.state !== 'Down' ? { ...port, row } : undefined
}

/**
 * Fails only what is wrong by construction. An interface without a neighbor may be a LAN of hosts, and on a
 * LAN, routers of different levels or areas ignore each other by design.
 */
function findAdjacencyProblem(row: Row, snapshot: NetworkState, hostname: string): string | undefined {
  const adjacencies = listIsisAdjacencies(row)
  const stuck = adjacencies.find(({ isUp }) => !isUp)
  if (stuck) return `adjacency with ${stuck.name} is not up`
  if (adjacencies.length > 0 || row.state === 'Down') return undefined
  const far = findActiveFarEnd(snapshot, hostname, row)
  if (!far || ![row.type, far.row.type].includes('Point-to-point')) return undefined
  const problem = `no adjacency with ${far.hostname} ${far.interface}`
  if (row.type !== far.row.type) return `${problem}: network type mismatch (${row.type}, ${far.row.type})`
  const hasCommonLevel = row.level === far.row.level || [row.level, far.row.level].includes('L1L2')
  return hasCommonLevel ? problem : `${problem}: level mismatch (${row.level}, ${far.row.level})`
}

export const isisLossTest = createLostAdjacencyTest(isisAdjacencies, {
  where: isActive,
  isReported: ({ hostname, interface: name }, snapshot) =>
    snapshot
      .findRows(table, hostname, 'interface', name)
      .some(({ row }) => row.type === 'Point-to-point' && findAdjacencyProblem(row, snapshot, hostname)),
})

export const isisCheck: CheckDefinition = {
  line: checkSpecs.isis,
  reads: [table, ...ADJACENCY_TABLES, servicesTable],
  columns: { interface: 'Interface', ...LOSS_ID_COLUMN },
  inventory: { ...INTERFACES, noun: 'IS-IS interface' },
  summary: [
    ...NODE_SUMMARY_COUNTERS,
    ['Total Interfaces', 'totalInterfaceCount', 'checkedItems'],
    ['Failed Adjacencies', 'failedSessionCount', 'failedItems'],
  ],
  tests: [
    createRowTest('Adjacency', { ...INTERFACES, where: isActive }, findAdjacencyProblem),
    requireDaemons(['isisd', 'fabricd'], isisLossTest),
  ],
  listWarnings: (_, __, failed) => listLossWarnings(failed),
}
