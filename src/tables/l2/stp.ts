import { truncatePrintable } from '../../text/format/table.ts'
import { fieldColumn, hostnameColumn, lastChangedColumn } from '../core/columns.ts'
import { createEventBuilder, fieldChange, fieldText } from '../core/event-builder.ts'
import { TIME_ARGS_USAGE } from '../core/filters.ts'
import type { Column, EventDraft, Table, TableChange } from '../core/table.ts'

const keys = ['bridge']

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
  keys,
  shows: [
    {
      name: 'stp-topology',
      usage: `show stp topology ${TIME_ARGS_USAGE} [count] [json]`,
      summary: 'spanning tree root, root port and blocked ports of each bridge',
      columns: [
        hostnameColumn,
        fieldColumn('Bridge', 'bridge'),
        fieldColumn('Protocol', 'protocol', '-'),
        rootColumn,
        fieldColumn('Root Port', 'rootPort', '-'),
        fieldColumn('Forwarding', 'forwarding', '-'),
        fieldColumn('Blocked', 'blocked', '-'),
        lastChangedColumn,
      ],
    },
  ],
  toEvent: toEvent,
}

function toEvent(change: TableChange): EventDraft | undefined {
  const bridge = fieldText(change.after, 'bridge')
  if (bridge === undefined) return undefined
  const event = createEventBuilder('STP', `STP: ${truncatePrintable(change.hostname)} ${bridge}`, bridge)
  const [rootChange, port, portChange] = [
    fieldChange(change, 'rootId'),
    fieldText(change.after, 'rootPort'),
    fieldChange(change, 'rootPort'),
  ]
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
