import { formatTableSource, type JsonObject, type TableSource } from '../../core/source-definitions.ts'
import { repairIproute4Routes } from './iproute4-routes.ts'
import { getString, isJsonObject } from './json-getters.ts'
import { parseLenientJson } from './lenient-json.ts'

/** The source that printed an output, or a label for it in error messages. */
export type OutputOrigin = TableSource | string

/**
 * Parses a JSON array of objects. An object without a string in each of `required` is skipped, so that
 * one bad object does not fail the table. Throws if the output is empty, is not such an array, or has only
 * bad objects. Empty objects, which iproute2 prints for filtered entries, are ignored.
 */
export function parseJsonObjects(
  output: string,
  origin: OutputOrigin,
  required: readonly string[],
): JsonObject[] {
  const list = parseJsonOutput(output, origin)
  if (!Array.isArray(list)) throw unexpectedOutputError(origin, 'expected a JSON array of objects')
  const nonEmpty = list.filter((entry) => !isJsonObject(entry) || Object.keys(entry).length > 0)
  const items = nonEmpty.filter((item) => isJsonObject(item) && required.every((key) => getString(item, key)))
  if (items.length > 0 || nonEmpty.length === 0) return items as JsonObject[]
  if (!isJsonObject(nonEmpty[0])) throw unexpectedOutputError(origin, 'expected a JSON array of objects')
  const sample = JSON.stringify(nonEmpty[0]).slice(0, 60)
  throw unexpectedOutputError(origin, `missing "${required.join('" or "')}" in ${sample}`)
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
