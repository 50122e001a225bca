import { UNPRINTABLE_PATTERN } from './table.ts'

/**
 * Serializes to JSON that is safe to print on a terminal and still parses to the same value. JSON.stringify
 * escapes only U+0000 to U+001F, and names and rows are untrusted network input.
 * @param indent spaces per level; omit for a single line
 */
export function toSafeJson(value: unknown, indent?: number): string {
  const text = JSON.stringify(value, null, indent)
  return escapeUnprintable(text)
}

/**
 * Escapes unprintable characters in serialized JSON, or a fragment of it. Newlines are indentation and stay.
 */
export function escapeUnprintable(text: string): string {
  return /^[\n -~]*$/.test(text)
    ? text
    : text.replace(UNPRINTABLE_PATTERN, (char) => (char === '\n' ? char : toUnicodeEscape(char)))
}

function toUnicodeEscape(char: string): string {
  const units = Array.from({ length: char.length }, (_, i) => char.charCodeAt(i))
  return units.map((unit) => `\\u${unit.toString(16).padStart(4, '0')}`).join('')
}
