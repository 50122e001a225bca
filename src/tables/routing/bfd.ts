import { truncatePrintable } from '../../base/text/format/table.ts'
import { toColumns } from '../core/columns.ts'
import {
  createEventBuilder,
  formatFieldForEvent,
  formatVrfSuffix,
  getFieldChange,
} from '../core/event-builder.ts'
import { COMMON_QUERY_USAGE, createNameFilter } from '../core/filters.ts'
import type { Column, EventDraft, Row, Table, TableChange } from '../core/table.ts'

const ENDPOINT_FIELDS = ['vrf', 'interface', 'localAddress', 'peer']

const stateColumn: Column = {
  header: 'State',
  parts: ['state', 'diagnostic', 'peerDiagnostic'],
  cell: ({ row }) => formatState(row),
}
const detectionColumn: Column = {
  header: 'Detection',
  field: 'detectionTime',
  cell: ({ row }) => (row.detectionTime === null ? '-' : `${row.detectionTime} ms`),
}

/**
 * BFD sessions. `state` is `up`, `down`, `init` or `shutdown`. `diagnostic` and `peerDiagnostic` are the
 * local and remote reasons for going down. Intervals and `detectionTime` are in milliseconds; `detectionTime`
 * is null unless the session is up.
 */
export const bfdTable: Table = {
  name: 'bfd',
  fields: [
    ...[...ENDPOINT_FIELDS, 'state', 'diagnostic', 'peerDiagnostic', 'multihop'],
    ...['transmitInterval', 'receiveInterval', 'multiplier', 'detectionTime'],
  ],
  types: {
    integer: ['transmitInterval', 'receiveInterval', 'multiplier', 'detectionTime'],
    boolean: ['multihop'],
  },
  formats: {
    transmitInterval: 'milliseconds',
    receiveInterval: 'milliseconds',
    detectionTime: 'milliseconds',
  },
  keys: [...ENDPOINT_FIELDS, 'multihop'],
  shows: [
    {
      name: 'bfd',
      usage: `show bfd [<bfd-peer>] [vrf <vrf>] ${COMMON_QUERY_USAGE}`,
      summary: 'BFD sessions with their state, diagnostic and detection time',
      columns: toColumns(
        'Hostname',
        'Peer',
        'Interface?',
        'VRF',
        stateColumn,
        detectionColumn,
        'Last Changed',
      ),
      filter: (args) => {
        const peer = createNameFilter(args, 'bfd-peer')
        const vrf = createNameFilter(args, 'vrf')
        return ({ row }) => [row.peer, row.interface].some(peer) && vrf(row.vrf)
      },
    },
  ],
  toEvent,
}

function getDownReason(row: Row): string | undefined {
  return formatFieldForEvent(row, 'diagnostic') ?? formatFieldForEvent(row, 'peerDiagnostic')
}

function formatState(row: Row): string {
  const reason = row.state === 'down' ? getDownReason(row) : undefined
  return `${row.state}${reason ? ` (${reason})` : ''}`
}

function toEvent(change: TableChange): EventDraft | undefined {
  const row = change.after ?? change.before
  const peer = formatFieldForEvent(row, 'peer')
  const previous = formatFieldForEvent(change.before, 'state')
  if (!row || peer === undefined || previous === undefined) return undefined
  const vrf = formatFieldForEvent(row, 'vrf') ?? 'default'
  const interfaceName = formatFieldForEvent(row, 'interface')
  const about = `${interfaceName === undefined ? '' : `${interfaceName} `}${peer}`
  const prefix = `BFD: ${truncatePrintable(change.hostname)} ${about}${formatVrfSuffix(vrf)}`
  const event = createEventBuilder('BFD', prefix, `${vrf} ${about}`)
  // The client that requested the session, such as bgpd, has released it.
  if (!change.after) return event('INFO', `session is gone; it was ${previous}`, true)
  const state = getFieldChange(change, 'state')
  if (!state) return undefined
  const text = `session state changed from ${state.from} to ${state.to}`
  if (state.to === 'up') return event('INFO', text, true)
  if (state.to === 'shutdown') return event('INFO', `${text} by configuration`, true)
  const reason = getDownReason(row)
  return state.from === 'up' ? event('ERROR', reason === undefined ? text : `${text}: ${reason}`) : undefined
}
