import { fieldColumn, hostnameColumn, lastChangedColumn } from '../core/columns.ts'
import { uniqueRows } from '../core/dedupe.ts'
import { fieldText, formatVrfSuffix } from '../core/event-builder.ts'
import { createNameFilter, stringArgument, TIME_ARGS_USAGE } from '../core/filters.ts'
import type { Column, QueryArguments, Row, StoredRow, Table } from '../core/table.ts'
import { bgpDetailsTable } from './bgp-details.ts'
import { toBgpEvent } from './bgp-events.ts'
import {
  failedSource,
  getExtraPrefixCounts,
  parseFailureReasons,
  parseSessions,
  summarySource,
} from './bgp-sessions.ts'

const keys = ['vrf', 'peerName']

const session: readonly Column[] = [
  hostnameColumn,
  { header: 'Neighbor', cell: ({ row }) => formatPeer(row) },
  fieldColumn('VRF', 'vrf'),
  fieldColumn('ASN', 'asn'),
  fieldColumn('Peer ASN', 'peerAsn'),
]

/**
 * Received prefix counts, joined into `bgp`. This is a separate table because the counts change with every
 * route update, which would make `Last Changed` meaningless and bury state changes in history.
 */
export const bgpPrefixesTable: Table = {
  name: 'bgp-prefixes',
  sources: [summarySource],
  fields: [...keys, 'pfxRx', 'prefixes'],
  types: { list: ['prefixes'] },
  keys,
  parse: ([output]) =>
    uniqueRows(
      keys,
      parseSessions(output).map(({ vrf, peerName, pfxRx, prefixes }) => ({ vrf, peerName, pfxRx, prefixes })),
    ),
  shows: [],
}

/**
 * BGP sessions. `state` is `established`, `shut down` (administratively) or `failed`. `failed` covers Idle,
 * Connect and Active, which a down session cycles through every few seconds. `reason` is FRR's failure
 * reason.
 */
export const bgpTable: Table = {
  name: 'bgp',
  sources: [summarySource, failedSource],
  fields: [...keys, 'peerHostname', 'asn', 'peerAsn', 'state', 'reason'],
  types: { integer: ['asn', 'peerAsn'] },
  keys,
  parse: ([output, failed]) => {
    const findReason = parseFailureReasons(failed)
    return uniqueRows(
      keys,
      parseSessions(output).map(({ pfxRx, prefixes, ...session }) => ({
        ...session,
        reason: session.state === 'failed' ? (findReason(session.vrf, session.peerName) ?? null) : null,
      })),
    )
  },
  shows: [
    {
      name: 'bgp',
      usage: `show bgp [<bgp-session>|asn <number-asn>] [vrf <vrf>] ${TIME_ARGS_USAGE} [count] [json]`,
      summary: 'BGP sessions: peers, AS numbers and received prefixes (IPv4/IPv6/EVPN)',
      columns: [
        ...session,
        {
          header: 'PfxRx',
          cell: ({ row }) => (row.state === 'established' ? formatPrefixCounts(row) : formatState(row)),
        },
        lastChangedColumn,
      ],
      changeColumns: [...session, { header: 'State', cell: ({ row }) => formatState(row) }],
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
  const asn = stringArgument(args, 'number-asn')
  if (asn !== undefined && !/^\d{1,10}$/.test(asn))
    throw new Error(`invalid AS number "${asn}": expected a number such as 65020`)
  return ({ row }) =>
    [row.peerName, row.peerHostname, formatPeer(row)].some(session) &&
    vrf(row.vrf) &&
    (asn === undefined || [row.asn, row.peerAsn].includes(Number(asn)))
}

function formatPeer(row: Row): string {
  return row.peerHostname ? `${row.peerName}(${row.peerHostname})` : String(row.peerName)
}

/** Formats IPv4, IPv6 and EVPN counts as `7/-/24`, followed by any other families, such as VPNs. */
function formatPrefixCounts(row: Row): string {
  const extraCounts = getExtraPrefixCounts(row.prefixes)
  const pfxRx = fieldText(row, 'pfxRx') ?? '-'
  return extraCounts.length > 0 && /^[-/]+$/.test(pfxRx)
    ? extraCounts.join(', ')
    : [pfxRx, ...extraCounts].join(', ')
}

function formatState(row: Row): string {
  const state = fieldText(row, 'state') ?? '-'
  return row.reason ? `${state} (${fieldText(row, 'reason')})` : state
}
