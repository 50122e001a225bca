import { naturalCompare } from '../../text/format/natural-sort.ts'
import { subtractList } from '../../text/parse/difference.ts'
import { fieldColumn, hostnameColumn, lastChangedColumn } from '../core/columns.ts'
import {
  createEventBuilder,
  type EventBuilder,
  fieldChange,
  fieldText,
  truncatePrintable,
} from '../core/event-builder.ts'
import { TIME_ARGS_USAGE } from '../core/filters.ts'
import {
  getObject,
  getString,
  type JsonObject,
  parseJsonOutput,
  unexpectedOutputError,
} from '../core/json.ts'
import { scriptSource } from '../core/script.ts'
import type { Column, EventDraft, Row, Table, TableChange, TableQuerySpec } from '../core/table.ts'

/**
 * Of clagd, then the members of bonds and the neighbours that lldpd hears: clagd knows its peer by an address
 * alone. Without LLDP that has to do.
 */
const source = scriptSource(
  'clagctl',
  `command -v clagctl >/dev/null || exit 127
if out=$(clagctl -j); then printf '%s\\n' "$out"
elif systemctl is-active --quiet clagd; then exit 1
else echo '{}'
fi
grep -sH . /sys/class/net/*/bonding/slaves
lldpcli -f keyvalue show neighbors 2>/dev/null | grep '\\.chassis\\.name='
:`,
)
/** The lines after the JSON. */
const MEMBERS = /^\/sys\/class\/net\/([^/]+)\/bonding\/slaves:(.*)$/
const HEARD = /^lldp\.(.+)\.chassis\.name=(.*)$/

/** A name, with `(P)` behind that of the primary. */
const marked = (name: unknown, role: unknown) => `${name}${role === 'primary' ? '(P)' : ''}`
const own: Column = {
  header: hostnameColumn.header,
  cell: (stored) => marked(stored.hostname, stored.row.role),
}
const peer: Column = { header: 'Peer', cell: ({ row }) => (row.peer ? marked(row.peer, row.peerRole) : '-') }

/**
 * Switches that are one to those behind them (MLAG). `dual` has the bonds and VNIs that both switches have,
 * `single` those that only this one has, `down` those that clagd keeps down, each with the reason if it says
 * one.
 */
export const clagTable: Table = {
  name: 'clag',
  sources: [source],
  fields: [
    ...['sysMac', 'role', 'state', 'peer', 'peerRole', 'peerInterface', 'peerIp', 'backup', 'backupIp'],
    ...['anycastIp', 'dual', 'single', 'down'],
  ],
  types: { list: ['dual', 'single', 'down'] },
  keys: ['sysMac'],
  parse: ([output]) => (output === undefined ? [] : clagRows(output)),
  shows: [showOf('clag'), showOf('mlag')],
  toEvent: happening,
}

/** Operators know them by both names. */
function showOf(name: string): TableQuerySpec {
  return {
    name,
    usage: `show ${name} ${TIME_ARGS_USAGE} [count] [json]`,
    summary: 'MLAG pairs with their peer state and dual-connected bonds',
    columns: [
      own,
      peer,
      fieldColumn('SysMac', 'sysMac'),
      fieldColumn('State', 'state'),
      fieldColumn('Backup', 'backup', 'n/a'),
      { header: '#Bonds', cell: ({ row }) => String(['dual', 'single', 'down'].flatMap(listIn(row)).length) },
      { header: '#Dual', cell: ({ row }) => String(listIn(row)('dual').length) },
      lastChangedColumn,
    ],
  }
}

const listIn = (row: Row | undefined) => (field: string) => {
  const value = row?.[field]
  return Array.isArray(value) ? (value as readonly string[]) : []
}

function clagRows(output: string): Row[] {
  const lines = output.split('\n')
  const isNote = (line: string) => MEMBERS.test(line) || HEARD.test(line)
  const answer = parseJsonOutput(lines.filter((line) => !isNote(line)).join('\n'), source.argv)
  if (typeof answer !== 'object' || answer === null || Array.isArray(answer))
    throw unexpectedOutputError(source.argv, 'expected a JSON object')
  const status = getObject(answer as JsonObject, 'status')
  const sysMac = getString(status, 'sysMac')
  if (sysMac === undefined) {
    if (Object.keys(answer).length === 0) return []
    throw unexpectedOutputError(source.argv, 'missing "sysMac" in the status')
  }
  const ports = Object.entries(getObject(answer as JsonObject, 'clagIntfs'))
    .map(([name, port]) => ({
      name,
      state: getString({ port: undefined, ...(port as JsonObject) }, 'status'),
    }))
    .sort((a, b) => naturalCompare(a.name, b.name))
  const named = (fits: (state: string | undefined) => boolean) => ports.filter(({ state }) => fits(state))
  const peerInterface = getString(status, 'peerIf') ?? null
  return [
    {
      sysMac,
      role: getString(status, 'ourRole') ?? null,
      state: status.peerAlive === true ? 'up' : 'down',
      peer: heardOn(peerInterface?.split('.')[0], lines) ?? getString(status, 'peerIp') ?? null,
      peerRole: getString(status, 'peerRole') ?? null,
      peerInterface,
      peerIp: getString(status, 'peerIp') ?? null,
      backup: getString(status, 'backupIp') ? (status.backupActive === true ? 'up' : 'down') : null,
      backupIp: getString(status, 'backupIp') || null,
      anycastIp: getString(status, 'vxlanAnycast') ?? null,
      dual: named((state) => state === 'dual').map(({ name }) => name),
      single: named((state) => state === 'single').map(({ name }) => name),
      down: named((state) => state !== 'dual' && state !== 'single').map(({ name, state }) =>
        state === undefined ? name : `${name} ${state}`,
      ),
    },
  ]
}

/** Who is heard on a bond's members, or on a port. */
function heardOn(port: string | undefined, lines: readonly string[]): string | undefined {
  const members = lines.flatMap((line) => {
    const [, bond, names = ''] = MEMBERS.exec(line) ?? []
    return bond !== undefined && bond === port ? names.split(' ') : []
  })
  const heard = lines.flatMap((line) => {
    const [, on = '', name = ''] = HEARD.exec(line) ?? []
    return on !== '' && (members.includes(on) || on === port) ? [name] : []
  })
  return heard[0] || undefined
}

function happening(change: TableChange): EventDraft | undefined {
  const host = truncatePrintable(change.hostname)
  const tell = (about: string) => createEventBuilder('ClagSession', `CLAG: ${host}`, about)
  const was = fieldText(change.before, 'state')
  if (was === undefined) return undefined
  if (!change.after)
    return tell('peer')('WARNING', `is no part of a pair any more: clagd does not run; its state was ${was}`)
  const state = fieldChange(change, 'state')
  const other = fieldText(change.after, 'peer') ?? fieldText(change.before, 'peer') ?? 'the peer'
  if (state?.to === 'up') return tell('peer')('INFO', `${other} is there again`, true)
  if (state)
    return tell('peer')(
      'ERROR',
      `${other} is lost: no response on the peer link${
        fieldText(change.after, 'backup') === 'up' ? ', but its backup IP is reachable' : ''
      }`,
    )
  return bondHappening(change, other, tell('bonds'))
}

/** Bonds that lose their links to one of the two, or have them back. */
function bondHappening(
  { before, after }: TableChange,
  peer: string,
  tell: EventBuilder,
): EventDraft | undefined {
  const [dual, now] = [listIn(before)('dual'), listIn(after)]
  const single = new Set(now('single'))
  const lost = subtractList(dual, now('dual')).filter((name) => single.has(name))
  if (lost.length > 0)
    return tell(
      'WARNING',
      `${truncatePrintable(lost.join(' '))} is connected to this switch alone, and not to ${peer}`,
    )
  const alone = (row: Row | undefined) => [...listIn(row)('single'), ...listIn(row)('down')].length
  return alone(before) > 0 && alone(after) === 0
    ? tell('INFO', `every bond is connected to ${peer}, too`, true)
    : undefined
}
