import { toSafeJson } from '../../base/text/format/json.ts'

type JsonPath = readonly (string | number)[]

/** Some members of the object at `path`, or a slice of the list or text there. */
export interface JsonPart {
  readonly path: JsonPath
  /** The index at which a slice starts, and the length of the whole. */
  readonly offset?: number
  readonly total?: number
  readonly value: unknown
}

/** The length of `\u0000`. */
const MAX_ESCAPE_CHARS = 6

export const measureJson = (value: unknown): number => toSafeJson(value).length

/** Groups consecutive items into lists of at most `maxChars`. A larger item is alone in its list. */
export function packItems<T>(items: readonly T[], maxChars: number): T[][] {
  const groups: T[][] = []
  let freeChars = 0
  for (const item of items) {
    const chars = measureJson(item) + 1
    if (chars > freeChars) {
      groups.push([])
      freeChars = maxChars - 1
    }
    groups.at(-1)!.push(item)
    freeChars -= chars
  }
  return groups
}

/**
 * Splits a value into parts whose values have at most `maxChars`. It assumes no shape: the long list may be
 * the rows of a table, the paths of a trace, or the conditions of a single alert.
 */
export function splitJson(value: unknown, maxChars: number, path: JsonPath = []): JsonPart[] {
  if (measureJson(value) <= maxChars) return [{ path, value }]
  if (typeof value === 'string') return splitText(value, maxChars, path)
  if (Array.isArray(value)) return splitList(value, maxChars, path)
  // Verdicts and totals are short, and belong on the first page.
  const { short = [], long = [] } = Object.groupBy(Object.entries(value as object), (entry) =>
    measureJson(entry) <= maxChars / 4 ? 'short' : 'long',
  )
  return [
    ...packItems(short, maxChars).map((entries) => ({ path, value: Object.fromEntries(entries) })),
    ...long.flatMap(([key, member]) => splitJson(member, maxChars, [...path, key])),
  ]
}

function splitList(list: readonly unknown[], maxChars: number, path: JsonPath): JsonPart[] {
  let end = 0
  return packItems(list, maxChars).flatMap((value) => {
    const offset = end
    end += value.length
    return measureJson(value) <= maxChars
      ? { path, offset, total: list.length, value }
      : splitJson(value[0], maxChars, [...path, offset])
  })
}

function splitText(text: string, maxChars: number, path: JsonPath): JsonPart[] {
  const step = Math.floor((maxChars - 2) / MAX_ESCAPE_CHARS)
  const parts: JsonPart[] = []
  for (let offset = 0; offset < text.length; offset += step)
    parts.push({ path, offset, total: text.length, value: text.slice(offset, offset + step) })
  return parts
}
