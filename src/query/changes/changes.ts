import { ownLines } from '../../model/queries/specs.ts'
import { tablesAsked } from '../../tables/index.ts'
import { answerOf, type Question } from '../core/handler.ts'
import { seconds } from '../core/json-schema.ts'
import { changesBetween } from './range.ts'
import { cellsOf, HEADS, summaryFields, summaryRecord } from './summary.ts'

/** What changed, whatever it was: what came before a trouble. */
export const changesQuestion: Question = {
  name: ownLines.changes.name,
  command: {
    line: ownLines.changes,
    records: { name: 'changes', fields: { ...summaryFields, lastChanged: seconds } },
  },
  async answer(asked, from, now) {
    const { found, count, isCut, notes } = await changesBetween(tablesAsked(asked.args), asked, from, now)
    const listing = {
      name: 'changes',
      count,
      isCut,
      heads: HEADS,
      cells: () => cellsOf(found, now),
      records: () => found.map(summaryRecord),
    }
    return answerOf(listing, asked, notes, { markerTime: now, writableSince: 0 }, now)
  },
}
