import { truncatePrintable } from '../../text/format/table.ts'
import { fieldColumn, hostnameColumn, lastChangedColumn } from '../core/columns.ts'
import { uniqueRows } from '../core/dedupe.ts'
import { createEventBuilder, fieldChange, fieldText } from '../core/event-builder.ts'
import { createNameFilter, matchesFilter, stringArgument, TIME_ARGS_USAGE } from '../core/filters.ts'
import type { Column, EventDraft, QueryArguments, Row, StoredRow, Table, TableChange } from '../core/table.ts'
import { ospfSources, parseOspfv2Interfaces, parseOspfv3Interfaces } from './ospf-interfaces.ts'
import { createPeerResolver } from './ospf-peers.ts'

const keys = ['interface', 'daemon']
const { interfaces, neighbors, interfaces6, neighbors6 } = ospfSources

const localColumns: readonly Column[] = [
  hostnameColumn,
  fieldColumn('Interface', 'interface'),
  fieldColumn('Area', 'area', '-'),
  { header: 'Type', cell: ({ row }) => `${row.type}${isVersion3(row) ? ' (v3)' : ''}` },
  fieldColumn('State', 'state'),
]

/**
 * OSPF interfaces and their neighbors. `daemon` is ospfd, an instance such as `ospfd-1`, or ospf6d for
 * OSPFv3. `state` is the neighbors' state, or the reason that there are none. Intervals are in seconds. The
 * three neighbor lists are parallel.
 */
export const ospfTable: Table = {
  name: 'ospf',
  sources: [interfaces, neighbors, interfaces6, neighbors6],
  fields: [
    ...[...keys, 'vrf', 'area', 'type', 'state', 'neighbors', 'neighborStates', 'neighborAddresses'],
    ...['routerId', 'address', 'cost', 'mtu', 'helloInterval', 'deadInterval', 'passive'],
  ],
  types: {
    integer: ['cost', 'mtu', 'helloInterval', 'deadInterval'],
    boolean: ['passive'],
    list: ['neighbors', 'neighborStates', 'neighborAddresses'],
  },
  keys,
  parse: ([interfaceOutput, neighborOutput, interfaceOutput6, neighborOutput6]) =>
    uniqueRows(keys, [
      ...parseOspfv2Interfaces(interfaceOutput, neighborOutput),
      ...parseOspfv3Interfaces(interfaceOutput6, neighborOutput6),
    ]),
  shows: [
    {
      name: 'ospf',
      usage: `show ospf [<remote-interface>] [area <area-id>] ${TIME_ARGS_USAGE} [count] [json]`,
      summary: 'OSPF and OSPFv3: interfaces, areas and neighbors',
      columns: [
        ...localColumns,
        fieldColumn('Peer Hostname', 'peerHostname', '-'),
        fieldColumn('Peer Interface', 'peerInterface', '-'),
        lastChangedColumn,
      ],
      changeColumns: localColumns,
      derived: { fields: ['peerHostname', 'peerInterface'], compute: createPeerResolver },
      filter: buildFilter,
    },
  ],
  toEvent: toEvent,
}

const isVersion3 = ({ daemon }: Row) => String(daemon).endsWith('ospf6d')

function buildFilter(args: QueryArguments): (stored: StoredRow) => boolean {
  const name = createNameFilter(args, 'remote-interface')
  const text = stringArgument(args, 'area-id')
  const area = text === undefined ? undefined : parseAreaArgument(text)
  return ({ row }) => name(row.interface) && matchesFilter(area, row.area)
}

/** Accepts dotted or decimal notation: 1 is 0.0.0.1. */
function parseAreaArgument(text: string): string {
  if (/^\d{1,3}(\.\d{1,3}){3}$/.test(text)) return text
  if (!/^\d{1,10}$/.test(text) || Number(text) > 0xffff_ffff)
    throw new Error(`invalid OSPF area "${text}": expected a value such as 0.0.0.1 or 1`)
  return [24, 16, 8, 0].map((shift) => (Number(text) >>> shift) & 255).join('.')
}

const FULL = 'Full'

/** Reports neighbors that leave or reach the Full state. */
function toEvent(change: TableChange): EventDraft | undefined {
  const name = fieldText(change.after ?? change.before, 'interface')
  const daemon = fieldText(change.after ?? change.before, 'daemon')
  if (name === undefined || daemon === undefined || !change.before) return undefined
  const before = getAdjacencies(change.before)
  const full = [...before].filter(([, state]) => state === FULL).map(([id]) => id)
  const version = daemon.endsWith('ospf6d') ? 'OSPFv3' : 'OSPF'
  const event = createEventBuilder(
    'OSPF',
    `${version}: ${truncatePrintable(change.hostname)} ${name}`,
    `${daemon} ${name}`,
  )
  if (!change.after) {
    const reason = `${daemon} stopped, or the interface was removed from the configuration`
    return full.length > 0
      ? event('WARNING', `is gone; it had the neighbor ${truncatePrintable(full.join(', '))}: ${reason}`)
      : event('INFO', 'is gone; it had no neighbor', true)
  }
  const current = getAdjacencies(change.after)
  const lost = full.filter((id) => current.get(id) !== FULL)
  if (lost.length > 0) {
    const states = lost.map(
      (id) => `${id} (${current.has(id) ? `from ${FULL} to ${current.get(id)}` : 'not heard any more'})`,
    )
    const down = fieldChange(change, 'state')?.to === 'Down' ? ': the interface is down' : ''
    return event('ERROR', `neighbor lost: ${truncatePrintable(states.join(', '))}${down}`)
  }
  const gained = [...current]
    .filter(([id, state]) => state === FULL && before.get(id) !== FULL)
    .map(([id]) => id)
  return gained.length > 0
    ? event('INFO', `neighbor is ${FULL}: ${truncatePrintable(gained.join(', '))}`, true)
    : undefined
}

/** Returns the neighbor states keyed by router ID. */
function getAdjacencies(row: Row): Map<string, string> {
  const [ids, states] = [row.neighbors, row.neighborStates].map((list) => (Array.isArray(list) ? list : []))
  return new Map(ids!.map((id, i) => [String(id), String(states![i])]))
}
