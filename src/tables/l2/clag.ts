import { naturalCompare } from '../../text/format/natural-sort.ts'
import { subtractList } from '../../text/parse/difference.ts'
import { column, hostname, lastChanged } from '../core/columns.ts'
import { changed, type Tell, teller, told, truncatePrintable } from '../core/event-builder.ts'
import { THEN } from '../core/filters.ts'
import { type Item, jsonOf, objectOf, textOf, unexpected } from '../core/json.ts'
import { scriptSource } from '../core/script.ts'
import type { Change, Column, Happening, Row, Show, Table } from '../core/table.ts'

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
const own: Column = { head: hostname.head, cell: (stored) => marked(stored.hostname, stored.row.role) }
const peer: Column = { head: 'Peer', cell: ({ row }) => (row.peer ? marked(row.peer, row.peerRole) : '-') }

/**
 * Switches that are one to those behind them (MLAG). `dual` has the bonds and VNIs that both switches have,
 * `single` those that only this one has, `down` those that clagd keeps down, each with the reason if it says
 * one.
 */
export const clag: Table = {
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
  happening,
}

/** Operators know them by both names. */
function showOf(name: string): Show {
  return {
    name,
    usage: `show ${name} ${THEN} [count] [json]`,
    summary: 'MLAG pairs: whether the peers see each other, and which bonds both have',
    columns: [
      own,
      peer,
      column('SysMac', 'sysMac'),
      column('State', 'state'),
      column('Backup', 'backup', 'n/a'),
      { head: '#Bonds', cell: ({ row }) => String(['dual', 'single', 'down'].flatMap(listIn(row)).length) },
      { head: '#Dual', cell: ({ row }) => String(listIn(row)('dual').length) },
      lastChanged,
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
  const answer = jsonOf(lines.filter((line) => !isNote(line)).join('\n'), source.argv)
  if (typeof answer !== 'object' || answer === null || Array.isArray(answer))
    throw unexpected(source.argv, 'something that is not an object')
  const status = objectOf(answer as Item, 'status')
  const sysMac = textOf(status, 'sysMac')
  if (sysMac === undefined) {
    if (Object.keys(answer).length === 0) return []
    throw unexpected(source.argv, 'a status without "sysMac"')
  }
  const ports = Object.entries(objectOf(answer as Item, 'clagIntfs'))
    .map(([name, port]) => ({ name, state: textOf({ port: undefined, ...(port as Item) }, 'status') }))
    .sort((a, b) => naturalCompare(a.name, b.name))
  const named = (fits: (state: string | undefined) => boolean) => ports.filter(({ state }) => fits(state))
  const peerInterface = textOf(status, 'peerIf') ?? null
  return [
    {
      sysMac,
      role: textOf(status, 'ourRole') ?? null,
      state: status.peerAlive === true ? 'up' : 'down',
      peer: heardOn(peerInterface?.split('.')[0], lines) ?? textOf(status, 'peerIp') ?? null,
      peerRole: textOf(status, 'peerRole') ?? null,
      peerInterface,
      peerIp: textOf(status, 'peerIp') ?? null,
      backup: textOf(status, 'backupIp') ? (status.backupActive === true ? 'up' : 'down') : null,
      backupIp: textOf(status, 'backupIp') || null,
      anycastIp: textOf(status, 'vxlanAnycast') ?? null,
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

function happening(change: Change): Happening | undefined {
  const host = truncatePrintable(change.hostname)
  const tell = (about: string) => teller('ClagSession', `CLAG: ${host}`, about)
  const was = told(change.before, 'state')
  if (was === undefined) return undefined
  if (!change.after)
    return tell('peer')('WARNING', `is no part of a pair any more: clagd does not run; its state was ${was}`)
  const state = changed(change, 'state')
  const other = told(change.after, 'peer') ?? told(change.before, 'peer') ?? 'the peer'
  if (state?.to === 'up') return tell('peer')('INFO', `${other} is there again`, true)
  if (state)
    return tell('peer')(
      'ERROR',
      `${other} is lost: it does not answer on the peer link${
        told(change.after, 'backup') === 'up' ? ', but by its backup address' : ''
      }`,
    )
  return bondHappening(change, other, tell('bonds'))
}

/** Bonds that lose their links to one of the two, or have them back. */
function bondHappening({ before, after }: Change, peer: string, tell: Tell): Happening | undefined {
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
