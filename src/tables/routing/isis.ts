import { truncatePrintable } from '../../base/text/format/table.ts'
import { toColumns } from '../core/columns.ts'
import { createEventBuilder, formatFieldForEvent, formatListForEvent } from '../core/event-builder.ts'
import { COMMON_QUERY_USAGE, filterByName } from '../core/filters.ts'
import { type EventDraft, type Row, type Table, type TableChange, toListItems } from '../core/table.ts'

const keys = ['interface', 'daemon']

/**
 * IS-IS interfaces and their adjacencies. `area` is the tag of `router isis`. A level is L1, L2 or L1L2.
 * OpenFabric is IS-IS with only L2 and point-to-point links, and its `daemon` is `fabricd`.
 * `state` is the adjacencies' state, or the reason that there are none. The four neighbor lists are parallel,
 * and on a LAN a neighbor has one entry per level.
 */
export const isisTable: Table = {
  name: 'isis',
  fields: [
    ...[...keys, 'area', 'type', 'level', 'state', 'neighbors', 'neighborStates', 'neighborLevels'],
    ...['neighborAddresses', 'metric', 'helloInterval', 'passive'],
  ],
  types: {
    integer: ['metric', 'helloInterval'],
    boolean: ['passive'],
    list: ['neighbors', 'neighborStates', 'neighborLevels', 'neighborAddresses'],
  },
  formats: { helloInterval: 'seconds' },
  keys,
  shows: [
    {
      name: 'isis',
      usage: `show isis [<remote-interface>] ${COMMON_QUERY_USAGE}`,
      summary: 'IS-IS and OpenFabric interfaces, levels and adjacencies',
      columns: toColumns(
        ...['Hostname', 'Interface', 'Area', 'Type', 'Level', 'State'],
        {
          header: 'Neighbors',
          parts: ['neighbors', 'neighborLevels'],
          cell: ({ row }) => listIsisAdjacencies(row).map(formatAdjacency).join(', ') || '-',
        },
        ...['Daemon', 'Last Changed'],
      ),
      filter: filterByName('remote-interface', 'interface'),
    },
  ],
  toEvent,
}

export const isOpenFabric = ({ daemon }: Row): boolean => String(daemon).endsWith('fabricd')

export interface IsisAdjacency {
  /** The neighbor's hostname, or its system ID until that is known. */
  readonly name: string
  /** The neighbor's address, which outlasts a change of its name; its name if it has none. */
  readonly id: string
  readonly level: string
  readonly isUp: boolean
}

export function listIsisAdjacencies(row: Row): IsisAdjacency[] {
  const states = toListItems(row.neighborStates)
  const levels = toListItems(row.neighborLevels)
  const addresses = toListItems(row.neighborAddresses)
  return toListItems(row.neighbors).map((name, i) => ({
    name,
    id: addresses[i] || name,
    level: levels[i] ?? '',
    isUp: states[i] === 'Up',
  }))
}

const formatAdjacency = ({ name, level }: IsisAdjacency) => `${name} (${level})`

/** Lists the adjacencies that are up in one row and not in the other. */
function subtractAdjacencies(row: Row, other: Row): string[] {
  const toKey = ({ id, level }: IsisAdjacency) => `${id} ${row.type === 'Point-to-point' ? '' : level}`
  const listUp = (end: Row) => listIsisAdjacencies(end).filter(({ isUp }) => isUp)
  const shared = new Set(listUp(other).map(toKey))
  return listUp(row)
    .filter((adjacency) => !shared.has(toKey(adjacency)))
    .map(formatAdjacency)
}

/** Reports adjacencies that go down or come up. One that this end gave up is for the other end to report. */
function toEvent({ hostname, before, after }: TableChange): EventDraft | undefined {
  const [name, daemon] = keys.map((field) => formatFieldForEvent(after ?? before, field))
  if (name === undefined || daemon === undefined || !before) return undefined
  const event = createEventBuilder(
    'ISIS',
    `${isOpenFabric(before) ? 'OpenFabric' : 'IS-IS'}: ${truncatePrintable(hostname)} ${name}`,
    `${daemon} ${name}`,
  )
  if (!after)
    return event(
      'INFO',
      `is gone: ${daemon} stopped, or the interface was removed from the configuration`,
      true,
    )
  if (after.passive === true) return before.passive === true ? undefined : event('INFO', 'is passive', true)
  const lost = subtractAdjacencies(before, after)
  const gained = subtractAdjacencies(after, before)
  const isRenumbered = after.type === 'Point-to-point' && gained.length > 0
  if (lost.length > 0 && !isRenumbered) {
    const down = after.state === 'Down' ? ': the interface is down' : ''
    return event('ERROR', `adjacency lost: ${formatListForEvent(lost)}${down}`)
  }
  return gained.length > 0 ? event('INFO', `adjacency is up: ${formatListForEvent(gained)}`, true) : undefined
}
