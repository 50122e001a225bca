/** Null is written as an empty cell. */
export type CsvCell = string | number | null

export interface CsvDialect {
  readonly lineEnd: '\n' | '\r\n'
  readonly quotesEveryCell: boolean
  /** Leaves formulas unescaped, for programs that need the exact text. */
  readonly isRaw?: boolean
}

/** Spreadsheets skip leading blanks, and some accept the full-width forms of `=`, `+`, `-` and `@`. */
const FORMULA_START = /^[\t\r\n]|^\s*[=+\-@\uff1d\uff0b\uff0d\uff20]/
/** Decimal measurements, such as temperatures, are text fields. A spreadsheet reads them as numbers. */
const NEGATIVE_NUMBER = /^-\d+(\.\d+)?(e[+-]?\d+)?$/
/** Spreadsheets may also split at semicolons and tabs, which would start a cell in the middle of a text. */
const NEEDS_QUOTES = /[",;\t\r\n]/

/**
 * Formats a table as RFC 4180 CSV. Text that a spreadsheet would evaluate gets a leading apostrophe, because
 * names and descriptions come from the network (CSV injection).
 */
export function formatCsv(
  headers: readonly string[],
  rows: readonly (readonly CsvCell[])[],
  { lineEnd, quotesEveryCell, isRaw = false }: CsvDialect,
): string {
  const formatField = (cell: CsvCell): string => {
    const text = typeof cell === 'string' && !isRaw ? escapeFormula(cell) : String(cell ?? '')
    return quotesEveryCell || NEEDS_QUOTES.test(text) ? `"${text.replaceAll('"', '""')}"` : text
  }
  // Readers skip a blank line, which would lose a row whose only cell is empty.
  return [headers, ...rows].map((cells) => (cells.map(formatField).join(',') || '""') + lineEnd).join('')
}

function escapeFormula(text: string): string {
  return FORMULA_START.test(text) && !NEGATIVE_NUMBER.test(text) ? `'${text}` : text
}
