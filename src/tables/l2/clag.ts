import { truncatePrintable } from '../../text/format/table.ts'
import { subtractList } from '../../text/parse/difference.ts'
import { fieldColumn, fieldColumns, hostnameColumn, lastChangedColumn } from '../core/columns.ts'
import { createEventBuilder, type EventBuilder, fieldChange, fieldText } from '../core/event-builder.ts'
import { TIME_ARGS_USAGE } from '../core/filters.ts'
import type { Column, EventDraft, Row, Table, TableChange, TableQuerySpec } from '../core/table.ts'

/** Appends `(P)` to the name of the primary switch. */
const markPrimary = (name: unknown, role: unknown) => `${name}${role === 'primary' ? '(P)' : ''}`
const localColumn: Column = {
  header: hostnameColumn.header,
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
  keys: ['sysMac'],
  shows: [createQuerySpec('clag'), createQuerySpec('mlag')],
  toEvent,
}

/** Creates the query under one of its two names, `clag` and `mlag`. */
function createQuerySpec(name: string): TableQuerySpec {
  return {
    name,
    usage: `show ${name} ${TIME_ARGS_USAGE} [count] [json]`,
    summary: 'MLAG pairs with their peer state and dual-connected bonds',
    columns: [
      localColumn,
      peer,
      fieldColumn('SysMac', 'sysMac'),
      ...fieldColumns('State'),
      fieldColumn('Backup', 'backup', 'n/a'),
      {
        header: '#Bonds',
        cell: ({ row }) => String(['dual', 'single', 'down'].flatMap(listGetter(row)).length),
      },
      { header: '#Dual', cell: ({ row }) => String(listGetter(row)('dual').length) },
      lastChangedColumn,
    ],
  }
}

const listGetter = (row: Row | undefined) => (field: string) => {
  const value = row?.[field]
  return Array.isArray(value) ? (value as readonly string[]) : []
}

function toEvent(change: TableChange): EventDraft | undefined {
  const host = truncatePrintable(change.hostname)
  const event = (about: string) => createEventBuilder('ClagSession', `CLAG: ${host}`, about)
  const previous = fieldText(change.before, 'state')
  if (previous === undefined) return undefined
  if (!change.after)
    return event('peer')(
      'WARNING',
      `is no part of a pair any more: clagd does not run; its state was ${previous}`,
    )
  const state = fieldChange(change, 'state')
  const peerName = fieldText(change.after, 'peer') ?? fieldText(change.before, 'peer') ?? 'the peer'
  if (state?.to === 'up') return event('peer')('INFO', `${peerName} is there again`, true)
  if (state)
    return event('peer')(
      'ERROR',
      `${peerName} is lost: no response on the peer link${
        fieldText(change.after, 'backup') === 'up' ? ', but its backup IP is reachable' : ''
      }`,
    )
  return toBondEvent(change, peerName, event('bonds'))
}

/** Reports bonds that become singly connected, and the return to all bonds being dual-connected. */
function toBondEvent(
  { before, after }: TableChange,
  peer: string,
  event: EventBuilder,
): EventDraft | undefined {
  const [previousDual, currentList] = [listGetter(before)('dual'), listGetter(after)]
  const single = new Set(currentList('single'))
  const lost = subtractList(previousDual, currentList('dual')).filter((name) => single.has(name))
  if (lost.length > 0)
    return event(
      'WARNING',
      `${truncatePrintable(lost.join(' '))} is connected to this switch alone, and not to ${peer}`,
    )
  const countNotDual = (row: Row | undefined) =>
    [...listGetter(row)('single'), ...listGetter(row)('down')].length
  return countNotDual(before) > 0 && countNotDual(after) === 0
    ? event('INFO', `every bond is connected to ${peer}, too`, true)
    : undefined
}
