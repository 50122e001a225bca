import { ADJACENCY_TABLES } from '../network/expectations/adjacencies.ts'
import { ripAdjacencies } from '../network/expectations/routing-ports.ts'
import { checkSpecs } from '../protocol/query/check-specs.ts'
import { servicesTable } from '../tables/host/services.ts'
import { ripTable } from '../tables/routing/rip.ts'
import { requireDaemons } from './engine/crashed-daemons.ts'
import { type CheckDefinition, NODE_SUMMARY_COUNTERS } from './engine/types.ts'
import { createLostAdjacencyTest, LOSS_ID_COLUMN, listLossWarnings } from './reachability/lost-adjacencies.ts'

export const ripLossTest = createLostAdjacencyTest(ripAdjacencies)

/** RIP has no sessions, so only the baseline shows which neighbors there should be. */
export const ripCheck: CheckDefinition = {
  line: checkSpecs.rip,
  reads: [ripTable, ...ADJACENCY_TABLES, servicesTable],
  columns: { interface: 'Interface', ...LOSS_ID_COLUMN },
  summary: [...NODE_SUMMARY_COUNTERS, ['Lost Neighbors', 'failedSessionCount', 'failedItems']],
  tests: [requireDaemons(['ripd', 'ripngd'], ripLossTest)],
  listWarnings: (_, __, failed) => listLossWarnings(failed),
}
