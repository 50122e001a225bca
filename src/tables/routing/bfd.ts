import { truncatePrintable } from '../../text/format/table.ts'
import { fieldColumn, hostnameColumn, lastChangedColumn } from '../core/columns.ts'
import { uniqueRows } from '../core/dedupe.ts'
import { createEventBuilder, fieldChange, fieldText, formatVrfSuffix } from '../core/event-builder.ts'
import { createNameFilter, TIME_ARGS_USAGE } from '../core/filters.ts'
import { AFTER_LINK_CHANGE, parseFrrResponses, qualifyVrf } from '../core/frr.ts'
import { getNumber, getObjects, getString, unexpectedOutputError } from '../core/json.ts'
import { vtySource } from '../core/source.ts'
import type { EventDraft, JsonObject, Row, Table, TableChange } from '../core/table.ts'

const source = vtySource('bfdd', 'show bfd peers json', AFTER_LINK_CHANGE)
const ENDPOINT_FIELDS = ['vrf', 'interface', 'localAddress', 'peer']
const keys = [...ENDPOINT_FIELDS, 'multihop']

/**
 * BFD sessions. `state` is `up`, `down`, `init` or `shutdown`. `diagnostic` and `peerDiagnostic` are the
 * local and remote reasons for going down. Intervals and `detectionTime` are in milliseconds; `detectionTime`
 * is null unless the session is up.
 */
export const bfdTable: Table = {
  name: 'bfd',
  sources: [source],
  fields: [
    ...[...ENDPOINT_FIELDS, 'state', 'diagnostic', 'peerDiagnostic', 'multihop'],
    ...['transmitInterval', 'receiveInterval', 'multiplier', 'detectionTime'],
  ],
  types: {
    integer: ['transmitInterval', 'receiveInterval', 'multiplier', 'detectionTime'],
    boolean: ['multihop'],
  },
  keys,
  parse: ([output]) =>
    uniqueRows(
      keys,
      parseFrrResponses(output, source).flatMap((response) => {
        if (!Array.isArray(response.value))
          throw unexpectedOutputError(source, 'expected a JSON array of peers')
        return getObjects({ peers: response.value }, 'peers').flatMap((item) => {
          const peer = getString(item, 'peer')
          const vrf = qualifyVrf(response, getString(item, 'vrf') ?? 'default')
          return peer ? [{ vrf, ...toSessionRow(peer, item) }] : []
        })
      }),
    ),
  shows: [
    {
      name: 'bfd',
      usage: `show bfd [<bfd-peer>] [vrf <vrf>] ${TIME_ARGS_USAGE} [count] [json]`,
      summary: 'BFD sessions with their state, diagnostic and detection time',
      columns: [
        hostnameColumn,
        fieldColumn('Peer', 'peer'),
        fieldColumn('Interface', 'interface', '-'),
        fieldColumn('VRF', 'vrf'),
        { header: 'State', cell: ({ row }) => formatState(row) },
        {
          header: 'Detection',
          cell: ({ row }) => (row.detectionTime === null ? '-' : `${row.detectionTime} ms`),
        },
        lastChangedColumn,
      ],
      filter: (args) => {
        const peer = createNameFilter(args, 'bfd-peer')
        const vrf = createNameFilter(args, 'vrf')
        return ({ row }) => [row.peer, row.interface].some(peer) && vrf(row.vrf)
      },
    },
  ],
  toEvent: toEvent,
}

function toSessionRow(peer: string, item: JsonObject): Row {
  const state = getString(item, 'status') ?? 'unknown'
  const number = (field: string) => getNumber(item, field) ?? null
  // The detection time is the negotiated receive interval times the peer's multiplier.
  const intervalMs = Math.max(number('receive-interval') ?? 0, number('remote-transmit-interval') ?? 0)
  const multiplier = number('remote-detect-multiplier')
  return {
    interface: getString(item, 'interface') ?? null,
    localAddress: getString(item, 'local') ?? null,
    peer,
    state,
    diagnostic: getDiagnostic(item, 'diagnostic'),
    peerDiagnostic: getDiagnostic(item, 'remote-diagnostic'),
    multihop: item.multihop === true,
    transmitInterval: number('transmit-interval'),
    receiveInterval: number('receive-interval'),
    multiplier: number('detect-multiplier'),
    detectionTime: state === 'up' && multiplier !== null && intervalMs > 0 ? intervalMs * multiplier : null,
  }
}

/** FRR reports `ok` when there is no diagnostic, even for a session that was never up. */
function getDiagnostic(item: JsonObject, field: string): string | null {
  const text = getString(item, field)
  return text === undefined || text === 'ok' ? null : text
}

function getDownReason(row: Row): string | undefined {
  return fieldText(row, 'diagnostic') ?? fieldText(row, 'peerDiagnostic')
}

function formatState(row: Row): string {
  const reason = row.state === 'down' ? getDownReason(row) : undefined
  return `${row.state}${reason ? ` (${reason})` : ''}`
}

function toEvent(change: TableChange): EventDraft | undefined {
  const row = change.after ?? change.before
  const peer = fieldText(row, 'peer')
  const previous = fieldText(change.before, 'state')
  if (!row || peer === undefined || previous === undefined) return undefined
  const [vrf, interfaceName] = [fieldText(row, 'vrf') ?? 'default', fieldText(row, 'interface')]
  const about = `${interfaceName === undefined ? '' : `${interfaceName} `}${peer}`
  const event = createEventBuilder(
    'BFD',
    `BFD: ${truncatePrintable(change.hostname)} ${about}${formatVrfSuffix(vrf)}`,
    `${vrf} ${about}`,
  )
  // The client that requested the session, such as bgpd, has released it.
  if (!change.after) return event('INFO', `session is gone; it was ${previous}`, true)
  const state = fieldChange(change, 'state')
  if (!state) return undefined
  const text = `session state changed from ${state.from} to ${state.to}`
  if (state.to === 'up') return event('INFO', text, true)
  if (state.to === 'shutdown') return event('INFO', `${text} by configuration`, true)
  const reason = getDownReason(row)
  return state.from === 'up' ? event('ERROR', reason === undefined ? text : `${text}: ${reason}`) : undefined
}
