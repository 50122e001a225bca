import { fieldColumn, hostnameColumn, lastChangedColumn } from '../core/columns.ts'
import { uniqueRows } from '../core/dedupe.ts'
import { createNameFilter, TIME_ARGS_USAGE } from '../core/filters.ts'
import {
  getObjects,
  getString,
  type JsonObject,
  parseJsonOutput,
  unexpectedOutputError,
} from '../core/json.ts'
import { EVERY_SECOND_POLL, scriptSource } from '../core/script.ts'
import type { Row, Table } from '../core/table.ts'

/**
 * json0 is the form that lldpd's manual promises to keep: every value a list of objects. An lldpcli before
 * 0.9.8 does not know it, and prints for people; it is asked for `json` then.
 */
const source = scriptSource(
  'lldpcli',
  `command -v lldpcli >/dev/null || exit 127
out=$(lldpcli -f json0 show neighbors) || exit
case $out in
  *'{'*) printf '%s\\n' "$out" ;;
  *) exec lldpcli -f json show neighbors ;;
esac`,
  {
    ...EVERY_SECOND_POLL,
    // lldpd waits for a second before it acts on what the kernel says of links.
    dependsOn: { table: 'link', ms: 1100 },
    // A neighbour is heard when it speaks, and that may be long after the link came up.
    watch: { argv: ['lldpcli', '-f', 'keyvalue', 'watch'], socket: '/run/lldpd.socket' },
  },
)
const LABEL = ['lldpcli', '-f', 'json0', 'show', 'neighbors']
const keys = ['interface', 'peerHostname', 'peerInterface']

/** Who is at the other end of the cable, as lldpd heard it. */
export const lldpTable: Table = {
  name: 'lldp',
  sources: [source],
  fields: keys,
  keys,
  parse: ([output]) => (output === undefined ? [] : uniqueRows(keys, parseLldpNeighbors(output))),
  shows: [
    {
      name: 'lldp',
      usage: `show lldp [<remote-physical-interface>] ${TIME_ARGS_USAGE} [count] [json]`,
      summary: 'LLDP neighbors',
      columns: [
        hostnameColumn,
        fieldColumn('Interface', 'interface'),
        fieldColumn('Peer Hostname', 'peerHostname'),
        fieldColumn('Peer Interface', 'peerInterface'),
        lastChangedColumn,
      ],
      filter: (args) => {
        const name = createNameFilter(args, 'remote-physical-interface')
        return ({ row }) => name(row.interface)
      },
    },
  ],
}

function parseLldpNeighbors(output: string): Row[] {
  const response = parseJsonOutput(output, LABEL)
  if (typeof response !== 'object' || response === null || !('lldp' in response))
    throw unexpectedOutputError(LABEL, 'missing the "lldp" key')
  const interfaces = toObjects(response.lldp).flatMap((part) => toNamedObjects(part.interface, 'port'))
  const rows = interfaces.flatMap((neighbor) => {
    const name = toText(neighbor.name)
    const chassis = toNamedObjects(neighbor.chassis, 'id')[0] ?? {}
    const peerName = getPeerHostname(chassis)
    if (name === '' || peerName === '') return []
    return [
      { interface: name, peerHostname: peerName, peerInterface: getPeerInterface(toObject(neighbor.port)) },
    ]
  })
  if (rows.length === 0 && interfaces.length > 0)
    throw unexpectedOutputError(
      LABEL,
      `missing the interface name or chassis in ${JSON.stringify(interfaces[0]).slice(0, 60)}`,
    )
  return rows
}

/** A neighbour need not tell its name; its chassis is always identified. */
function getPeerHostname(chassis: JsonObject): string {
  return toText(chassis.name) || toText(chassis.id)
}

/**
 * Most switches give the interface's name as the port's identity, some (SONiC) as an identity of their own
 * making. Hosts give a MAC address, and others a number, with the name as description; elsewhere that is what
 * an operator wrote there.
 */
function getPeerInterface(port: JsonObject): string {
  const id = toText(port.id)
  const type = getString(toObject(port.id), 'type')
  const isName = type === 'ifname' || (type === 'local' && /[g-z]/i.test(id) && !/^0x/i.test(id))
  return isName ? id : toText(port.descr) || id
}

/** What json0 has as a list of objects, and json as an object if there is one of it. */
function toObjects(value: unknown): JsonObject[] {
  const list: unknown[] = Array.isArray(value) ? value : [value]
  return getObjects({ list }, 'list')
}

function toObject(value: unknown): JsonObject {
  return toObjects(value)[0] ?? {}
}

/** Where json0 has an object with a `name`, json has one under its name; `known`: a field that each has. */
function toNamedObjects(value: unknown, markerField: string): JsonObject[] {
  return toObjects(value).flatMap((item) => {
    if (markerField in item || 'name' in item) return [item]
    return Object.entries(item).flatMap(([name, entry]) =>
      toObjects(entry).map((inner) => ({ name, ...inner })),
    )
  })
}

/** `"text"`, `{"value": "text"}`, or a list of them, of which the first counts. */
function toText(field: unknown): string {
  const first: unknown = Array.isArray(field) ? field[0] : field
  return typeof first === 'string' ? first : (getString(toObject(first), 'value') ?? '')
}
