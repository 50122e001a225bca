import { onTestFinished } from 'vitest'
import { CollectionHealth } from '../../../src/agent/collect/collection-health.ts'
import { PollGroup } from '../../../src/agent/collect/poll-group.ts'
import { TableOrdering } from '../../../src/agent/collect/table-ordering.ts'
import type { RowSink } from '../../../src/agent/pipeline.ts'
import { ThrottledLog } from '../../../src/agent/throttled-log.ts'
import type { LinuxTable } from '../../../src/tables/linux/core/linux-table.ts'
import { createRowSink, recordingLog } from './helpers.ts'

/** Creates a group for one table without dependencies. It is stopped after the test. */
export function createPollGroup(
  table: LinuxTable,
  sinkMethods: Partial<RowSink>,
  { netlink = { isListening: false, drain: () => {} }, maxRows = 1000 } = {},
): { group: PollGroup; health: CollectionHealth } {
  const sink = createRowSink(sinkMethods)
  const scheduler = { hasPendingChanges: () => false, pollDependents: () => {} }
  const ordering = new TableOrdering([table], { scheduler, netlink, sink })
  const health = new CollectionHealth([table], () => {})
  const log = new ThrottledLog(recordingLog())
  const group = new PollGroup([table], { timeoutMs: 60_000, maxRows, netlink, ordering, sink, health, log })
  onTestFinished(() => group.stop())
  return { group, health }
}
