import { Baseline } from '../network/expectations/baseline.ts'
import { checkSpecs } from '../protocol/query/check-specs.ts'
import { type CheckDefinition, NODE_SUMMARY_COUNTERS } from './engine/types.ts'
import { LOSS_ID_COLUMN, listLossWarnings } from './reachability/lost-adjacencies.ts'
import { listBaselineLimits, listBaselineWarnings, reachabilityCheck } from './reachability.ts'
import { lostRedundancyTest } from './redundancy/lost-redundancy.ts'
import { singlePointList } from './redundancy/single-point-list.ts'

export const redundancyCheck: CheckDefinition = {
  line: checkSpecs.redundancy,
  reads: reachabilityCheck.reads,
  columns: { pairs: 'Pairs', example: 'Example', ...LOSS_ID_COLUMN },
  detailColumns: ['pairs', 'example', 'lossId'],
  summary: NODE_SUMMARY_COUNTERS,
  tests: [lostRedundancyTest],
  listing: singlePointList,
  listLimits: listBaselineLimits,
  listWarnings(_, snapshot, failed) {
    return [...listBaselineWarnings(Baseline.of(snapshot.baseline)), ...listLossWarnings(failed)]
  },
}
