import { escapeUnprintable } from './safe-json.ts'
import { countCharacters, UNPRINTABLE_PATTERN } from './table.ts'

/** Below this nothing is fitted: the terminal does what it can. In characters. */
const MIN_WRAP_WIDTH = 40
const COLUMN_GAP = 2
/** Words up to this, of addresses and names, are broken only where nothing else helps. In characters. */
const MAX_SHORT_WORD_LENGTH = 17
/**
 * A command within a sentence: broken into two lines it could not be copied, and half of it might be typed.
 */
const COMMAND_PATTERN = /(?<=\S )(?:sudo )?(?:netq|systemctl|npm run) [a-z]/

/**
 * Makes text fit a terminal: lines are wrapped at words, tables (text/format/table.ts) within their columns, and
 * nothing is cut off. What fits stays as it is. A table is known by its second line, of dashes, which tells
 * where the columns begin; its rows are held back until it ends, as all of them decide how wide the columns
 * are.
 */
export class TextWrapper {
  private readonly width: number
  private partialLine = ''
  /** JSON is for programs, and stays as it is. */
  private isJson: boolean | undefined
  /** A line that may be the heads of a table: the next line tells. */
  private headerLine: string | undefined
  private table: { readonly headerLine: string; readonly dashes: string; readonly rows: string[] } | undefined

  /** @param width of the terminal, in characters */
  constructor(width: number) {
    this.width = width
  }

  /** Takes the next part of the text, wherever it ends, and returns what can be shown by now. */
  push(text: string): string {
    this.isJson ??= text === '' ? undefined : /^[[{]/.test(text)
    // Whoever wrote it should have seen to that; it may come from a server of an older version, though.
    if (this.isJson) return escapeUnprintable(text)
    const safe = sanitize(text)
    if (this.width < MIN_WRAP_WIDTH) return safe
    const lines = (this.partialLine + safe).split('\n')
    this.partialLine = lines.pop()!
    return lines.map((line) => this.pushLine(line)).join('')
  }

  /** What is left; the next part begins a new text. */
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
    if (!/^\S.* {2}/.test(line)) return flushed + wrapLine(line, this.width)
    this.headerLine = line
    return flushed
  }

  /** Whether a line belongs to the table: between its columns it has spaces. */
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

/** What cannot be printed, turns the text around or takes no room is `?`; lines and tabs stay. */
function sanitize(text: string): string {
  return /^[\n\t -~]*$/.test(text)
    ? text
    : text.replace(UNPRINTABLE_PATTERN, (char) => (char === '\n' || char === '\t' ? char : '?'))
}

/** The whole of a text. */
export function wrapText(text: string, width: number): string {
  const wrapper = new TextWrapper(width)
  return wrapper.push(text) + wrapper.end()
}

/** The cells of a row, or undefined if the line is none of this table's. */
function splitRow(line: string, dashes: string): string[] | undefined {
  const characters = [...line]
  const cells: string[] = []
  let position = 0
  for (const dash of dashes.split('  ')) {
    cells.push(
      characters
        .slice(position, position + dash.length)
        .join('')
        .trimEnd(),
    )
    const gap = characters.slice(position + dash.length, position + dash.length + COLUMN_GAP)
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

/** Not Math.max(...cells): a table of 200,000 rows has more of them than a call may have arguments. */
function maxWidth(cells: readonly string[]): number {
  return cells.reduce((width, cell) => Math.max(width, countCharacters(cell)), 1)
}

/**
 * How wide each column may be, and the gap between them: the widest are made narrower first. Words stay whole
 * while that is possible, with a gap of one space too; then long words are broken, then heads and short ones,
 * and numbers last: one that is broken is read as two.
 */
function allotColumnWidths(naturalWidths: readonly number[], columns: readonly string[][], width: number) {
  const words = columns.map((cells) => cells.map((cell) => cell.split(' ')))
  const isNumber = (word: string) => /^\d+$/.test(word)
  const stages: { keepsWhole: (word: string, row: number) => boolean; gaps: number[] }[] = [
    { keepsWhole: () => true, gaps: [COLUMN_GAP, 1] },
    {
      keepsWhole: (word, row) =>
        row === 0 || countCharacters(word) <= MAX_SHORT_WORD_LENGTH || isNumber(word),
      gaps: [COLUMN_GAP, 1],
    },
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

/** Undefined where even the floor is too wide. */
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

/** Columns whose pieces need less than their share leave the rest to the one that was narrowed most. */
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
  const wider = used.with(
    neediest,
    Math.min(naturalWidths[neediest]!, used[neediest]! + availableWidth - sum(used)),
  )
  return wider.with(
    neediest,
    maxWidth(columns[neediest]!.flatMap((cell) => wrapCell(cell, wider[neediest]!))),
  )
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

/** A text in pieces of at most this width: at spaces, and within a word only where it is longer than that. */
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

/** Where a word is broken: behind a mark, if one is in the second half of what fits. */
function findWordBreak(characters: readonly string[], width: number): number {
  for (let position = width; position > width / 2; position--)
    if (':,/-_'.includes(characters[position - 1]!)) return position
  return width
}

/**
 * A line in lines that fit, each with its end; those after the first begin where the text of the first does,
 * or two further.
 */
function wrapLine(line: string, width: number): string {
  if (countCharacters(line) <= width) return `${line}\n`
  const [, lead = '', text = ''] = /^(\s*(?:\S.*? {2,})?)(.*)$/.exec(line)!
  const indent =
    lead.trim() === '' ? lead.length + (lead === '' && !/^netq /.test(text) ? 0 : 2) : lead.length
  if (indent > width / 2) return `${line}\n`
  const position = findCommandStart(text, width - indent)
  const [prose, command] =
    position < 0 ? [text, ''] : [text.slice(0, position).trimEnd(), text.slice(position)]
  const segments = wrapWords(prose, width - lead.length, width - indent)
  if (command !== '') {
    const last = segments.at(-1)!
    const used = countCharacters(last) + (segments.length === 1 ? lead.length : indent)
    if (used + 1 + countCharacters(command) <= width) segments[segments.length - 1] = `${last} ${command}`
    else segments.push(command)
  }
  return segments.map((segment, index) => `${index === 0 ? lead : ' '.repeat(indent)}${segment}\n`).join('')
}

/** Where the command begins that stays whole: the first after which all fits, or else the last; -1: none. */
function findCommandStart(text: string, width: number): number {
  const position = text.search(COMMAND_PATTERN)
  if (position < 0 || countCharacters(text.slice(position)) <= width) return position
  const next = findCommandStart(text.slice(position + 1), width)
  return next < 0 ? position : position + 1 + next
}

/**
 * Words in pieces; a word that is longer than a piece stays whole, as an address or a path is copied whole.
 */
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

/** A fingerprint is compared, 8 pairs at a time, and of a list of alternatives one is typed. */
function splitLongWord(word: string): string[] {
  if (/(?:[0-9A-F]{2}:){31}/.test(word)) return word.match(/\W*(?:[0-9A-F]{2}:){8}|.+/g)!
  return /^[([].*\|.*[)\]]$/.test(word) ? word.split(/(?<=\|)/) : [word]
}
