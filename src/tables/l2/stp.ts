import { truncatePrintable } from '../../base/text/format/table.ts'
import { toColumns } from '../core/columns.ts'
import { createEventBuilder, formatFieldForEvent, getFieldChange } from '../core/event-builder.ts'
import { COMMON_QUERY_USAGE } from '../core/filters.ts'
import { type Column, changesOnly, type EventDraft, type Table, type TableChange } from '../core/table.ts'

const rootColumn: Column = {
  header: 'Root',
  cell: ({ row }) =>
    row.rootId !== null && row.rootId === row.bridgeId ? 'this bridge' : String(row.rootId ?? '-'),
}

/**
 * Bridges that run a spanning tree. `blocked` includes ports that are not forwarding yet, and ports without
 * carrier are in neither list. Only mstpd counts `topologyChanges`.
 */
export const stpTable: Table = {
  name: 'stp',
  fields: [
    ...['bridge', 'protocol', 'bridgeId', 'rootId', 'rootPort', 'rootCost', 'forwarding', 'blocked'],
    'topologyChanges',
  ],
  types: { integer: ['rootCost', 'topologyChanges'], list: ['forwarding', 'blocked'] },
  keys: ['bridge'],
  shows: [
    {
      name: 'stp-topology',
      usage: `show stp topology ${COMMON_QUERY_USAGE}`,
      summary: 'spanning tree root, root port and blocked ports of each bridge',
      columns: toColumns(
        'Hostname',
        'Bridge',
        'Protocol?',
        rootColumn,
        'Root Port?',
        'Forwarding?',
        'Blocked?',
        'Last Changed',
      ),
    },
  ],
  isMeasurementChange: (change) => changesOnly(change, ['topologyChanges']),
  toEvent,
}

function toEvent(change: TableChange): EventDraft | undefined {
  const bridge = formatFieldForEvent(change.after, 'bridge')
  if (bridge === undefined) return undefined
  const event = createEventBuilder('STP', `STP: ${truncatePrintable(change.hostname)} ${bridge}`, bridge)
  const root = getFieldChange(change, 'rootId')
  const rootPort = getFieldChange(change, 'rootPort')
  if (root) {
    const port = formatFieldForEvent(change.after, 'rootPort')
    const isRoot = formatFieldForEvent(change.after, 'bridgeId') === root.to
    const newRoot = isRoot ? 'this bridge' : `${root.to}${port ? ` by ${port}` : ''}`
    return event('WARNING', `the root of the spanning tree changed from ${root.from} to ${newRoot}`)
  }
  if (rootPort) {
    const { from, to } = rootPort
    return event('WARNING', `the way to the root of the spanning tree changed from ${from} to ${to}`)
  }
  return (
    getFieldChange(change, 'topologyChanges') && event('INFO', 'the topology of the spanning tree changed')
  )
}
