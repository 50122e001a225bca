import Papa from 'papaparse'

/** Null is written as an empty cell. */
export type CsvCell = string | number | null

export interface CsvDialect {
  readonly lineEnd: '\n' | '\r\n'
  readonly quotesEveryCell: boolean
  /** Leaves formulas unescaped, for programs that need the exact text. */
  readonly isRaw?: boolean
}

/**
 * Wider than the library's default: spreadsheets skip leading blanks, and some accept the full-width forms of
 * `=`, `+`, `-` and `@`. A negative number is exempt, because measurements such as temperatures are text.
 */
const FORMULA = /^(?!-\d+(\.\d+)?(e[+-]?\d+)?$)([\t\r\n]|\s*[=+\-@\uff1d\uff0b\uff0d\uff20])/
/** Spreadsheets may also split at semicolons and tabs, which would start a cell in the middle of a text. */
const OTHER_SEPARATOR = /[;\t]/

/**
 * Formats a table as RFC 4180 CSV. Text that a spreadsheet would evaluate gets a leading apostrophe, because
 * names and descriptions come from the network (CSV injection).
 */
export function formatCsv(
  headers: readonly string[],
  rows: readonly (readonly CsvCell[])[],
  { lineEnd, quotesEveryCell, isRaw = false }: CsvDialect,
): string {
  // Readers skip a blank line, which would lose a row whose only cell is empty.
  const needsQuotes = (cell: string | number) =>
    quotesEveryCell || OTHER_SEPARATOR.test(String(cell)) || (cell === '' && headers.length === 1)
  // The library never quotes a null.
  const table = [headers, ...rows].map((cells) => cells.map((cell) => cell ?? ''))
  const options = { newline: lineEnd, quotes: needsQuotes, escapeFormulae: !isRaw && FORMULA }
  return Papa.unparse(table, options) + lineEnd
}
