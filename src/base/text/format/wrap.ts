import { escapeUnprintable } from './json.ts'
import { countCharacters, replaceUnprintable } from './table.ts'

/** Narrower terminals are left to wrap the text themselves. */
const MIN_WRAP_WIDTH = 40
const COLUMN_GAP = 2
/** Words up to this length, such as addresses and names, are broken only as a last resort. */
const MAX_SHORT_WORD_LENGTH = 17
/** Matches a command in a sentence. Commands are not wrapped, or half of one might be copied and run. */
const COMMAND_PATTERN = /(?<=\S )(?:sudo )?(?:netq|systemctl|npm run) [a-z]/

/**
 * Wraps streamed text to the terminal width without dropping anything: prose at word boundaries, and tables
 * (see table.ts) within their columns. Text that fits is unchanged. A table is recognized by its line of
 * dashes, which gives the column positions. Its rows are buffered until it ends, because all of them affect
 * the widths.
 */
export class TextWrapper {
  private readonly width: number
  private partialLine = ''
  /** JSON output is never wrapped. */
  private isJson: boolean | undefined
  /** A line that may be a table header, depending on the next line. */
  private headerLine: string | undefined
  private table: { readonly headerLine: string; readonly dashes: string; readonly rows: string[] } | undefined

  /** @param width terminal width in characters */
  constructor(width: number) {
    this.width = width
  }

  /** Accepts the next chunk, which may end anywhere, and returns the output that is ready. */
  push(text: string): string {
    this.isJson ??= text === '' ? undefined : /^[[{]/.test(text)
    // The terminal's safety must not depend on the server's escaping.
    if (this.isJson) return escapeUnprintable(text)
    const safe = sanitize(text)
    if (this.width < MIN_WRAP_WIDTH) return safe
    const lines = (this.partialLine + safe).split('\n')
    this.partialLine = lines.pop()!
    return lines.map((line) => this.pushLine(line)).join('')
  }

  /** Returns the remaining output and resets the wrapper for a new text. */
  end(): string {
    const { partialLine: remainder } = this
    this.partialLine = ''
    this.isJson = undefined
    if (remainder === '') return this.flush()
    if (!this.isTableRow(remainder)) return this.flush() + wrapLine(remainder, this.width).slice(0, -1)
    this.table!.rows.push(remainder)
    return this.flush()
  }

  private pushLine(line: string): string {
    if (this.headerLine !== undefined && /^-+( {2}-+)+$/.test(line)) {
      this.table = { headerLine: this.headerLine, dashes: line, rows: [] }
      this.headerLine = undefined
      return ''
    }
    if (this.isTableRow(line)) {
      this.table!.rows.push(line)
      return ''
    }
    const flushed = this.flush()
    // A line break would change a shell command that the reader is to paste.
    if (/^\(.* && .*\)$/.test(line)) return `${flushed}${line}\n`
    if (!/^\S.* {2}/.test(line)) return flushed + wrapLine(line, this.width)
    this.headerLine = line
    return flushed
  }

  /** A line belongs to the current table if it has spaces at all of the column gaps. */
  private isTableRow(line: string): boolean {
    if (!this.table || line === '') return false
    return splitRow(line, this.table.dashes) !== undefined
  }

  private flush(): string {
    const { headerLine, table } = this
    this.headerLine = undefined
    this.table = undefined
    if (table) return wrapTable(table, this.width)
    return headerLine === undefined ? '' : wrapLine(headerLine, this.width)
  }
}

/** Replaces control, bidirectional and zero-width characters with `?`, except newlines and tabs. */
function sanitize(text: string): string {
  return /^[\n\t -~]*$/.test(text)
    ? text
    : replaceUnprintable(text, (char) => (char === '\n' || char === '\t' ? char : '?'))
}

/** Wraps a complete text. See TextWrapper. */
export function wrapText(text: string, width: number): string {
  const wrapper = new TextWrapper(width)
  return wrapper.push(text) + wrapper.end()
}

/** Splits a table row into cells. Returns undefined if the line does not match the column layout. */
function splitRow(line: string, dashes: string): string[] | undefined {
  const characters = [...line]
  const cells: string[] = []
  let position = 0
  for (const dash of dashes.split('  ')) {
    const end = position + dash.length
    cells.push(characters.slice(position, end).join('').trimEnd())
    const gap = characters.slice(end, end + COLUMN_GAP)
    if (gap.some((character) => character !== ' ')) return undefined
    position += dash.length + COLUMN_GAP
  }
  return characters.length > position - COLUMN_GAP ? undefined : cells
}

function wrapTable(
  { headerLine, dashes, rows }: { headerLine: string; dashes: string; rows: string[] },
  width: number,
): string {
  if (dashes.length <= width) return [headerLine, dashes, ...rows].map((line) => `${line}\n`).join('')
  const lines = [headerLine, ...rows].map((line) => splitRow(line, dashes) ?? [line])
  const count = lines[0]!.length
  const columns = Array.from({ length: count }, (_, index) => lines.map((cells) => cells[index] ?? ''))
  const naturalWidths = columns.map(maxWidth)
  const { gap, shares: allottedWidths } = allotColumnWidths(naturalWidths, columns, width)
  const widths = redistributeSlack(allottedWidths, naturalWidths, columns, width - gap * (count - 1))
  const output = lines.map((cells) => formatRow(cells, widths, gap))
  output.splice(1, 0, `${widths.map((columnWidth) => '-'.repeat(columnWidth)).join(' '.repeat(gap))}\n`)
  return output.join('')
}

/** Avoids Math.max(...cells), because 200,000 rows would exceed the argument limit. */
function maxWidth(cells: readonly string[]): number {
  return cells.reduce((width, cell) => Math.max(width, countCharacters(cell)), 1)
}

/**
 * Chooses the column widths and gap, shrinking the widest columns first. Words stay whole as long as
 * possible, even at the cost of a one-space gap. Long words are broken next, then headers and short words.
 * Numbers come last, because a broken number reads as two.
 */
function allotColumnWidths(naturalWidths: readonly number[], columns: readonly string[][], width: number) {
  const words = columns.map((cells) => cells.map((cell) => cell.split(' ')))
  const isNumber = (word: string) => /^\d+$/.test(word)
  const isShort = (word: string) => countCharacters(word) <= MAX_SHORT_WORD_LENGTH
  const stages: { keepsWhole: (word: string, row: number) => boolean; gaps: number[] }[] = [
    { keepsWhole: () => true, gaps: [COLUMN_GAP, 1] },
    { keepsWhole: (word, row) => row === 0 || isShort(word) || isNumber(word), gaps: [COLUMN_GAP, 1] },
    { keepsWhole: isNumber, gaps: [1] },
    { keepsWhole: () => false, gaps: [1] },
  ]
  let startWidths = naturalWidths
  for (const { keepsWhole, gaps } of stages) {
    const minWidths = words.map((cells) =>
      maxWidth(cells.flatMap((cell, row) => cell.filter((word) => keepsWhole(word, row)))),
    )
    for (const gap of gaps) {
      const widths = shrinkColumns(startWidths, minWidths, width - gap * (columns.length - 1))
      if (widths) return { gap, shares: widths }
    }
    startWidths = minWidths
  }
  return { gap: COLUMN_GAP, shares: [...naturalWidths] }
}

/** Returns undefined if the columns do not fit even at their minimum widths. */
function shrinkColumns(
  startWidths: readonly number[],
  minWidths: readonly number[],
  availableWidth: number,
): number[] | undefined {
  const widths = [...startWidths]
  while (sum(widths) > availableWidth) {
    const shrinkable = widths.map((columnWidth, index) => (columnWidth > minWidths[index]! ? columnWidth : 0))
    const index = shrinkable.indexOf(Math.max(...shrinkable))
    if (shrinkable[index] === 0) return undefined
    widths[index]! -= 1
  }
  return widths
}

const sum = (values: readonly number[]) => values.reduce((total, value) => total + value, 0)

/** Gives the space that columns leave unused after wrapping to the column that was shrunk most. */
function redistributeSlack(
  widths: readonly number[],
  naturalWidths: readonly number[],
  columns: readonly string[][],
  availableWidth: number,
): number[] {
  const used = columns.map((cells, index) =>
    maxWidth(cells.flatMap((cell) => wrapCell(cell, widths[index]!))),
  )
  const deficits = naturalWidths.map((width, index) => width - widths[index]!)
  const neediest = deficits.indexOf(Math.max(...deficits))
  const width = Math.min(naturalWidths[neediest]!, used[neediest]! + availableWidth - sum(used))
  return used.with(neediest, maxWidth(columns[neediest]!.flatMap((cell) => wrapCell(cell, width))))
}

function formatRow(cells: readonly string[], widths: readonly number[], gap: number): string {
  const cellLines = widths.map((columnWidth, index) => wrapCell(cells[index] ?? '', columnWidth))
  const height = Math.max(...cellLines.map((segments) => segments.length))
  let text = ''
  for (let line = 0; line < height; line++) {
    const padded = cellLines.map((segments, index) => {
      const segment = segments[line] ?? ''
      return segment + ' '.repeat(Math.max(0, widths[index]! - countCharacters(segment)))
    })
    text += `${padded.join(' '.repeat(gap)).trimEnd()}\n`
  }
  return text
}

/** Splits a cell into segments of at most `width`, breaking a word only if it is longer than that. */
function wrapCell(text: string, width: number): string[] {
  const segments: string[] = []
  let segment = ''
  for (const word of text.split(' ')) {
    if (segment !== '' && countCharacters(segment) + 1 + countCharacters(word) <= width) {
      segment += ` ${word}`
      continue
    }
    if (segment !== '') segments.push(segment)
    const characters = [...word]
    while (characters.length > width)
      segments.push(characters.splice(0, findWordBreak(characters, width)).join(''))
    segment = characters.join('')
  }
  return [...segments, segment]
}

/** Prefers to break after punctuation in the second half of the available width. */
function findWordBreak(characters: readonly string[], width: number): number {
  for (let position = width; position > width / 2; position--)
    if (':,/-_'.includes(characters[position - 1]!)) return position
  return width
}

/**
 * Wraps one line into newline-terminated lines. Continuation lines align with the text of the first line, or
 * are indented by two more spaces.
 */
function wrapLine(line: string, width: number): string {
  if (countCharacters(line) <= width) return `${line}\n`
  const [, lead = '', text = ''] = /^(\s*(?:\S.*? {2,})?)(.*)$/.exec(line)!
  const indent =
    lead.trim() === '' ? lead.length + (lead === '' && !/^netq /.test(text) ? 0 : 2) : lead.length
  if (indent > width / 2) return `${line}\n`
  const position = findCommandStart(text, width - indent)
  const prose = position < 0 ? text : text.slice(0, position).trimEnd()
  const command = position < 0 ? '' : text.slice(position)
  const segments = wrapWords(prose, width - lead.length, width - indent)
  if (command !== '') {
    const last = segments.at(-1)!
    const used = countCharacters(last) + (segments.length === 1 ? lead.length : indent)
    if (used + 1 + countCharacters(command) <= width) segments[segments.length - 1] = `${last} ${command}`
    else segments.push(command)
  }
  return segments.map((segment, index) => `${index === 0 ? lead : ' '.repeat(indent)}${segment}\n`).join('')
}

/**
 * Returns the offset of the command to keep whole: the first one that fits with everything after it, else the
 * last one. Returns -1 if there is none.
 */
function findCommandStart(text: string, width: number): number {
  const position = text.search(COMMAND_PATTERN)
  if (position < 0 || countCharacters(text.slice(position)) <= width) return position
  const next = findCommandStart(text.slice(position + 1), width)
  return next < 0 ? position : position + 1 + next
}

/** Wraps at spaces. An overlong word stays whole, so that an address or a path can be copied. */
function wrapWords(text: string, firstWidth: number, otherWidth: number): string[] {
  const segments: string[] = ['']
  for (const word of text.split(' ')) {
    const fragments = countCharacters(word) > otherWidth ? splitLongWord(word) : [word]
    for (const [index, fragment] of fragments.entries()) {
      const last = segments.at(-1)!
      const width = segments.length === 1 ? firstWidth : otherWidth
      const joined = last === '' || index > 0 ? last + fragment : `${last} ${fragment}`
      if (last === '' || countCharacters(joined) <= width) segments[segments.length - 1] = joined
      else segments.push(fragment)
    }
  }
  return segments
}

/** Splits a fingerprint into the 8-byte groups that operators compare, and alternatives at each bar. */
function splitLongWord(word: string): string[] {
  if (/(?:[0-9A-F]{2}:){31}/.test(word)) return word.match(/\W*(?:[0-9A-F]{2}:){8}|.+/g)!
  return /^[([].*\|.*[)\]]$/.test(word) ? word.split(/(?<=\|)/) : [word]
}
