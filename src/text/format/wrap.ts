import { escapeUnprintable } from './safe-json.ts'
import { countCharacters, UNPRINTABLE_PATTERN } from './table.ts'

/** Below this nothing is fitted: the terminal does what it can. In characters. */
const NARROWEST = 40
const GAP = 2
/** Words up to this, of addresses and names, are broken only where nothing else helps. In characters. */
const SHORT = 17
/**
 * A command within a sentence: broken into two lines it could not be copied, and half of it might be typed.
 */
const COMMAND = /(?<=\S )(?:sudo )?(?:netq|systemctl|npm run) [a-z]/

/**
 * Makes text fit a terminal: lines are wrapped at words, tables (text/format/table.ts) within their columns, and
 * nothing is cut off. What fits stays as it is. A table is known by its second line, of dashes, which tells
 * where the columns begin; its rows are held back until it ends, as all of them decide how wide the columns
 * are.
 */
export class TextWrapper {
  private readonly width: number
  private rest = ''
  /** JSON is for programs, and stays as it is. */
  private json: boolean | undefined
  /** A line that may be the heads of a table: the next line tells. */
  private heads: string | undefined
  private table: { readonly heads: string; readonly dashes: string; readonly rows: string[] } | undefined

  /** @param width of the terminal, in characters */
  constructor(width: number) {
    this.width = width
  }

  /** Takes the next part of the text, wherever it ends, and returns what can be shown by now. */
  push(text: string): string {
    this.json ??= text === '' ? undefined : /^[[{]/.test(text)
    // Whoever wrote it should have seen to that; it may come from a server of an older version, though.
    if (this.json) return escapeUnprintable(text)
    const safe = harmless(text)
    if (this.width < NARROWEST) return safe
    const lines = (this.rest + safe).split('\n')
    this.rest = lines.pop()!
    return lines.map((line) => this.line(line)).join('')
  }

  /** What is left; the next part begins a new text. */
  end(): string {
    const { rest } = this
    this.rest = ''
    this.json = undefined
    if (rest === '') return this.release()
    if (!this.isRow(rest)) return this.release() + wrapped(rest, this.width).slice(0, -1)
    this.table!.rows.push(rest)
    return this.release()
  }

  private line(line: string): string {
    if (this.heads !== undefined && /^-+( {2}-+)+$/.test(line)) {
      this.table = { heads: this.heads, dashes: line, rows: [] }
      this.heads = undefined
      return ''
    }
    if (this.isRow(line)) {
      this.table!.rows.push(line)
      return ''
    }
    const before = this.release()
    if (!/^\S.* {2}/.test(line)) return before + wrapped(line, this.width)
    this.heads = line
    return before
  }

  /** Whether a line belongs to the table: between its columns it has spaces. */
  private isRow(line: string): boolean {
    if (!this.table || line === '') return false
    return cellsOf(line, this.table.dashes) !== undefined
  }

  private release(): string {
    const { heads, table } = this
    this.heads = undefined
    this.table = undefined
    if (table) return fittedTable(table, this.width)
    return heads === undefined ? '' : wrapped(heads, this.width)
  }
}

/** What cannot be printed, turns the text around or takes no room is `?`; lines and tabs stay. */
function harmless(text: string): string {
  return /^[\n\t -~]*$/.test(text)
    ? text
    : text.replace(UNPRINTABLE_PATTERN, (char) => (char === '\n' || char === '\t' ? char : '?'))
}

/** The whole of a text. */
export function wrapText(text: string, width: number): string {
  const fitter = new TextWrapper(width)
  return fitter.push(text) + fitter.end()
}

/** The cells of a row, or undefined if the line is none of this table's. */
function cellsOf(line: string, dashes: string): string[] | undefined {
  const characters = [...line]
  const cells: string[] = []
  let at = 0
  for (const dash of dashes.split('  ')) {
    cells.push(
      characters
        .slice(at, at + dash.length)
        .join('')
        .trimEnd(),
    )
    const gap = characters.slice(at + dash.length, at + dash.length + GAP)
    if (gap.some((character) => character !== ' ')) return undefined
    at += dash.length + GAP
  }
  return characters.length > at - GAP ? undefined : cells
}

function fittedTable(
  { heads, dashes, rows }: { heads: string; dashes: string; rows: string[] },
  width: number,
): string {
  if (dashes.length <= width) return [heads, dashes, ...rows].map((line) => `${line}\n`).join('')
  const lines = [heads, ...rows].map((line) => cellsOf(line, dashes) ?? [line])
  const count = lines[0]!.length
  const columns = Array.from({ length: count }, (_, index) => lines.map((cells) => cells[index] ?? ''))
  const natural = columns.map(widest)
  const { gap, shares: able } = shared(natural, columns, width)
  const shares = settled(able, natural, columns, width - gap * (count - 1))
  const shown = lines.map((cells) => rowOf(cells, shares, gap))
  shown.splice(1, 0, `${shares.map((share) => '-'.repeat(share)).join(' '.repeat(gap))}\n`)
  return shown.join('')
}

/** Not Math.max(...cells): a table of 200,000 rows has more of them than a call may have arguments. */
function widest(cells: readonly string[]): number {
  return cells.reduce((width, cell) => Math.max(width, countCharacters(cell)), 1)
}

/**
 * How wide each column may be, and the gap between them: the widest are made narrower first. Words stay whole
 * while that is possible, with a gap of one space too; then long words are broken, then heads and short ones,
 * and numbers last: one that is broken is read as two.
 */
function shared(natural: readonly number[], columns: readonly string[][], width: number) {
  const words = columns.map((cells) => cells.map((cell) => cell.split(' ')))
  const isNumber = (word: string) => /^\d+$/.test(word)
  const stages: { whole: (word: string, row: number) => boolean; gaps: number[] }[] = [
    { whole: () => true, gaps: [GAP, 1] },
    { whole: (word, row) => row === 0 || countCharacters(word) <= SHORT || isNumber(word), gaps: [GAP, 1] },
    { whole: isNumber, gaps: [1] },
    { whole: () => false, gaps: [1] },
  ]
  let from = natural
  for (const { whole, gaps } of stages) {
    const floor = words.map((cells) =>
      widest(cells.flatMap((cell, row) => cell.filter((word) => whole(word, row)))),
    )
    for (const gap of gaps) {
      const shares = narrowed(from, floor, width - gap * (columns.length - 1))
      if (shares) return { gap, shares }
    }
    from = floor
  }
  return { gap: GAP, shares: [...natural] }
}

/** Undefined where even the floor is too wide. */
function narrowed(from: readonly number[], floor: readonly number[], room: number): number[] | undefined {
  const shares = [...from]
  while (sum(shares) > room) {
    const able = shares.map((share, index) => (share > floor[index]! ? share : 0))
    const index = able.indexOf(Math.max(...able))
    if (able[index] === 0) return undefined
    shares[index]! -= 1
  }
  return shares
}

const sum = (all: readonly number[]) => all.reduce((total, one) => total + one, 0)

/** Columns whose pieces need less than their share leave the rest to the one that was narrowed most. */
function settled(
  shares: readonly number[],
  natural: readonly number[],
  columns: readonly string[][],
  room: number,
): number[] {
  const used = columns.map((cells, index) => widest(cells.flatMap((cell) => broken(cell, shares[index]!))))
  const lacks = natural.map((width, index) => width - shares[index]!)
  const most = lacks.indexOf(Math.max(...lacks))
  const wider = used.with(most, Math.min(natural[most]!, used[most]! + room - sum(used)))
  return wider.with(most, widest(columns[most]!.flatMap((cell) => broken(cell, wider[most]!))))
}

function rowOf(cells: readonly string[], shares: readonly number[], gap: number): string {
  const parts = shares.map((share, index) => broken(cells[index] ?? '', share))
  const height = Math.max(...parts.map((part) => part.length))
  let text = ''
  for (let line = 0; line < height; line++) {
    const padded = parts.map((part, index) => {
      const piece = part[line] ?? ''
      return piece + ' '.repeat(Math.max(0, shares[index]! - countCharacters(piece)))
    })
    text += `${padded.join(' '.repeat(gap)).trimEnd()}\n`
  }
  return text
}

/** A text in pieces of at most this width: at spaces, and within a word only where it is longer than that. */
function broken(text: string, width: number): string[] {
  const pieces: string[] = []
  let piece = ''
  for (const word of text.split(' ')) {
    if (piece !== '' && countCharacters(piece) + 1 + countCharacters(word) <= width) {
      piece += ` ${word}`
      continue
    }
    if (piece !== '') pieces.push(piece)
    const characters = [...word]
    while (characters.length > width) pieces.push(characters.splice(0, breakIn(characters, width)).join(''))
    piece = characters.join('')
  }
  return [...pieces, piece]
}

/** Where a word is broken: behind a mark, if one is in the second half of what fits. */
function breakIn(characters: readonly string[], width: number): number {
  for (let at = width; at > width / 2; at--) if (':,/-_'.includes(characters[at - 1]!)) return at
  return width
}

/**
 * A line in lines that fit, each with its end; those after the first begin where the text of the first does,
 * or two further.
 */
function wrapped(line: string, width: number): string {
  if (countCharacters(line) <= width) return `${line}\n`
  const [, lead = '', text = ''] = /^(\s*(?:\S.*? {2,})?)(.*)$/.exec(line)!
  const indent =
    lead.trim() === '' ? lead.length + (lead === '' && !/^netq /.test(text) ? 0 : 2) : lead.length
  if (indent > width / 2) return `${line}\n`
  const at = commandIn(text, width - indent)
  const [sentence, command] = at < 0 ? [text, ''] : [text.slice(0, at).trimEnd(), text.slice(at)]
  const pieces = wordsIn(sentence, width - lead.length, width - indent)
  if (command !== '') {
    const last = pieces.at(-1)!
    const used = countCharacters(last) + (pieces.length === 1 ? lead.length : indent)
    if (used + 1 + countCharacters(command) <= width) pieces[pieces.length - 1] = `${last} ${command}`
    else pieces.push(command)
  }
  return pieces.map((piece, index) => `${index === 0 ? lead : ' '.repeat(indent)}${piece}\n`).join('')
}

/** Where the command begins that stays whole: the first after which all fits, or else the last; -1: none. */
function commandIn(text: string, width: number): number {
  const at = text.search(COMMAND)
  if (at < 0 || countCharacters(text.slice(at)) <= width) return at
  const next = commandIn(text.slice(at + 1), width)
  return next < 0 ? at : at + 1 + next
}

/**
 * Words in pieces; a word that is longer than a piece stays whole, as an address or a path is copied whole.
 */
function wordsIn(text: string, first: number, other: number): string[] {
  const pieces: string[] = ['']
  for (const word of text.split(' ')) {
    const parts = countCharacters(word) > other ? partsOf(word) : [word]
    for (const [index, part] of parts.entries()) {
      const last = pieces.at(-1)!
      const width = pieces.length === 1 ? first : other
      const joined = last === '' || index > 0 ? last + part : `${last} ${part}`
      if (last === '' || countCharacters(joined) <= width) pieces[pieces.length - 1] = joined
      else pieces.push(part)
    }
  }
  return pieces
}

/** A fingerprint is compared, 8 pairs at a time, and of a list of alternatives one is typed. */
function partsOf(word: string): string[] {
  if (/(?:[0-9A-F]{2}:){31}/.test(word)) return word.match(/\W*(?:[0-9A-F]{2}:){8}|.+/g)!
  return /^[([].*\|.*[)\]]$/.test(word) ? word.split(/(?<=\|)/) : [word]
}
