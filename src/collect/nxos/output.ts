/** What the output of all commands shares: errors, notes, the wrappers of rows, and interface names. */

import { type Fields, getAt, toList, toObject, toText } from '../vendors/values.ts'

const MAX_MESSAGE_CHARS = 1000
/** The commands of a feature that is not enabled are syntax errors too. */
const UNSUPPORTED = [
  /^(?:% ?)?(?:Syntax error|(?:Invalid|Incomplete|Ambiguous) (?:command|input|parameter|range|interface))/im,
  /^(?:% ?|Note: *|Error: *)?[\w ]*(?:not running|not enabled)\b/im,
  /structured output (?:is )?(?:unsupported|not supported)|does not support (?:XML|JSON)/i,
]
const FAILED = /^(?:%|Error\b|Cmd exec error|Permission denied|Service not responding|Internal error)/im
const NO_ENTRIES = /^\s*(?:ERROR: )?No (?:neighbou?r information|[\w ]*entries)[\w .]*\s*$/i
const JSON_START = /^[ \t]*\{/m

export function classifyNxosError(text: string): 'unsupported' | 'failed' | undefined {
  const start = text.slice(0, MAX_MESSAGE_CHARS)
  // A banner or a description may read like an error.
  if (JSON_START.test(start) || /^(?:!Command:|Chassis id:)/m.test(start) || NO_ENTRIES.test(start))
    return undefined
  if (/permission denied|authorization failed/i.test(start)) return 'failed'
  const message = start.replace(/^[ \t]+/gm, '')
  if (UNSUPPORTED.some((pattern) => pattern.test(message))) return 'unsupported'
  return FAILED.test(message) ? 'failed' : undefined
}

/** A command without rows may print nothing, and a note may come before the JSON. */
export function decodeNxosJson(text: string): unknown {
  if (text.trim() === '' || (text.length < MAX_MESSAGE_CHARS && NO_ENTRIES.test(text))) return {}
  return JSON.parse(text.slice(Math.max(0, text.search(JSON_START))))
}

/** Follows nested tables. `TABLE_x` and `ROW_x` may each be an object or a list. */
export const listRows = (parent: unknown, ...names: [string, ...string[]]): Fields[] =>
  names.reduce(
    (parents, name) =>
      parents
        .flatMap((one) => toList(one[`TABLE_${name}`]))
        .flatMap((table) => toList(getAt(table, `ROW_${name}`)))
        .map(toObject),
    [toObject(parent)],
  )

/**
 * Like listRows, but throws for an unknown form, so that it is not taken for an empty table.
 * @param headings matches the keys that a response without rows may have
 */
export function requireRows(output: unknown, name: string, headings = /^$/): Fields[] {
  const rows = listRows(output, name)
  const isEmpty = (key: string) =>
    headings.test(key) || (key === `TABLE_${name}` && Object.keys(Object(getAt(output, key))).length === 0)
  if (rows.length === 0 && (toObject(output) !== output || !Object.keys(toObject(output)).every(isEmpty)))
    throw new Error(`no "ROW_${name}"`)
  return rows
}

const FULL_NAMES: ReadonlyMap<string, string> = new Map(
  Object.entries({ eth: 'Ethernet', po: 'port-channel', lo: 'loopback', vlan: 'Vlan', tu: 'Tunnel' }).flatMap(
    ([short, full]) => [[short, full] as const, [full.toLowerCase(), full] as const],
  ),
)

/** Expands a name such as `Eth1/1`. */
export const toInterfaceName = (value: unknown): string | undefined =>
  toText(value)?.replace(/^[a-z-]+(?=\d)/i, (start) => FULL_NAMES.get(start.toLowerCase()) ?? start)

export const isUp = (value: unknown): boolean => /^(?:up\b|1$)/i.test(toText(value) ?? '')
