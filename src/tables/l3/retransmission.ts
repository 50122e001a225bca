import { fieldColumn, toColumns } from '../core/columns.ts'
import { COMMON_QUERY_USAGE } from '../core/filters.ts'
import type { Column, Table } from '../core/table.ts'

/** Of the kind `lossy`, per host. */
export const MAX_RETRANSMISSION_ROWS = 64

const lossColumn: Column = {
  header: 'Loss',
  field: 'lossPercent',
  cell: ({ row }) => (typeof row.lossPercent === 'number' ? `${row.lossPercent}%` : '-'),
}

/**
 * A host's TCP retransmissions toward the monitored network. By `kind`:
 * - `status`: the one row that exists while the agent measures. Its other fields are null.
 * - `lossy`: the connections from `source` to `target`, taken together, retransmit clearly more than is
 *   normal for them. `lossPercent` is that share in coarse steps from 1, which also stands for less, to 100.
 */
export const retransmissionTable: Table = {
  name: 'retransmission',
  fields: ['kind', 'source', 'target', 'lossPercent'],
  types: { integer: ['lossPercent'] },
  formats: { lossPercent: 'percent' },
  keys: ['kind', 'source', 'target'],
  shows: [
    {
      name: 'retransmissions',
      usage: `show retransmissions ${COMMON_QUERY_USAGE}`,
      summary:
        'the hosts that measure TCP retransmissions, and the targets to which they retransmit unusually often',
      columns: toColumns(
        ...['Hostname', 'Kind', fieldColumn('Source', 'source', '-'), fieldColumn('Target', 'target', '-')],
        ...[lossColumn, 'Last Changed'],
      ),
    },
  ],
  isMeasurementChange: () => true,
}
