// Control characters could drive the operator's terminal, and bidirectional marks could reorder the text.
// Both can arrive from the network, for example in an LLDP neighbor's name.
export const UNPRINTABLE_PATTERN = /[\p{Cc}\p{Cf}\p{Cs}\p{Zl}\p{Zp}]/gu

/** Makes text safe for a terminal by replacing unprintable characters, including newlines, with `?`. */
export function toPrintable(text: string): string {
  return /^[ -~]*$/.test(text) ? text : text.replace(UNPRINTABLE_PATTERN, '?')
}

/** Longer than any legitimate name, state or reason, yet short enough to keep a message readable. */
const DEFAULT_MAX_LENGTH = 120

/** Makes untrusted text safe to embed in a message: one printable line, truncated with `...`. */
export function truncatePrintable(text: string, maxLength = DEFAULT_MAX_LENGTH): string {
  return truncate(toPrintable(text), maxLength)
}

const truncate = (line: string, maxLength: number) =>
  line.length > maxLength ? `${line.slice(0, Math.max(0, maxLength - 3))}...` : line

/**
 * Size budget for a table; every cell may still have DEFAULT_MAX_LENGTH characters. Lines are padded to the
 * widest cell, so a single row of a million characters could otherwise inflate a table to gigabytes.
 */
const MAX_TABLE_CHARS = 32 * 2 ** 20

/**
 * Formats a table in NetQ's layout: headers, dashes, rows. Each column is as wide as its widest cell, and at
 * least two characters wider than its header. Columns are two spaces apart, and every line ends with a
 * newline and no trailing space. Cells that exceed the size budget are truncated with `...`.
 */
export function formatTable(headers: readonly string[], rows: readonly (readonly string[])[]): string {
  const cellCount = headers.length * (rows.length + 1)
  const maxLength = Math.max(DEFAULT_MAX_LENGTH, Math.floor(MAX_TABLE_CHARS / cellCount))
  const rawLines = [headers, ...rows]
  // Fast path for ASCII tables: checking each cell separately took a third of the time for a large table.
  const isAscii = rawLines.every((cells) => /^[ -~]*$/.test(cells.join('')))
  const [formatCell, measure] = isAscii
    ? [truncate, ({ length }: string) => length]
    : [truncatePrintable, countCharacters]
  const lines = rawLines.map((cells) => cells.map((cell) => formatCell(cell, maxLength)))
  const widths = headers.map((header, column) =>
    lines.reduce((max, cells) => Math.max(max, measure(cells[column]!)), measure(header) + 2),
  )
  const dashes = widths.map((width) => '-'.repeat(width))
  lines.splice(1, 0, dashes)
  const padCell = (cell: string, column: number) => cell + ' '.repeat(widths[column]! - measure(cell))
  return lines.map((cells) => `${cells.map(padCell).join('  ').trimEnd()}\n`).join('')
}

/** Counts code points rather than UTF-16 units, with a fast path for ASCII. */
export function countCharacters(cell: string): number {
  return /^[ -~]*$/.test(cell) ? cell.length : [...cell].length
}
