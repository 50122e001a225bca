/** A table that `formatTable` has laid out. */
export interface ParsedTable {
  readonly headers: readonly string[]
  readonly rows: readonly (readonly string[])[]
}

const RULE_PATTERN = /^-{3,}(?: {2}-{3,})*$/
const COLUMN_GAP = 2
/** Bounds the work per line. No query has half as many. */
const MAX_COLUMNS = 64

/**
 * Splits the output of a query into its tables and its other lines, without the empty ones. The rule under
 * the headers gives the columns. A table ends at the first line that does not fit them, so no text is lost.
 */
export function parseTableText(text: string): (ParsedTable | string)[] {
  const lines = text.split('\n')
  const blocks: (ParsedTable | string)[] = []
  for (let i = 0; i < lines.length; ) {
    const widths = measureRule(lines[i + 1] ?? '')
    const headers = widths && splitCells(lines[i]!, widths)
    if (!widths || !headers) {
      if (lines[i] !== '') blocks.push(lines[i]!)
      i++
      continue
    }
    const rows: string[][] = []
    for (i += 2; i < lines.length; i++) {
      const cells = splitCells(lines[i]!, widths)
      if (!cells) break
      rows.push(cells)
    }
    blocks.push({ headers, rows })
  }
  return blocks
}

function measureRule(line: string): number[] | undefined {
  if (!line.startsWith('---')) return undefined
  const rules = line.split('  ', MAX_COLUMNS + 1)
  const isRule = rules.length <= MAX_COLUMNS && RULE_PATTERN.test(line)
  return isRule ? rules.map(({ length }) => length) : undefined
}

function splitCells(line: string, widths: readonly number[]): string[] | undefined {
  if (line === '') return undefined
  // The layout counts code points.
  const points = /^[ -~]*$/.test(line) ? undefined : [...line]
  const slice = (from: number, to?: number) => points?.slice(from, to).join('') ?? line.slice(from, to)
  const cells: string[] = []
  let start = 0
  for (const [column, width] of widths.entries()) {
    const end = start + width
    if (slice(end, column === widths.length - 1 ? undefined : end + COLUMN_GAP).trim() !== '')
      return undefined
    cells.push(slice(start, end).trimEnd())
    start = end + COLUMN_GAP
  }
  return cells
}
