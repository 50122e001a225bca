import { truncatePrintable } from '../../base/text/format/table.ts'
import { subtractList } from '../../base/text/parse/subtract-list.ts'
import { fieldColumn, hostnameColumn, toColumns } from '../core/columns.ts'
import {
  createEventBuilder,
  type EventBuilder,
  formatFieldForEvent,
  getFieldChange,
} from '../core/event-builder.ts'
import { COMMON_QUERY_USAGE } from '../core/filters.ts'
import type { Column, EventDraft, Row, Table, TableChange, TableQuerySpec } from '../core/table.ts'

/** Appends `(P)` to the name of the primary switch. */
const markPrimary = (name: unknown, role: unknown) => `${name}${role === 'primary' ? '(P)' : ''}`
const localColumn: Column = {
  header: hostnameColumn.header,
  parts: ['hostname', 'role'],
  cell: (stored) => markPrimary(stored.hostname, stored.row.role),
}
const peer: Column = {
  header: 'Peer',
  cell: ({ row }) => (row.peer ? markPrimary(row.peer, row.peerRole) : '-'),
}

/**
 * MLAG pairs. `dual` lists the bonds and VNIs that are up on both switches, `single` those up only on this
 * one, and `down` those that clagd holds down, with the reason if known.
 */
export const clagTable: Table = {
  name: 'clag',
  fields: [
    ...['sysMac', 'role', 'state', 'peer', 'peerRole', 'peerInterface', 'peerIp', 'backup', 'backupIp'],
    ...['anycastIp', 'dual', 'single', 'down'],
  ],
  types: { list: ['dual', 'single', 'down'] },
  formats: { dual: 'count' },
  keys: ['sysMac'],
  shows: [createQuerySpec('clag'), createQuerySpec('mlag')],
  toEvent,
}

/** Creates the query under one of its two names, `clag` and `mlag`. */
function createQuerySpec(name: string): TableQuerySpec {
  return {
    name,
    usage: `show ${name} ${COMMON_QUERY_USAGE}`,
    summary: 'MLAG pairs with their peer state and dual-connected bonds',
    columns: toColumns(
      localColumn,
      peer,
      fieldColumn('SysMac', 'sysMac'),
      'State',
      fieldColumn('Backup', 'backup', 'n/a'),
      { header: '#Bonds', cell: ({ row }) => String(getList(row, 'dual', 'single', 'down').length) },
      { header: '#Dual', cell: ({ row }) => String(getList(row, 'dual').length) },
      'Last Changed',
    ),
  }
}

function getList(row: Row | undefined, ...fields: string[]): string[] {
  return fields.flatMap((field) => (Array.isArray(row?.[field]) ? (row[field] as string[]) : []))
}

function toEvent(change: TableChange): EventDraft | undefined {
  const prefix = `CLAG: ${truncatePrintable(change.hostname)}`
  const event = createEventBuilder('ClagSession', prefix, 'peer')
  const previous = formatFieldForEvent(change.before, 'state')
  if (previous === undefined) return undefined
  if (!change.after)
    return event('WARNING', `is no part of a pair any more: clagd is not running; its state was ${previous}`)
  const state = getFieldChange(change, 'state')
  const peerName =
    formatFieldForEvent(change.after, 'peer') ?? formatFieldForEvent(change.before, 'peer') ?? 'the peer'
  if (!state) return toBondEvent(change, peerName, createEventBuilder('ClagSession', prefix, 'bonds'))
  if (state.to === 'up') return event('INFO', `${peerName} is there again`, true)
  const backup =
    formatFieldForEvent(change.after, 'backup') === 'up' ? ', but its backup IP is reachable' : ''
  return event('ERROR', `${peerName} is lost: no response on the peer link${backup}`)
}

/** Reports bonds that become singly connected, and the return to all bonds being dual-connected. */
function toBondEvent(change: TableChange, peer: string, event: EventBuilder): EventDraft | undefined {
  const { before, after } = change
  const single = new Set(getList(after, 'single'))
  const lost = subtractList(getList(before, 'dual'), getList(after, 'dual')).filter((name) =>
    single.has(name),
  )
  const names = truncatePrintable(lost.join(' '))
  if (lost.length > 0)
    return event('WARNING', `${names} is connected to this switch alone, and not to ${peer}`)
  const isAllDual = (row: Row | undefined) => getList(row, 'single', 'down').length === 0
  if (isAllDual(before) || !isAllDual(after)) return undefined
  return event('INFO', `every bond is connected to ${peer}, too`, true)
}
