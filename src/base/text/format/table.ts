/**
 * Replaces control characters, which could drive the operator's terminal, and bidirectional marks, which
 * could reorder the text. Both can arrive from the network, for example in an LLDP neighbor's name.
 */
export function replaceUnprintable(text: string, replace: (char: string) => string): string {
  // Inside a function, so that the CLI loads the Unicode tables only if it needs them.
  return text.replace(/[\p{Cc}\p{Cf}\p{Cs}\p{Zl}\p{Zp}]/gu, replace)
}

/** Makes text safe for a terminal by replacing unprintable characters, including newlines, with `?`. */
export function toPrintable(text: string): string {
  return /^[ -~]*$/.test(text) ? text : replaceUnprintable(text, () => '?')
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
  const layout = new TableLayout(headers)
  layout.measure(rows)
  return layout.formatHead() + layout.formatRows(rows)
}

type TableRows = readonly (readonly string[])[]

/** Lays out a table as `formatTable` does, a few rows at a time. Measure all rows before formatting any. */
export class TableLayout {
  private readonly headers: readonly string[]
  private readonly cellWidths: number[]
  private rowCount = 0

  constructor(headers: readonly string[]) {
    this.headers = headers
    this.cellWidths = headers.map(() => 0)
  }

  measure(rows: TableRows): void {
    const measure = isAscii(rows) ? countUnits : (cell: string) => countCharacters(toPrintable(cell))
    this.rowCount += rows.length
    for (const [column, width] of this.cellWidths.entries())
      this.cellWidths[column] = rows.reduce((max, cells) => Math.max(max, measure(cells[column]!)), width)
  }

  formatHead(): string {
    return this.formatRows([this.headers, this.widths.map((width) => '-'.repeat(width))])
  }

  /** A cell that is wider than any measured one shifts the rest of its line. */
  formatRows(rows: TableRows): string {
    const { maxLength, widths } = this
    const isAllAscii = isAscii(rows)
    const formatCell = isAllAscii ? truncate : truncatePrintable
    const measure = isAllAscii ? countUnits : countCharacters
    const padCell = (raw: string, column: number) => {
      const cell = formatCell(raw, maxLength)
      return cell + ' '.repeat(Math.max(0, widths[column]! - measure(cell)))
    }
    return rows.map((cells) => `${cells.map(padCell).join('  ').trimEnd()}\n`).join('')
  }

  /** Cuts each cell to the length that `formatRows` shows. */
  truncateRows(rows: TableRows): string[][] {
    const { maxLength } = this
    return rows.map((cells) => cells.map((cell) => truncatePrintable(cell, maxLength)))
  }

  /** An upper bound of the size of the head and the measured rows. */
  get maxChars(): number {
    return (this.rowCount + 2) * this.widths.reduce((sum, width) => sum + width + 2, 0)
  }

  private get maxLength(): number {
    const cellCount = this.headers.length * (this.rowCount + 1)
    return Math.max(DEFAULT_MAX_LENGTH, Math.floor(MAX_TABLE_CHARS / cellCount))
  }

  private get widths(): number[] {
    return this.headers.map((header, column) =>
      Math.min(this.maxLength, Math.max(countCharacters(header) + 2, this.cellWidths[column]!)),
    )
  }
}

/** Fast path for ASCII tables: checking each cell separately took a third of the time for a large table. */
const isAscii = (rows: TableRows) => rows.every((cells) => /^[ -~]*$/.test(cells.join('')))
const countUnits = ({ length }: string) => length

/** Counts code points rather than UTF-16 units, with a fast path for ASCII. */
export function countCharacters(cell: string): number {
  return /^[ -~]*$/.test(cell) ? cell.length : [...cell].length
}
