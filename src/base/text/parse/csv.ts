import Papa from 'papaparse'

export interface CsvRow {
  readonly line: number
  /** Trimmed. */
  readonly cells: readonly string[]
}

export interface CsvRows {
  /** Without comments and empty rows. */
  readonly rows: readonly CsvRow[]
  /** The first mistake. It quotes nothing, because a cell may be a secret. */
  readonly mistake?: { readonly line: number; readonly problem: string }
}

const COMMENT_LINE = /^\s*#/
/** A header further down is not found, which bounds the time for a large file without one. */
const MAX_TITLE_LINES = 1000

/** The first wins a tie. The comma is last, because a heading is likeliest to contain one. */
const SEPARATORS = ['\t', ';', '|', ',']

const splitLines = (text: string) => text.split(/\r\n?|\n/)

/**
 * Parses a table from its header on, which is the first of the rows. Returns undefined if there is none.
 * @param comment matches the first line of a row that is skipped
 */
export function parseCsvTable(
  text: string,
  isHeader: (cells: readonly string[]) => boolean,
  comment = COMMENT_LINE,
): CsvRows | undefined {
  const lines = splitLines(text)
  let start = 0
  for (let end = 0; end < Math.min(lines.length, MAX_TITLE_LINES); end++) {
    // The library finds the separator in this row alone, since a title or a short row would mislead it.
    const { data, errors, meta } = Papa.parse<string[]>(lines.slice(start, end + 1).join('\n'), {
      delimitersToGuess: SEPARATORS,
    })
    const isComment = comment.test(lines[start]!)
    if (!isComment && isHeader((data[0] ?? []).map((cell) => cell.trim())))
      return readRows(lines, start, meta.delimiter, comment)
    const continuesOnNextLine = errors.find(({ type }) => type === 'Quotes')?.code === 'MissingQuotes'
    if (isComment || !continuesOnNextLine) start = end + 1
  }
  return undefined
}

/** Parses rows that have no header, and are separated by commas. */
export const parseCsvRows = (text: string): CsvRows => readRows(splitLines(text), 0, ',', COMMENT_LINE)

function readRows(lines: readonly string[], start: number, delimiter: string, comment: RegExp): CsvRows {
  const source = `${lines.slice(start).join('\n')}\n`
  const { data, errors } = Papa.parse<string[]>(source, { delimiter, newline: '\n' })
  const rows: CsvRow[] = []
  let line = start + 1
  for (const [index, written] of data.entries()) {
    const isSkipped = comment.test(lines[line - 1] ?? '')
    const lineCount = written.join('').split('\n').length
    // A quote in a comment would swallow the next rows. One after a space would become a part of the value.
    const isQuoteMisplaced = isSkipped ? lineCount > 1 : written.some((cell) => /^\s+"/.test(cell))
    if (index === errors[0]?.row || isQuoteMisplaced) {
      const problem =
        'a quote is not closed, or is misplaced. Put quotes around the whole cell, directly next to the separators, and double each quote inside it'
      return { rows, mistake: { line, problem } }
    }
    const cells = written.map((cell) => cell.trim())
    if (!isSkipped && cells.some(Boolean)) rows.push({ line, cells })
    line += lineCount
  }
  return { rows }
}
