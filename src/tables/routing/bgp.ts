import { truncatePrintable } from '../../base/text/format/table.ts'
import { toColumns } from '../core/columns.ts'
import {
  createEventBuilder,
  formatFieldForEvent,
  formatVrfSuffix,
  getFieldChange,
} from '../core/event-builder.ts'
import { COMMON_QUERY_USAGE, createNameFilter, getStringArgument } from '../core/filters.ts'
import type { EventDraft, QueryArguments, Row, StoredRow, Table, TableChange } from '../core/table.ts'

/** The address families in `pfxRx`, in order. A session can have others. */
export const BGP_PFX_RX_FAMILIES = ['ipv4Unicast', 'ipv6Unicast', 'l2VpnEvpn']

/** The `state` of an administratively disabled session. */
export const BGP_STATE_SHUT_DOWN = 'shut down'

const STATE_KEYWORDS = { established: 'established', failed: 'failed', shutdown: BGP_STATE_SHUT_DOWN }

const keys = ['vrf', 'peerName']

/**
 * BGP session parameters and counters, joined into `bgp`. This is a separate table because it is polled less
 * often. Timers are in seconds; `holdTime` and `keepalive` are the negotiated values. `lastReset` is in
 * seconds since the epoch. The sent and received families are null until an OPEN message has been exchanged.
 *
 * `activeFamilies` are those activated in the configuration. A neighbor without any has no row in `bgp`.
 * `missingPolicies` lists where eBGP discards all routes for lack of a policy (RFC 8212): `ipv4Unicast in`.
 */
export const bgpDetailsTable: Table = {
  name: 'bgp-details',
  fields: [
    ...keys,
    ...['routerId', 'peerRouterId', 'localAddress', 'peerAddress', 'holdTime', 'keepalive'],
    ...['configuredHoldTime', 'configuredKeepalive', 'sentFamilies', 'receivedFamilies', 'stalePathTimes'],
    ...['timesEstablished', 'timesDropped', 'lastReset', 'lastResetReason', 'bfd'],
    ...['activeFamilies', 'missingPolicies'],
  ],
  types: {
    integer: [
      ...['holdTime', 'keepalive', 'configuredHoldTime', 'configuredKeepalive'],
      ...['timesEstablished', 'timesDropped', 'lastReset'],
    ],
    list: ['sentFamilies', 'receivedFamilies', 'stalePathTimes', 'activeFamilies', 'missingPolicies'],
  },
  formats: {
    holdTime: 'seconds',
    keepalive: 'seconds',
    lastReset: 'age',
    configuredHoldTime: 'seconds',
    configuredKeepalive: 'seconds',
  },
  keys,
  // FRR reports the age of the reset in whole seconds.
  tolerances: { lastReset: 5 },
  shows: [],
}

const session = toColumns(
  'Hostname',
  { header: 'Neighbor', cell: ({ row }) => formatPeer(row) },
  'VRF',
  'ASN',
  'Peer ASN',
)

/**
 * Received prefix counts, joined into `bgp`. This is a separate table because the counts change with every
 * route update, which would make `Last Changed` meaningless and bury state changes in history.
 */
export const bgpPrefixesTable: Table = {
  name: 'bgp-prefixes',
  fields: [...keys, 'pfxRx', 'prefixes'],
  types: { list: ['prefixes'] },
  keys,
  shows: [],
}

/** The prefixes from which FRR accepts sessions without a configured neighbor: `bgp listen range`. */
export const bgpRangesTable: Table = {
  name: 'bgp-ranges',
  // It is read from the running configuration, and is unreadable whenever that is.
  title: 'config',
  fields: ['vrf', 'prefix', 'peerGroup'],
  keys: ['vrf', 'prefix'],
  shows: [],
}

/**
 * BGP sessions. `state` is `established`, `shut down` (administratively) or `failed`. `failed` means Idle,
 * Connect and Active, which a down session cycles through every few seconds. `reason` is the daemon's failure
 * reason.
 */
export const bgpTable: Table = {
  name: 'bgp',
  fields: [...keys, 'peerHostname', 'asn', 'peerAsn', 'state', 'reason'],
  types: { integer: ['asn', 'peerAsn'] },
  keys,
  shows: [
    {
      name: 'bgp',
      usage: `show bgp [<bgp-session>|asn <number-asn>] [state (${Object.keys(STATE_KEYWORDS).join('|')})] [vrf <vrf>] ${COMMON_QUERY_USAGE}`,
      summary: 'BGP sessions: peers, AS numbers and received prefixes (IPv4/IPv6/EVPN)',
      columns: toColumns(
        ...session,
        {
          header: 'PfxRx',
          parts: ['state', 'reason', 'pfxRx', 'missingPolicies'],
          cell: ({ row }) =>
            row.state === 'established'
              ? formatPrefixCounts(row) + formatMissingPolicies(row)
              : formatState(row),
        },
        'Last Changed',
      ),
      changeColumns: [
        ...session,
        { header: 'State', parts: ['state', 'reason'], cell: ({ row }) => formatState(row) },
      ],
      joins: [bgpPrefixesTable, bgpDetailsTable],
      filter: buildFilter,
    },
  ],
  displayName: (row) => `${formatPeer(row)}${formatVrfSuffix(String(row.vrf))}`,
  toEvent: toBgpEvent,
}

/** Matches a neighbor by interface or address, by hostname, or by the text in the Neighbor column. */
function buildFilter(args: QueryArguments): (stored: StoredRow) => boolean {
  const session = createNameFilter(args, 'bgp-session')
  const vrf = createNameFilter(args, 'vrf')
  const state = Object.entries(STATE_KEYWORDS).find(([keyword]) => args[keyword] === true)?.[1]
  const asn = getStringArgument(args, 'number-asn')
  if (asn !== undefined && !/^\d{1,10}$/.test(asn))
    throw new Error(`invalid AS number "${asn}": expected a number such as 65020`)
  return ({ row }) =>
    [row.peerName, row.peerHostname, formatPeer(row)].some(session) &&
    vrf(row.vrf) &&
    (state === undefined || row.state === state) &&
    (asn === undefined || [row.asn, row.peerAsn].includes(Number(asn)))
}

function formatPeer(row: Row): string {
  return row.peerHostname ? `${row.peerName}(${row.peerHostname})` : String(row.peerName)
}

/** Formats IPv4, IPv6 and EVPN counts as `7/-/24`, followed by any other families, such as VPNs. */
function formatPrefixCounts(row: Row): string {
  const counts = Array.isArray(row.prefixes) ? row.prefixes.map(String) : []
  const extraCounts = counts.filter((count) => !BGP_PFX_RX_FAMILIES.includes(count.split(':')[0]!))
  const pfxRx = formatFieldForEvent(row, 'pfxRx') ?? '-'
  if (extraCounts.length > 0 && /^[-/]+$/.test(pfxRx)) return extraCounts.join(', ')
  return [pfxRx, ...extraCounts].join(', ')
}

function formatMissingPolicies({ missingPolicies }: Row): string {
  const entries = Array.isArray(missingPolicies) ? missingPolicies.map(String) : []
  const directions = ['in', 'out'].filter((direction) =>
    entries.some((entry) => entry.endsWith(` ${direction}`)),
  )
  return directions.length === 0
    ? ''
    : ` (no ${directions.map((name) => `${name}bound`).join(' or ')} policy)`
}

function formatState(row: Row): string {
  const state = formatFieldForEvent(row, 'state') ?? '-'
  return row.reason ? `${state} (${formatFieldForEvent(row, 'reason')})` : state
}

/** Reports sessions that fail, come up, are shut down or disappear. */
function toBgpEvent(change: TableChange): EventDraft | undefined {
  const neighbor = formatFieldForEvent(change.after ?? change.before, 'peerName')
  const previous = formatFieldForEvent(change.before, 'state')
  if (neighbor === undefined || previous === undefined) return undefined
  const vrf = formatFieldForEvent(change.after ?? change.before, 'vrf') ?? 'default'
  const prefix = `BGP: ${truncatePrintable(change.hostname)} ${neighbor}${formatVrfSuffix(vrf)}`
  const event = createEventBuilder('BgpSession', prefix, `${vrf} ${neighbor}`)
  if (!change.after) {
    // The row does not show which of the two happened. The services table reports a bgpd crash.
    const reason = 'bgpd stopped, or the neighbor was removed from the configuration'
    return previous === 'established'
      ? event('WARNING', `session is gone; it was established: ${reason}`)
      : event('INFO', `session is gone; it was ${previous}`, true)
  }
  const state = getFieldChange(change, 'state')
  if (!state) return undefined
  const text = `session state changed from ${state.from} to ${state.to}`
  if (state.to === 'established') return event('INFO', text, true)
  if (state.to === BGP_STATE_SHUT_DOWN) return event('INFO', `${text} by configuration`, true)
  // A session that was just enabled needs time to come up, so this is not a failure.
  if (state.from !== 'established') return undefined
  const reason = formatFieldForEvent(change.after, 'reason')
  return event('ERROR', reason === undefined ? text : `${text}: ${reason}`)
}
