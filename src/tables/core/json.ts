import { parseLenientJson } from './lenient-json.ts'
import { commandLine, isScript } from './script.ts'
import type { JsonObject } from './table.ts'

export type { JsonObject }

/**
 * The objects in a program's output that is a JSON list. One without a text in each of the `needed` fields is
 * left out: it costs itself, not the table. Throws an Error with one sentence if the output is anything else,
 * also if no object has them; nothing printed at all is not an empty list. Empty objects, which iproute2
 * leaves where it filtered something out, prove nothing.
 */
export function parseJsonObjects(
  output: string,
  argv: readonly string[],
  requiredFields: readonly string[],
): JsonObject[] {
  const list = parseJsonOutput(output, argv)
  if (!Array.isArray(list)) throw unexpectedOutputError(argv, 'expected a JSON array of objects')
  const nonEmpty = list.filter((entry) => !isJsonObject(entry) || Object.keys(entry).length > 0)
  const items = nonEmpty.filter(
    (entry) => isJsonObject(entry) && requiredFields.every((field) => getString(entry, field)),
  )
  if (items.length > 0 || nonEmpty.length === 0) return items as JsonObject[]
  if (!isJsonObject(nonEmpty[0])) throw unexpectedOutputError(argv, 'expected a JSON array of objects')
  throw unexpectedOutputError(
    argv,
    `missing "${requiredFields.join('" or "')}" in ${JSON.stringify(nonEmpty[0]).slice(0, 60)}`,
  )
}

/** Objects in which iproute2 before 6.3 prints keys twice; JSON.parse would keep the second. */
const DUPLICATE_KEY_MARKER = '"encap"'

/** The value of a program's JSON output. Throws an Error with one sentence if it is not JSON. */
export function parseJsonOutput(output: string, argv: readonly string[]): unknown {
  try {
    return output.includes(DUPLICATE_KEY_MARKER) ? parseLenientJson(output) : JSON.parse(output)
  } catch {
    // The reader that bears more takes about ten times as long.
  }
  try {
    return parseLenientJson(output)
  } catch {
    throw unexpectedOutputError(
      argv,
      output.trim() === '' ? 'empty output' : `expected JSON, got "${output.trim().slice(0, 60)}"`,
    )
  }
}

/** The error of an output that is not what the program is known to print. */
export function unexpectedOutputError(argv: readonly string[], problem: string): Error {
  const command = isScript(argv) ? commandLine(argv) : `"${commandLine(argv)}"`
  return new Error(`cannot parse the output of ${command}: ${problem.replace(/[\x00-\x1f]+/g, ' ')}`)
}

/** A field as text, number, object or list; what a list holds besides objects (or texts) is left out. */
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
