import { formatAge } from '../../base/text/format/duration.ts'
import { truncatePrintable } from '../../base/text/format/table.ts'
import { type IpPrefix, parsePrefix } from '../../base/text/net/ip.ts'
import { toColumns } from '../core/columns.ts'
import { createEventBuilder, formatFieldForEvent, getFieldChange } from '../core/event-builder.ts'
import { COMMON_QUERY_USAGE, filterByName } from '../core/filters.ts'
import {
  type Column,
  changesOnly,
  type EventDraft,
  type Row,
  type Table,
  type TableChange,
  toListItems,
} from '../core/table.ts'

const handshakeColumn: Column = {
  header: 'Last Handshake',
  cell({ row }, now) {
    if (typeof row.lastHandshake === 'number') return formatAge(now - row.lastHandshake * 1000)
    return row.state === 'up' ? 'recent' : row.peer === null ? '-' : 'never'
  },
}

/**
 * WireGuard peers. An interface without any has one row, with a null `peer`. No key is stored: `keyId` and
 * `peer` are digests of the two public keys. `state` is `up` after a recent handshake, `down` while the peer
 * does not answer, and otherwise `idle`. `lastHandshake` is in seconds since the epoch, and null while the
 * state is `up`, because it then changes every two minutes.
 */
export const wireguardTable: Table = {
  name: 'wireguard',
  fields: [
    ...['interface', 'peer', 'state', 'endpoint', 'endpointPort', 'allowedIps', 'lastHandshake', 'keepalive'],
    ...['hasPresharedKey', 'keyId', 'listenPort', 'fwmark'],
  ],
  types: {
    integer: ['endpointPort', 'lastHandshake', 'keepalive', 'listenPort', 'fwmark'],
    boolean: ['hasPresharedKey'],
    list: ['allowedIps'],
  },
  formats: { lastHandshake: 'age', keepalive: 'seconds' },
  keys: ['interface', 'peer'],
  shows: [
    {
      name: 'wireguard',
      usage: `show wireguard [<remote-interface>] ${COMMON_QUERY_USAGE}`,
      summary: 'WireGuard peers with their state, endpoint and allowed addresses',
      columns: toColumns(
        ...['Hostname', 'Interface', 'Key ID?', 'Peer?', 'State?'],
        { header: 'Endpoint', parts: ['endpoint', 'endpointPort'], cell: ({ row }) => formatEndpoint(row) },
        ...['Allowed IPs?', handshakeColumn, 'Last Changed'],
      ),
      filter: filterByName('remote-interface', 'interface'),
    },
  ],
  isMeasurementChange: (change) =>
    changesOnly(change, ['state', 'lastHandshake']) &&
    ![change.before?.state, change.after?.state].includes('down'),
  toEvent,
}

export function formatEndpoint(row: Row): string {
  const ip = formatFieldForEvent(row, 'endpoint')
  if (ip === undefined) return '-'
  return `${ip.includes(':') ? `[${ip}]` : ip}:${formatFieldForEvent(row, 'endpointPort') ?? ''}`
}

const allowedPrefixes = new WeakMap<Row, readonly IpPrefix[]>()

export function listAllowedPrefixes(row: Row): readonly IpPrefix[] {
  const prefixes =
    allowedPrefixes.get(row) ?? toListItems(row.allowedIps).flatMap((text) => parsePrefix(text) ?? [])
  allowedPrefixes.set(row, prefixes)
  return prefixes
}

/** True for a peer with no network behind it, such as a laptop. Those come and go. */
export const isSingleHostPeer = (row: Row): boolean =>
  listAllowedPrefixes(row).every(({ version, length }) => length === (version === 4 ? 32 : 128))

function toEvent(change: TableChange): EventDraft | undefined {
  const { before, after } = change
  const name = formatFieldForEvent(before, 'interface')
  const peer = formatFieldForEvent(before, 'peer')
  if (!before || name === undefined || peer === undefined) return undefined
  const prefix = `WIREGUARD: ${truncatePrintable(change.hostname)} ${name} peer ${peer}`
  const event = createEventBuilder('Tunnel', prefix, `${name} ${peer}`)
  if (!after) return event('INFO', 'was removed', true)
  const state = getFieldChange(change, 'state')
  if (state?.to === 'down')
    return event(isSingleHostPeer(after) ? 'INFO' : 'ERROR', `does not answer at ${formatEndpoint(after)}`)
  if (state?.from === 'down')
    return event(
      'INFO',
      state.to === 'up' ? 'answers again' : 'is idle: nothing is sent to it any more',
      true,
    )
  const from = toListItems(before.allowedIps).join(', ') || 'none'
  const to = toListItems(after.allowedIps).join(', ') || 'none'
  if (from === to) return undefined
  return event(
    'INFO',
    `allowed addresses changed from ${truncatePrintable(from)} to ${truncatePrintable(to)}`,
  )
}
