// Control characters could drive the operator's terminal, and marks of writing direction could reorder what
// is read; both may come off the wire in an LLDP neighbour's name.
export const UNPRINTABLE_PATTERN = /[\p{Cc}\p{Cf}\p{Cs}\p{Zl}\p{Zp}]/gu

/** A text as it may stand on a terminal: one line, what cannot be printed replaced by `?`. */
export function toPrintable(text: string): string {
  return /^[ -~]*$/.test(text) ? text : text.replace(UNPRINTABLE_PATTERN, '?')
}

/** Longer than any name, state or reason that is meant; a message stays a line that can be read. */
const DEFAULT_MAX_LENGTH = 120

/** A text of unknown origin as it may stand in a message: one line; of a longer one the end is `...`. */
export function truncatePrintable(text: string, maxLength = DEFAULT_MAX_LENGTH): string {
  return truncate(toPrintable(text), maxLength)
}

const truncate = (line: string, maxLength: number) =>
  line.length > maxLength ? `${line.slice(0, Math.max(0, maxLength - 3))}...` : line

/**
 * Letters of a whole table, at most, or LONGEST a cell. Each line is as long as the longest: one host that
 * pushed one row of a million letters made a table of gigabytes, and nobody was shown anything.
 */
const MAX_TABLE_CHARS = 32 * 2 ** 20

/**
 * A table as the page prints it: heads, dashes, rows; every column as wide as its widest cell, and at least
 * two wider than its head; two spaces between columns, no trailing spaces. Each line ends with a line end. Of
 * a cell that is too long for so many rows the end is `...`.
 */
export function formatTable(headers: readonly string[], rows: readonly (readonly string[])[]): string {
  const maxLength = Math.max(
    DEFAULT_MAX_LENGTH,
    Math.floor(MAX_TABLE_CHARS / (headers.length * (rows.length + 1))),
  )
  const rawLines = [headers, ...rows]
  // As nearly every table is. To look at each cell by itself took a third of the time of a large one.
  const isAscii = rawLines.every((cells) => /^[ -~]*$/.test(cells.join('')))
  const [formatCell, measure] = isAscii
    ? [truncate, ({ length }: string) => length]
    : [truncatePrintable, countCharacters]
  const lines = rawLines.map((cells) => cells.map((cell) => formatCell(cell, maxLength)))
  const widths = headers.map((header, column) =>
    lines.reduce((max, cells) => Math.max(max, measure(cells[column]!)), measure(header) + 2),
  )
  lines.splice(
    1,
    0,
    widths.map((dashes) => '-'.repeat(dashes)),
  )
  const padCell = (cell: string, column: number) => cell + ' '.repeat(widths[column]! - measure(cell))
  return lines.map((cells) => `${cells.map(padCell).join('  ').trimEnd()}\n`).join('')
}

/** In characters, not UTF-16 units; plain ASCII, nearly every cell, is not taken apart for it. */
export function countCharacters(cell: string): number {
  return /^[ -~]*$/.test(cell) ? cell.length : [...cell].length
}
