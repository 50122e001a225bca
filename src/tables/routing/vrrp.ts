import { truncatePrintable } from '../../base/text/format/table.ts'
import { toColumns } from '../core/columns.ts'
import { createEventBuilder, formatFieldForEvent, getFieldChange } from '../core/event-builder.ts'
import { COMMON_QUERY_USAGE, createNameFilter } from '../core/filters.ts'
import { type EventDraft, type Row, type Table, type TableChange, toListItems } from '../core/table.ts'

const keys = ['interface', 'vrid', 'family', 'daemon']

/**
 * The virtual routers in which a node takes part. `daemon` is `vrrpd` or `keepalived`, and `family` is `ipv4`
 * or `ipv6`. `state` is `master`, `backup`, `fault` (it cannot take part), `stopped` (keepalived does not
 * run), `shutdown` (by configuration) or `unknown` (keepalived runs it, and no address shows its role).
 * `addresses` have no prefix length. `interval` is in milliseconds.
 */
export const vrrpTable: Table = {
  name: 'vrrp',
  fields: [...keys, 'vrf', 'name', 'state', 'priority', 'addresses', 'interval'],
  types: { integer: ['vrid', 'priority', 'interval'], list: ['addresses'] },
  formats: { interval: 'milliseconds' },
  keys,
  shows: [
    {
      name: 'vrrp',
      usage: `show vrrp [<remote-interface>] ${COMMON_QUERY_USAGE}`,
      summary: 'VRRP routers of FRR and keepalived with their state, priority and virtual addresses',
      columns: toColumns(
        ...['Hostname', 'Interface', 'VRID', 'State', 'Priority'],
        { header: 'Addresses', field: 'addresses', cell: ({ row }) => toListItems(row.addresses).join(', ') },
        ...['Daemon', 'Last Changed'],
      ),
      filter: (args) => {
        const name = createNameFilter(args, 'remote-interface')
        return ({ row }) => name(row.interface) || toListItems(row.addresses).some(name)
      },
    },
  ],
  toEvent,
}

/** Explains each state in which a router cannot take over. */
export const VRRP_FAULTS: ReadonlyMap<unknown, string> = new Map([
  ['fault', 'the router cannot take part: its interface is down or not set up'],
  ['stopped', 'keepalived is not running'],
])

/** True for a virtual router's interface that is down. FRR keeps it so, with its addresses, on a backup. */
export const isStandbyVrrpLink = (link: Row | undefined): boolean =>
  link?.type === 'macvlan' && link.state !== 'up' && /^00:00:5e:00:0[12]:/.test(String(link.macAddress))

/** A failover is what VRRP is for, so it is INFO. */
function toEvent(change: TableChange): EventDraft | undefined {
  const row = change.after ?? change.before
  const name = formatFieldForEvent(row, 'interface')
  const vrid = formatFieldForEvent(row, 'vrid')
  const previous = formatFieldForEvent(change.before, 'state')
  if (name === undefined || vrid === undefined || previous === undefined) return undefined
  const about = `${name} VRID ${vrid}${row?.family === 'ipv6' ? ' (IPv6)' : ''}`
  const event = createEventBuilder('VRRP', `VRRP: ${truncatePrintable(change.hostname)} ${about}`, about)
  if (!change.after) return event('INFO', `is gone; it was ${previous}`, true)
  const state = getFieldChange(change, 'state')
  if (!state) return undefined
  const text = `state changed from ${state.from} to ${state.to}`
  const fault = VRRP_FAULTS.get(state.to)
  return fault ? event('ERROR', `${text}: ${fault}`) : event('INFO', text, VRRP_FAULTS.has(state.from))
}
