import { isJsonObject } from '../../../base/text/parse/json.ts'
import {
  formatTableSource,
  type JsonObject,
  type TableSource,
} from '../../../tables/core/source-definitions.ts'
import { getString } from './json-getters.ts'
import { parseLenientJson } from './lenient-json.ts'
import { parseEachEntry } from './skipped-entries.ts'

/** The source that printed an output, or a label for it in error messages. */
export type OutputOrigin = TableSource | string

/** A next hop of iproute2 4.x: JSON members, then the device and weight as plain text, then the flags. */
const HOP =
  /((?:,"encap":[^[\]{}]*?)?(?:,"gateway":"[^"]*"|,"via":\{[^}]*\})?)dev (\S+) weight (\d+) ,("flags":\[[^\]]*\])/g
const HOP_LIST = new RegExp(`(?:${HOP.source})+`, 'g')
/** Metrics without names, such as `[1400 ]`. They are dropped, because an MTU looks like any other. */
const UNNAMED_METRICS = /,"metrics":\[(?!\{)[^\]]*\]/g

/**
 * Parses a JSON array of objects. An object that is invalid JSON or lacks a string in one of `required` is
 * skipped, so that it does not fail the table. Throws if the output is empty, is not such an array, or has
 * only bad objects. Empty objects, which iproute2 prints for filtered entries, are ignored.
 */
export function parseJsonObjects(
  output: string,
  origin: OutputOrigin,
  required: readonly string[],
): JsonObject[] {
  return parseEachEntry(listJsonEntries(output, origin), (entry) => toValidObject(entry, origin, required))
}

/** Returns the elements of a JSON array, with an Error for each one that is invalid JSON. */
export function listJsonEntries(output: string, origin: OutputOrigin): unknown[] {
  let list: unknown
  try {
    list = parseJsonOutput(output, origin)
  } catch (error) {
    list = splitJsonArray(output)?.map((text) => parseOrReturnError(text, origin))
    if (!list) throw error
  }
  if (!Array.isArray(list)) throw unexpectedOutputError(origin, 'expected a JSON array of objects')
  return list.filter(
    (entry) => !isJsonObject(entry) || entry instanceof Error || Object.keys(entry).length > 0,
  )
}

/** Throws unless an element from `listJsonEntries` is an object with a string in each of `required`. */
export function toValidObject(entry: unknown, origin: OutputOrigin, required: readonly string[]): JsonObject {
  if (entry instanceof Error) throw entry
  if (!isJsonObject(entry)) throw unexpectedOutputError(origin, 'expected a JSON array of objects')
  if (required.every((key) => getString(entry, key))) return entry
  const sample = truncateOutputForError(JSON.stringify(entry))
  throw unexpectedOutputError(origin, `missing "${required.join('" or "')}" in ${sample}`)
}

function parseOrReturnError(text: string, origin: OutputOrigin): unknown {
  try {
    return parseJsonOutput(text, origin)
  } catch (error) {
    return error
  }
}

/**
 * Splits an array before each object that has the same first key as the first one. Unlike counting brackets,
 * this survives a stray quote. Returns undefined for other input, and for input that seems truncated.
 */
function splitJsonArray(output: string): string[] | undefined {
  const [, body, firstKey] = /^\s*\[\s*(\{\s*("\w+").*\})\s*\]\s*$/s.exec(output) ?? []
  if (body === undefined) return undefined
  const texts = body.split(new RegExp(`(?<=\\})\\s*,\\s*(?=\\{\\s*${firstKey})`))
  const count = (char: string) => texts.at(-1)!.split(char).length
  return output.endsWith('\n') || count('{') === count('}') ? texts : undefined
}

/** iproute2 before 6.3 prints duplicate keys in routes with this key. JSON.parse keeps the wrong one. */
const DUPLICATE_KEY_MARKER = '"encap"'

/** Parses a command's JSON output, tolerating known defects. Throws if it is not JSON. */
export function parseJsonOutput(output: string, origin: OutputOrigin): unknown {
  try {
    return output.includes(DUPLICATE_KEY_MARKER) ? parseLenientJson(output) : JSON.parse(output)
  } catch {
    // Fall back to the lenient parser, which is about ten times slower.
  }
  try {
    return parseLenientJson(repairIproute4Routes(output))
  } catch {
    const sample = truncateOutputForError(output)
    throw unexpectedOutputError(origin, sample === '' ? 'empty output' : `expected JSON, got "${sample}"`)
  }
}

export function unexpectedOutputError(origin: OutputOrigin, problem: string): Error {
  const name = typeof origin === 'string' ? origin : formatTableSource(origin)
  const command = typeof origin !== 'string' && 'scriptName' in origin ? name : `"${name}"`
  return new Error(`cannot parse the output of ${command}: ${problem.replace(/[\x00-\x1f]+/g, ' ')}`)
}

/** Shortens output for an error message. */
export const truncateOutputForError = (text: string): string => text.trim().slice(0, 60)

/** Rewrites the multipath routes of iproute2 4.x (Debian 10), which are not JSON, into the later format. */
function repairIproute4Routes(output: string): string {
  const formatHop = ([, members = '', dev, weight, flags]: RegExpExecArray) =>
    `{"dev":${JSON.stringify(dev)},"weight":${weight},${flags}${members}}`
  return output
    .replace(UNNAMED_METRICS, '')
    .replace(HOP_LIST, (hops) => `,"nexthops":[${[...hops.matchAll(HOP)].map(formatHop).join()}]`)
}
