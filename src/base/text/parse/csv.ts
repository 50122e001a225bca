export interface CsvRow {
  readonly line: number
  readonly cells: readonly string[]
}

export const CSV_DELIMITERS = [',', ';', '\t', '|']

/** Splits RFC 4180 text into trimmed cells, without comments, empty rows and empty cells at the end. */
export function splitCsvRows(text: string, delimiter: string): CsvRow[] {
  const cellPattern = new RegExp(` *(?:"((?:[^"]|"")*)" *|([^${delimiter}\\n]*))([${delimiter}]|\\n|$)`, 'y')
  const rows: CsvRow[] = []
  let line = 1
  let start = 1
  let cells: string[] = []
  const source = `${text.replace(/^ *#.*/gm, '')}\n`
  while (cellPattern.lastIndex < source.length) {
    const [whole, quoted, plain = '', end] = cellPattern.exec(source)!
    cells.push((quoted?.replaceAll('""', '"') ?? plain).trim())
    line += whole.split('\n').length - 1
    if (end === delimiter) continue
    while (cells.at(-1) === '') cells.pop()
    if (cells.length > 0) rows.push({ line: start, cells })
    cells = []
    start = line
  }
  return rows
}
