import { parseLenient } from './lenient-json.ts'
import { commandLine, isScript } from './script.ts'
import type { Item } from './table.ts'

export type { Item }

/**
 * The objects in a program's output that is a JSON list. One without a text in each of the `needed` fields is
 * left out: it costs itself, not the table. Throws an Error with one sentence if the output is anything else,
 * also if no object has them; nothing printed at all is not an empty list. Empty objects, which iproute2
 * leaves where it filtered something out, prove nothing.
 */
export function itemsOf(output: string, argv: readonly string[], needed: readonly string[]): Item[] {
  const list = jsonOf(output, argv)
  if (!Array.isArray(list)) throw unexpected(argv, 'something that is not a list of objects')
  const given = list.filter((one) => !isItem(one) || Object.keys(one).length > 0)
  const items = given.filter((one) => isItem(one) && needed.every((field) => textOf(one, field)))
  if (items.length > 0 || given.length === 0) return items as Item[]
  if (!isItem(given[0])) throw unexpected(argv, 'something that is not a list of objects')
  throw unexpected(
    argv,
    `an object without "${needed.join('" or "')}" (${JSON.stringify(given[0]).slice(0, 60)})`,
  )
}

/** Objects in which iproute2 before 6.3 prints keys twice; JSON.parse would keep the second. */
const TWICE = '"encap"'

/** The value of a program's JSON output. Throws an Error with one sentence if it is not JSON. */
export function jsonOf(output: string, argv: readonly string[]): unknown {
  try {
    return output.includes(TWICE) ? parseLenient(output) : JSON.parse(output)
  } catch {
    // The reader that bears more takes about ten times as long.
  }
  try {
    return parseLenient(output)
  } catch {
    throw unexpected(argv, output.trim() === '' ? 'nothing' : `no JSON but "${output.trim().slice(0, 60)}"`)
  }
}

/** The error of an output that is not what the program is known to print. */
export function unexpected(argv: readonly string[], what: string): Error {
  const who = isScript(argv) ? commandLine(argv) : `"${commandLine(argv)}"`
  return new Error(`${who} printed ${what.replace(/[\x00-\x1f]+/g, ' ')}, so what it reports was not read`)
}

/** A field as text, number, object or list; what a list holds besides objects (or texts) is left out. */
export function textOf(item: Item, field: string): string | undefined {
  const value = item[field]
  return typeof value === 'string' ? value : undefined
}

export function numberOf(item: Item, field: string): number | undefined {
  const value = item[field]
  return typeof value === 'number' ? value : undefined
}

export function objectOf(item: Item, field: string): Item {
  const value = item[field]
  return isItem(value) ? value : {}
}

export function objectsOf(item: Item, field: string): Item[] {
  const value = item[field]
  return Array.isArray(value) ? value.filter(isItem) : []
}

export function textsOf(item: Item, field: string): string[] {
  const value = item[field]
  return Array.isArray(value) ? value.filter((one) => typeof one === 'string') : []
}

export function isItem(value: unknown): value is Item {
  return typeof value === 'object' && value !== null && !Array.isArray(value)
}
