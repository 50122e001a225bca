import { isJsonObject } from '../../../base/text/parse/json.ts'
import {
  defineScriptSource,
  type ExecSource,
  type JsonObject,
  POLL_EVERY_OTHER_CYCLE,
} from '../../../tables/core/source-definitions.ts'
import type { Row } from '../../../tables/core/table.ts'
import { lldpTable } from '../../../tables/link/lldp.ts'
import { parseJsonOutput, truncateOutputForError, unexpectedOutputError } from '../core/json.ts'
import { getString } from '../core/json-getters.ts'
import { defineLinuxTable, whenAllSilent } from '../core/linux-table.ts'
import { parseEachEntry } from '../core/skipped-entries.ts'

/**
 * Uses `json0`, the format that lldpd documents as stable. lldpcli before 0.9.8 does not support it and
 * prints plain text, so the script falls back to `json`.
 */
const source: ExecSource = {
  ...defineScriptSource(
    'lldpcli',
    `command -v lldpcli >/dev/null || exit 127
out=$(lldpcli -f json0 show neighbors) || exit
case $out in
  *'{'*) printf '%s\\n' "$out" ;;
  *) exec lldpcli -f json show neighbors ;;
esac`,
    {
      ...POLL_EVERY_OTHER_CYCLE,
      // lldpd waits one second before it acts on a link change.
      dependsOn: { table: 'link', ms: 1100 },
      // A neighbor appears with its first advertisement, which can be long after the link comes up.
      watch: { argv: ['lldpcli', '-f', 'keyvalue', 'watch'], socket: '/run/lldpd.socket' },
    },
  ),
  subject: 'lldpd',
}
const LABEL = 'lldpcli -f json0 show neighbors'

export const linuxLldpTable = defineLinuxTable(lldpTable, {
  sources: [source],
  findUnanswered: whenAllSilent('host-sockets'),
  parse: ([output]) => (output === undefined ? [] : parseLldpNeighbors(output)),
})

function parseLldpNeighbors(output: string): Row[] {
  const response = parseLldpJson(output)
  if (!isJsonObject(response) || !('lldp' in response || Object.keys(response).length === 0))
    throw unexpectedOutputError(LABEL, 'missing the "lldp" key')
  const interfaces = toObjects(response.lldp).flatMap((part) => toNamedObjects(part.interface, 'port'))
  return parseEachEntry(interfaces, (neighbor) => {
    const name = toText(neighbor.name)
    const chassis = toNamedObjects(neighbor.chassis, 'id')[0] ?? {}
    // The system name is optional in LLDP; the chassis ID is mandatory.
    const peerName = toText(chassis.name) || toText(chassis.id)
    if (name === '' || peerName === '') {
      const sample = truncateOutputForError(JSON.stringify(neighbor))
      throw unexpectedOutputError(LABEL, `missing the name or chassis in ${sample}`)
    }
    const port = toObject(neighbor.port)
    const ids = { peerPortId: toText(port.id) || null, peerChassisId: toText(chassis.id) || null }
    const peer = { peerHostname: peerName, peerInterface: getPeerInterface(port), ...ids }
    return { interface: name, ...peer, peerPortDescription: toText(port.descr) }
  })
}

/** Matches one neighbor by its indentation, which holds even if its text breaks the JSON. */
const NEIGHBOR_BLOCK = /^( +)\{\n +"name": ".*?\n\1\}/gms

/** Leaves out the neighbors that are invalid JSON. Their text comes from other devices. */
function parseLldpJson(output: string): unknown {
  try {
    return parseJsonOutput(output, LABEL)
  } catch (error) {
    const blocks = output.match(NEIGHBOR_BLOCK)
    if (!blocks) throw error
    // Throws if the output is truncated.
    parseJsonOutput(output.replace(NEIGHBOR_BLOCK, '{}'), LABEL)
    return { lldp: { interface: parseEachEntry(blocks, (block) => parseJsonOutput(block, LABEL)) } }
  }
}

/**
 * Most switches send the interface name as the port ID, and SONiC sends it as a locally assigned ID. Hosts
 * send a MAC address and some devices a number, with the name in the description. The description is only a
 * fallback, because on switches it is free text.
 */
function getPeerInterface(port: JsonObject): string {
  const id = toText(port.id)
  const type = getString(toObject(port.id), 'type')
  const isName = type === 'ifname' || (type === 'local' && /[g-z]/i.test(id) && !/^0x/i.test(id))
  return isName ? id : toText(port.descr) || id
}

/** Normalizes a value to a list: `json0` always prints lists, while `json` unwraps a single element. */
function toObjects(value: unknown): JsonObject[] {
  return [value].flat().filter(isJsonObject)
}

function toObject(value: unknown): JsonObject {
  return toObjects(value)[0] ?? {}
}

/** Normalizes `{NAME: {...}}` (json) to `{name: NAME, ...}` (json0), recognized by `markerField`. */
function toNamedObjects(value: unknown, markerField: string): JsonObject[] {
  return toObjects(value).flatMap((item) => {
    if (markerField in item || 'name' in item) return [item]
    return Object.entries(item).flatMap(([name, entry]) =>
      toObjects(entry).map((inner) => ({ name, ...inner })),
    )
  })
}

/** Accepts `"text"`, `{"value": "text"}`, or a list of either, whose first element is used. */
function toText(field: unknown): string {
  const first: unknown = Array.isArray(field) ? field[0] : field
  const text = typeof first === 'string' ? first : (getString(toObject(first), 'value') ?? '')
  // Old versions print this for an optional TLV that the neighbor did not send.
  return text === 'Not received' ? '' : text
}
