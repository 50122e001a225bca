import { truncatePrintable } from '../../base/text/format/table.ts'
import { toColumns } from '../core/columns.ts'
import { createEventBuilder, formatFieldForEvent, getFieldChange } from '../core/event-builder.ts'
import { COMMON_QUERY_USAGE, createNameFilter, getStringArgument, matchesFilter } from '../core/filters.ts'
import type { EventDraft, QueryArguments, Row, StoredRow, Table, TableChange } from '../core/table.ts'
import { lldpTable } from './lldp.ts'

/** Physical ports. `module` is the transceiver type, `empty`, `RJ45`, or null if it is not reported. */
export const physicalPortTable: Table = {
  name: 'port',
  fields: [
    ...['interface', 'state', 'speed', 'autoneg', 'module', 'vendor', 'model', 'serial'],
    ...['transceiver', 'connector', 'length'],
  ],
  keys: ['interface'],
  shows: [
    {
      name: 'interfaces-physical',
      usage: `show interfaces physical [<physical-port>] [empty|plugged] [peer|module] [vendor <vendor>|model <model>] ${COMMON_QUERY_USAGE}`,
      summary: 'physical ports with their speed, transceiver modules and peers',
      columns: toColumns(
        'Hostname',
        'Interface',
        'State',
        'Speed?',
        'AutoNeg?',
        'Module?',
        'Vendor?',
        'Model?',
        'Last Changed',
      ),
      views: {
        peer: {
          joins: [lldpTable],
          columns: toColumns('Hostname', 'Interface', 'Peer Hostname?', 'Peer Interface?', 'State', {
            header: 'Message',
            cell: ({ row }) => explainMissingPeer(row),
          }),
        },
        module: {
          columns: toColumns(
            'Hostname',
            'Interface',
            'Module?',
            'Vendor?',
            'Model?',
            'Serial?',
            'Transceiver?',
            'Connector?',
            'Length?',
            'Last Changed',
          ),
        },
      },
      filter: buildFilter,
    },
  ],
  toEvent,
}

/** Some drivers report an unknown speed as -1 in an unsigned 16-bit or 32-bit field. */
const UNKNOWN_SPEEDS = [2 ** 16 - 1, 2 ** 32 - 1]

export const isKnownSpeed = (megabits: number): boolean =>
  Number.isFinite(megabits) && megabits > 0 && !UNKNOWN_SPEEDS.includes(megabits)

/** @param megabits the speed in Mbit/s; -1 or NaN without a link */
export function formatSpeed(megabits: number): string | null {
  if (!isKnownSpeed(megabits)) return null
  return megabits >= 1000 ? `${megabits / 1000}G` : `${megabits}M`
}

function buildFilter(args: QueryArguments): (stored: StoredRow) => boolean {
  const name = createNameFilter(args, 'physical-port')
  const lower = (text: unknown) => (typeof text === 'string' ? text.toLowerCase() : undefined)
  const vendor = lower(getStringArgument(args, 'vendor'))
  const model = lower(getStringArgument(args, 'model'))
  return ({ row }) =>
    name(row.interface) &&
    matchesFilter(vendor, lower(row.vendor)) &&
    matchesFilter(model, lower(row.model)) &&
    (!args.empty || row.module === 'empty') &&
    (!args.plugged || (row.module !== 'empty' && row.module !== null))
}

function explainMissingPeer(row: Row): string {
  if (row.peerHostname) return ''
  return row.module === 'empty' ? 'Port cage empty' : 'Peer port unknown'
}

function toEvent(change: TableChange): EventDraft | undefined {
  const name = formatFieldForEvent(change.after, 'interface')
  const module = getFieldChange(change, 'module')
  if (name === undefined || !module) return undefined
  const event = createEventBuilder('Port', `PORT: ${truncatePrintable(change.hostname)} ${name}`, name)
  const details = ['vendor', 'model', 'serial']
    .flatMap((field) => formatFieldForEvent(change.after, field) ?? [])
    .join(' ')
  if (module.to === 'empty') return event('WARNING', `unplugged: the ${module.from} module is gone`)
  const text = `${module.to} module${details ? ` (${details})` : ''}`
  if (module.from === 'empty') return event('INFO', `plugged: ${text}`, true)
  return event('INFO', `another module is plugged: ${text} for ${module.from}`)
}
