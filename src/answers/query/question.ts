import { ownLines } from '../../model/questions.ts'
import { word } from '../../tables/arguments.ts'
import { cellOf } from '../../tables/columns.ts'
import { printable } from '../../text/table.ts'
import type { Listing } from '../listing.ts'
import { answerOf, type Question } from '../question.ts'
import { type Found, queried } from './engine-child.ts'
import { type About, Loading } from './load.ts'
import { viewFields } from './views.ts'

/** SQL over the tables as they are, or were, and over what changed (docs/decisions/32-sql.md). */
export const queryQuestion: Question = {
  name: ownLines.query.name,
  command: {
    line: ownLines.query,
    records: { name: 'query', fields: {} },
  },
  async answer(asked, from, at) {
    const query = {
      sql: word(asked.args, 'sql') ?? '',
      views: viewFields,
    }
    let about: About | undefined
    const found = await queried(query, async (reads, put) => {
      about = await new Loading(asked, from, at).load(reads, put)
    })
    const { notes, health, unreadable, isCut } = about!
    if (asked.args.csv === true) return { text: csvOf(found), notes }
    const listing = listingOf(found, isCut)
    return answerOf(listing, asked, notes, health, at, unreadable)
  },
}

function listingOf({ columns, rows, isCut }: Found, isMissing: boolean): Listing {
  const names = distinctNames(columns)
  return {
    name: 'query',
    count: rows.length,
    isCut: isCut || isMissing,
    heads: columns,
    cells: () => rows.map((row) => row.map(cellOf)),
    records: () => rows.map((row) => Object.fromEntries(names.map((name, i) => [name, row[i]]))),
  }
}

/** Two columns may have one name: in JSON the second `hostname` is `hostname:2`. */
function distinctNames(columns: readonly string[]): string[] {
  const seen = new Map<string, number>()
  return columns.map((column) => {
    const times = (seen.get(column) ?? 0) + 1
    seen.set(column, times)
    return times === 1 ? column : `${column}:${times}`
  })
}

/** As RFC 4180 has it, but for the ends of lines, which are those of Unix. */
function csvOf({ columns, rows }: Found): string {
  const cellIn = (text: string) => (/[",]/.test(text) ? `"${text.replaceAll('"', '""')}"` : text)
  const lines = [columns, ...rows.map((row) => row.map(cellOf))]
  return lines.map((cells) => `${cells.map((cell) => cellIn(printable(cell))).join(',')}\n`).join('')
}
