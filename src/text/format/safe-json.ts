import { UNPRINTABLE_PATTERN } from './table.ts'

/**
 * A value as JSON that may stand on a terminal: what cannot be printed is escaped, so that a program reads
 * the same value. JSON itself escapes only U+0000 to U+001F; names and rows come from anybody on the network.
 * @param indent spaces a level; one line without
 */
export function toSafeJson(value: unknown, indent?: number): string {
  const text = JSON.stringify(value, null, indent)
  // Line ends are those of the indentation.
  return escapeUnprintable(text)
}

/** The same of a text that is JSON already, or a part of one. */
export function escapeUnprintable(text: string): string {
  return /^[\n -~]*$/.test(text)
    ? text
    : text.replace(UNPRINTABLE_PATTERN, (char) => (char === '\n' ? char : toUnicodeEscape(char)))
}

function toUnicodeEscape(char: string): string {
  const units = Array.from({ length: char.length }, (_, i) => char.charCodeAt(i))
  return units.map((unit) => `\\u${unit.toString(16).padStart(4, '0')}`).join('')
}
