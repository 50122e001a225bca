import { toPrintable, truncatePrintable } from './table.ts'

/** The separators after which a message goes on with another thought, the strongest first. */
const CLAUSE_SEPARATORS: readonly RegExp[] = [
  /[:;.] /g,
  /, (?=(?:so|which|but|because|although|while|also|above|below|and \d+ more)\b)| (?=\([^()]* [^()]*\)$)/g,
]
/** Fewer words only name an object, as in `BGP: leaf01 swp51`. */
const MIN_STATEMENT_WORDS = 4
/** A plain word, which the name of an object lacks: `a.example.net swp1 to r2 swp2 (VRF red)`. */
const PROSE_PATTERN = /(?:^| )[a-z]{3,}(?: |$)/
const OMISSION = ', and more'

const countChars = (text: string, char: string): number => text.split(char).length - 1

const isStatement = (text: string): boolean =>
  text.split(' ').length >= MIN_STATEMENT_WORDS &&
  PROSE_PATTERN.test(text) &&
  countChars(text, '(') === countChars(text, ')')

/**
 * Splits a line after the last whole clause that fits.
 * @returns undefined if not even the first statement fits
 */
export function splitAtClause(text: string, maxChars: number): { head: string; rest: string } | undefined {
  if (text.length <= maxChars) return { head: text, rest: '' }
  for (const separator of CLAUSE_SEPARATORS) {
    const last = [...text.matchAll(separator)].findLast(
      ({ index }) => index <= maxChars && isStatement(text.slice(0, index)),
    )
    if (last) return { head: text.slice(0, last.index), rest: text.slice(last.index + last[0].length) }
  }
  return undefined
}

/** Like `truncatePrintable`, but leaves out whole clauses or items of a list, if the text has any. */
export function shortenAtClause(text: string, maxChars: number): string {
  const line = toPrintable(text)
  if (line.length <= maxChars) return line
  const room = maxChars - OMISSION.length
  const clauses = splitAtClause(line, room)?.head ?? ''
  const items = line.slice(0, Math.max(0, line.lastIndexOf(', ', room)))
  const head = items.length > clauses.length && isStatement(items) ? items : clauses
  return head === '' ? truncatePrintable(line, maxChars) : head + OMISSION
}
