import { onTestFinished } from 'vitest'
import { CausalOrdering } from '../../../src/agent/collect/causal-ordering.ts'
import { CollectionHealth } from '../../../src/agent/collect/collection-health.ts'
import { TablePollGroup } from '../../../src/agent/collect/poll-group.ts'
import type { RowSink } from '../../../src/agent/pipeline-interfaces.ts'
import { ThrottledLog } from '../../../src/agent/throttled-log.ts'
import type { LinuxTableDefinition } from '../../../src/collect/linux/core/linux-table.ts'
import { createRowSink, recordingLog } from './helpers.ts'

/** Creates a group for one table without dependencies. It is stopped after the test. */
export function createPollGroup(
  table: LinuxTableDefinition,
  sinkMethods: Partial<RowSink>,
  { netlink = { isListening: false, drain: () => {} }, maxRows = 1000 } = {},
): { group: TablePollGroup; health: CollectionHealth } {
  const sink = createRowSink(sinkMethods)
  const scheduler = { hasPendingChanges: () => false, pollDependents: () => {} }
  const ordering = new CausalOrdering([table], { scheduler, netlink, sink })
  const health = new CollectionHealth([table], () => {})
  const log = new ThrottledLog(recordingLog())
  const group = new TablePollGroup([table], {
    timeoutMs: 60_000,
    maxRows,
    netlink,
    ordering,
    sink,
    health,
    log,
  })
  onTestFinished(() => group.stop())
  return { group, health }
}
