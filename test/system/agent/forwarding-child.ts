/** Collects the tables that decide forwarding until it is killed. Prints {table, rows} per poll. */

import { TableCollector } from '../../../src/agent/collect/collector.ts'
import { createRowSink, recordingLog } from '../../support/agent/helpers.ts'
import { getLinuxTable } from '../../support/tables/fixtures.ts'

const print = ({ name }: { name: string }, rows: readonly object[]) =>
  console.log(JSON.stringify({ table: name, rows }))

new TableCollector({
  tables: ['forwarding', 'filter', 'config', 'vxlan', 'route'].map(getLinuxTable),
  sink: createRowSink({
    onRows: print,
    beginSnapshot(table) {
      const rows: object[] = []
      return { add: (slice) => void rows.push(...slice), end: () => print(table, rows) }
    },
    update: (table, _, after) => print(table, after),
  }),
  // Long enough that only triggers cause polls during the test.
  periodMs: 3_600_000,
  log: recordingLog(),
}).start()
