import { replaceUnprintable } from './table.ts'

/**
 * Recursively converts internal millisecond values to the seconds used in all public JSON. A duration such as
 * `waitedMs` is renamed to `waitedSeconds`; a timestamp keeps its key.
 * @param timestampKeys keys whose values are timestamps in ms since the epoch
 */
export function convertTimesToSeconds(value: unknown, timestampKeys: readonly string[]): unknown {
  if (Array.isArray(value)) return value.map((item) => convertTimesToSeconds(item, timestampKeys))
  if (typeof value !== 'object' || value === null) return value
  const entries = Object.entries(value).map(([key, item]): [string, unknown] => {
    if (typeof item !== 'number') return [key, convertTimesToSeconds(item, timestampKeys)]
    if (timestampKeys.includes(key)) return [key, item / 1000]
    return /[a-z]Ms$/.test(key) ? [key.replace(/Ms$/, 'Seconds'), item / 1000] : [key, item]
  })
  return Object.fromEntries(entries)
}

/**
 * Serializes to JSON that is safe to print on a terminal and still parses to the same value. JSON.stringify
 * escapes only U+0000 to U+001F, and names and rows are untrusted network input.
 * @param indent spaces per level; omit for a single line
 */
export function toSafeJson(value: unknown, indent?: number): string {
  const text = JSON.stringify(value, null, indent)
  return escapeUnprintable(text)
}

/** Escapes unprintable characters in serialized JSON or a fragment of it, except newlines. */
export function escapeUnprintable(text: string): string {
  return /^[\n -~]*$/.test(text)
    ? text
    : replaceUnprintable(text, (char) => (char === '\n' ? char : toUnicodeEscape(char)))
}

function toUnicodeEscape(char: string): string {
  const units = Array.from({ length: char.length }, (_, i) => char.charCodeAt(i))
  return units.map((unit) => `\\u${unit.toString(16).padStart(4, '0')}`).join('')
}
