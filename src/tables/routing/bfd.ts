import { column, hostname, lastChanged } from '../core/columns.ts'
import { distinct } from '../core/dedupe.ts'
import { changed, inVrf, teller, told, truncatePrintable } from '../core/event-builder.ts'
import { nameAsked, THEN } from '../core/filters.ts'
import { answersOf, daemonSource, vrfIn, WITH_LINKS } from '../core/frr.ts'
import { type Item, numberOf, objectsOf, textOf, unexpected } from '../core/json.ts'
import type { Change, Happening, Row, Table } from '../core/table.ts'

const source = daemonSource('bfdd', 'show bfd peers json', WITH_LINKS)
const ends = ['vrf', 'interface', 'localAddress', 'peer']
const keys = [...ends, 'multihop']

/**
 * BFD sessions. `state` is `up`, `down`, `init` or `shutdown`; `diagnostic` is why it went down, as this host
 * says it, `peerDiagnostic` as the other does. Intervals are milliseconds: how often packets are sent, and
 * wanted. `detectionTime` is after how long without any the session is down; null while it is.
 */
export const bfd: Table = {
  name: 'bfd',
  sources: [source],
  fields: [
    ...[...ends, 'state', 'diagnostic', 'peerDiagnostic', 'multihop'],
    ...['transmitInterval', 'receiveInterval', 'multiplier', 'detectionTime'],
  ],
  types: {
    integer: ['transmitInterval', 'receiveInterval', 'multiplier', 'detectionTime'],
    boolean: ['multihop'],
  },
  keys,
  parse: ([output]) =>
    distinct(
      keys,
      answersOf(output, source).flatMap((answer) => {
        if (!Array.isArray(answer.value)) throw unexpected(source.argv, 'JSON that is not a list of peers')
        return objectsOf({ peers: answer.value }, 'peers').flatMap((item) => {
          const peer = textOf(item, 'peer')
          const vrf = vrfIn(answer, textOf(item, 'vrf') ?? 'default')
          return peer ? [{ vrf, ...sessionOf(peer, item) }] : []
        })
      }),
    ),
  shows: [
    {
      name: 'bfd',
      usage: `show bfd [<bfd-peer>] [vrf <vrf>] ${THEN} [count] [json]`,
      summary: 'BFD sessions: whether they are up, why not, and how soon they notice',
      columns: [
        hostname,
        column('Peer', 'peer'),
        column('Interface', 'interface', '-'),
        column('VRF', 'vrf'),
        { head: 'State', cell: ({ row }) => stateText(row) },
        {
          head: 'Detection',
          cell: ({ row }) => (row.detectionTime === null ? '-' : `${row.detectionTime} ms`),
        },
        lastChanged,
      ],
      filter: (args) => {
        const peer = nameAsked(args, 'bfd-peer')
        const vrf = nameAsked(args, 'vrf')
        return ({ row }) => [row.peer, row.interface].some(peer) && vrf(row.vrf)
      },
    },
  ],
  happening,
}

function sessionOf(peer: string, item: Item): Row {
  const state = textOf(item, 'status') ?? 'unknown'
  const number = (field: string) => numberOf(item, field) ?? null
  // The time that the other end may take, times how many of its packets may be missing.
  const wait = Math.max(number('receive-interval') ?? 0, number('remote-transmit-interval') ?? 0)
  const times = number('remote-detect-multiplier')
  return {
    interface: textOf(item, 'interface') ?? null,
    localAddress: textOf(item, 'local') ?? null,
    peer,
    state,
    diagnostic: complaintIn(item, 'diagnostic'),
    peerDiagnostic: complaintIn(item, 'remote-diagnostic'),
    multihop: item.multihop === true,
    transmitInterval: number('transmit-interval'),
    receiveInterval: number('receive-interval'),
    multiplier: number('detect-multiplier'),
    detectionTime: state === 'up' && times !== null && wait > 0 ? wait * times : null,
  }
}

/** Also of a session that never was up FRR says that all is `ok`. */
function complaintIn(item: Item, field: string): string | null {
  const text = textOf(item, field)
  return text === undefined || text === 'ok' ? null : text
}

/** Why a session is down, if either end says so. */
function whyDown(row: Row): string | undefined {
  return told(row, 'diagnostic') ?? told(row, 'peerDiagnostic')
}

function stateText(row: Row): string {
  const why = row.state === 'down' ? whyDown(row) : undefined
  return `${row.state}${why ? ` (${why})` : ''}`
}

function happening(change: Change): Happening | undefined {
  const row = change.after ?? change.before
  const peer = told(row, 'peer')
  const was = told(change.before, 'state')
  if (!row || peer === undefined || was === undefined) return undefined
  const [vrf, at] = [told(row, 'vrf') ?? 'default', told(row, 'interface')]
  const about = `${at === undefined ? '' : `${at} `}${peer}`
  const tell = teller(
    'BFD',
    `BFD: ${truncatePrintable(change.hostname)} ${about}${inVrf(vrf)}`,
    `${vrf} ${about}`,
  )
  // Whoever asked for it, such as bgpd, has no use for it any more.
  if (!change.after) return tell('INFO', `session is gone; it was ${was}`, true)
  const state = changed(change, 'state')
  if (!state) return undefined
  const what = `session state changed from ${state.from} to ${state.to}`
  if (state.to === 'up') return tell('INFO', what, true)
  if (state.to === 'shutdown') return tell('INFO', `${what} by configuration`, true)
  const why = whyDown(row)
  return state.from === 'up' ? tell('ERROR', why === undefined ? what : `${what}: ${why}`) : undefined
}
