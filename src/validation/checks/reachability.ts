import { checkSpecs } from '../../model/queries/check-specs.ts'
import { PER_NODE_TABLES } from '../../network/forwarding/network-tables.ts'
import { bgpDetailsTable, bgpTable } from '../../tables/routing/bgp.ts'
import { ospfTable } from '../../tables/routing/ospf.ts'
import { type CheckDefinition, NODE_SUMMARY_COUNTERS } from '../engine/types.ts'
import { forwardingTest } from '../reachability/forwarding-test.ts'
import { PROBE_TEST_TABLES, probeTest } from '../reachability/probe-test.ts'

export const reachabilityCheck: CheckDefinition = {
  line: checkSpecs.reachability,
  reads: [...PER_NODE_TABLES, ...PROBE_TEST_TABLES, bgpTable, bgpDetailsTable, ospfTable],
  columns: { pairs: 'Pairs', example: 'Example' },
  detailColumns: ['pairs', 'example'],
  summary: [...NODE_SUMMARY_COUNTERS, ['Checked Pairs', 'checkedPairCount', 'checkedItems']],
  hasDisjointTests: true,
  tests: [forwardingTest, probeTest],
}
