import { formatTableSource, type JsonObject, type TableSource } from '../../core/source.ts'
import { parseLenientJson } from './lenient-json.ts'

/** The source that printed an output, or a label for it in error messages. */
export type OutputOrigin = TableSource | string

/**
 * Parses a JSON array of objects. An object without a string in each of `requiredFields` is skipped, so that
 * one bad object does not fail the table. Throws if the output is empty, is not such an array, or has only
 * bad objects. Empty objects, which iproute2 prints for filtered entries, are ignored.
 */
export function parseJsonObjects(
  output: string,
  origin: OutputOrigin,
  requiredFields: readonly string[],
): JsonObject[] {
  const list = parseJsonOutput(output, origin)
  if (!Array.isArray(list)) throw unexpectedOutputError(origin, 'expected a JSON array of objects')
  const nonEmpty = list.filter((entry) => !isJsonObject(entry) || Object.keys(entry).length > 0)
  const items = nonEmpty.filter(
    (entry) => isJsonObject(entry) && requiredFields.every((field) => getString(entry, field)),
  )
  if (items.length > 0 || nonEmpty.length === 0) return items as JsonObject[]
  if (!isJsonObject(nonEmpty[0])) throw unexpectedOutputError(origin, 'expected a JSON array of objects')
  throw unexpectedOutputError(
    origin,
    `missing "${requiredFields.join('" or "')}" in ${JSON.stringify(nonEmpty[0]).slice(0, 60)}`,
  )
}

/**
 * iproute2 before 6.3 prints duplicate keys in routes with this key, and JSON.parse would keep the wrong one.
 */
const DUPLICATE_KEY_MARKER = '"encap"'

/** Parses a command's JSON output, tolerating known defects. Throws if it is not JSON. */
export function parseJsonOutput(output: string, origin: OutputOrigin): unknown {
  try {
    return output.includes(DUPLICATE_KEY_MARKER) ? parseLenientJson(output) : JSON.parse(output)
  } catch {
    // Fall back to the lenient parser, which is about ten times slower.
  }
  try {
    return parseLenientJson(output)
  } catch {
    throw unexpectedOutputError(
      origin,
      output.trim() === '' ? 'empty output' : `expected JSON, got "${output.trim().slice(0, 60)}"`,
    )
  }
}

export function unexpectedOutputError(origin: OutputOrigin, problem: string): Error {
  const name = typeof origin === 'string' ? origin : formatTableSource(origin)
  const command = typeof origin !== 'string' && 'scriptName' in origin ? name : `"${name}"`
  return new Error(`cannot parse the output of ${command}: ${problem.replace(/[\x00-\x1f]+/g, ' ')}`)
}

/**
 * The getters below treat a field of the wrong type as missing, and skip array elements of the wrong type.
 */
export function getString(item: JsonObject, field: string): string | undefined {
  const value = item[field]
  return typeof value === 'string' ? value : undefined
}

export function getNumber(item: JsonObject, field: string): number | undefined {
  const value = item[field]
  return typeof value === 'number' ? value : undefined
}

export function getObject(item: JsonObject, field: string): JsonObject {
  const value = item[field]
  return isJsonObject(value) ? value : {}
}

export function getObjects(item: JsonObject, field: string): JsonObject[] {
  const value = item[field]
  return Array.isArray(value) ? value.filter(isJsonObject) : []
}

export function getStrings(item: JsonObject, field: string): string[] {
  const value = item[field]
  return Array.isArray(value) ? value.filter((entry) => typeof entry === 'string') : []
}

export function isJsonObject(value: unknown): value is JsonObject {
  return typeof value === 'object' && value !== null && !Array.isArray(value)
}
