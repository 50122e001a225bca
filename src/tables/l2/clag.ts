import { naturalCompare } from '../../text/format/natural-sort.ts'
import { truncatePrintable } from '../../text/format/table.ts'
import { subtractList } from '../../text/parse/difference.ts'
import { fieldColumn, hostnameColumn, lastChangedColumn } from '../core/columns.ts'
import { createEventBuilder, type EventBuilder, fieldChange, fieldText } from '../core/event-builder.ts'
import { TIME_ARGS_USAGE } from '../core/filters.ts'
import { getObject, getString, parseJsonOutput, unexpectedOutputError } from '../core/json.ts'
import { scriptSource } from '../core/source.ts'
import type {
  Column,
  EventDraft,
  JsonObject,
  Row,
  Table,
  TableChange,
  TableQuerySpec,
} from '../core/table.ts'

/**
 * Prints the clagd status, then bond members and LLDP neighbors. clagd knows its peer only by IP address, so
 * LLDP supplies the hostname when it is available.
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
/** The formats of the lines that follow the JSON. */
const BOND_MEMBERS_LINE = /^\/sys\/class\/net\/([^/]+)\/bonding\/slaves:(.*)$/
const LLDP_NEIGHBOR_LINE = /^lldp\.(.+)\.chassis\.name=(.*)$/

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
  sources: [source],
  fields: [
    ...['sysMac', 'role', 'state', 'peer', 'peerRole', 'peerInterface', 'peerIp', 'backup', 'backupIp'],
    ...['anycastIp', 'dual', 'single', 'down'],
  ],
  types: { list: ['dual', 'single', 'down'] },
  keys: ['sysMac'],
  parse: ([output]) => (output === undefined ? [] : parseClagStatus(output)),
  shows: [createQuerySpec('clag'), createQuerySpec('mlag')],
  toEvent: toEvent,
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
      fieldColumn('State', 'state'),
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

function parseClagStatus(output: string): Row[] {
  const lines = output.split('\n')
  const isExtraLine = (line: string) => BOND_MEMBERS_LINE.test(line) || LLDP_NEIGHBOR_LINE.test(line)
  const response = parseJsonOutput(lines.filter((line) => !isExtraLine(line)).join('\n'), source)
  if (typeof response !== 'object' || response === null || Array.isArray(response))
    throw unexpectedOutputError(source, 'expected a JSON object')
  const status = getObject(response as JsonObject, 'status')
  const sysMac = getString(status, 'sysMac')
  if (sysMac === undefined) {
    if (Object.keys(response).length === 0) return []
    throw unexpectedOutputError(source, 'missing "sysMac" in the status')
  }
  const ports = Object.entries(getObject(response as JsonObject, 'clagIntfs'))
    .map(([name, port]) => ({
      name,
      state: getString({ port: undefined, ...(port as JsonObject) }, 'status'),
    }))
    .sort((a, b) => naturalCompare(a.name, b.name))
  const portsWhere = (matches: (state: string | undefined) => boolean) =>
    ports.filter(({ state }) => matches(state))
  const peerInterface = getString(status, 'peerIf') ?? null
  return [
    {
      sysMac,
      role: getString(status, 'ourRole') ?? null,
      state: status.peerAlive === true ? 'up' : 'down',
      peer: findLldpPeer(peerInterface?.split('.')[0], lines) ?? getString(status, 'peerIp') ?? null,
      peerRole: getString(status, 'peerRole') ?? null,
      peerInterface,
      peerIp: getString(status, 'peerIp') ?? null,
      backup: getString(status, 'backupIp') ? (status.backupActive === true ? 'up' : 'down') : null,
      backupIp: getString(status, 'backupIp') || null,
      anycastIp: getString(status, 'vxlanAnycast') ?? null,
      dual: portsWhere((state) => state === 'dual').map(({ name }) => name),
      single: portsWhere((state) => state === 'single').map(({ name }) => name),
      down: portsWhere((state) => state !== 'dual' && state !== 'single').map(({ name, state }) =>
        state === undefined ? name : `${name} ${state}`,
      ),
    },
  ]
}

/** Returns the LLDP neighbor on a port, or on the members of a bond. */
function findLldpPeer(port: string | undefined, lines: readonly string[]): string | undefined {
  const members = lines.flatMap((line) => {
    const [, bond, names = ''] = BOND_MEMBERS_LINE.exec(line) ?? []
    return bond !== undefined && bond === port ? names.split(' ') : []
  })
  const peers = lines.flatMap((line) => {
    const [, on = '', name = ''] = LLDP_NEIGHBOR_LINE.exec(line) ?? []
    return on !== '' && (members.includes(on) || on === port) ? [name] : []
  })
  return peers[0] || undefined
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
