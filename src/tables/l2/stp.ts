import { truncatePrintable } from '../../text/format/table.ts'
import { fieldColumns, hostnameColumn, lastChangedColumn, optionalColumns } from '../core/columns.ts'
import { createEventBuilder, fieldChange, fieldText } from '../core/event-builder.ts'
import { TIME_ARGS_USAGE } from '../core/filters.ts'
import type { Column, EventDraft, Table, TableChange } from '../core/table.ts'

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
      usage: `show stp topology ${TIME_ARGS_USAGE} [count] [json]`,
      summary: 'spanning tree root, root port and blocked ports of each bridge',
      columns: [
        hostnameColumn,
        ...fieldColumns('Bridge'),
        ...optionalColumns('Protocol'),
        rootColumn,
        ...optionalColumns('Root Port', 'Forwarding', 'Blocked'),
        lastChangedColumn,
      ],
    },
  ],
  toEvent,
}

function toEvent(change: TableChange): EventDraft | undefined {
  const bridge = fieldText(change.after, 'bridge')
  if (bridge === undefined) return undefined
  const event = createEventBuilder('STP', `STP: ${truncatePrintable(change.hostname)} ${bridge}`, bridge)
  const [rootChange, portChange] = [fieldChange(change, 'rootId'), fieldChange(change, 'rootPort')]
  const port = fieldText(change.after, 'rootPort')
  if (rootChange) {
    const newRoot =
      fieldText(change.after, 'bridgeId') === rootChange.to
        ? 'this bridge'
        : `${rootChange.to}${port ? ` by ${port}` : ''}`
    return event('WARNING', `the root of the spanning tree changed from ${rootChange.from} to ${newRoot}`)
  }
  if (portChange)
    return event(
      'WARNING',
      `the way to the root of the spanning tree changed from ${portChange.from} to ${portChange.to}`,
    )
  return fieldChange(change, 'topologyChanges') && event('INFO', 'the topology of the spanning tree changed')
}
