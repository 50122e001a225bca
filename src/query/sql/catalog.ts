import { Declined, refusals } from '../../model/messages/errors.ts'
import { ownLines } from '../../model/queries/specs.ts'
import { cellOf } from '../../tables/core/columns.ts'
import { word } from '../../tables/core/filters.ts'
import type { Value } from '../../tables/core/table.ts'
import { toPrintable } from '../../text/format/table.ts'
import { answerOf, type Question } from '../core/handler.ts'
import { flag, type Schema, text } from '../core/json-schema.ts'
import type { Listing } from '../core/result-table.ts'
import { nameHere } from './netql.ts'
import { views } from './views.ts'

/** Each is a record with these fields, which are its cells. */
function listingOf(
  heads: Readonly<Record<string, string>>,
  all: readonly Record<string, unknown>[],
): Listing {
  return {
    name: 'query',
    count: all.length,
    heads: Object.values(heads),
    cells: () => all.map((one) => Object.keys(heads).map((field) => cellOf(one[field] as Value))),
    records: () => [...all],
  }
}

const recordsWith = (fields: Readonly<Record<string, Schema>>) => ({ name: 'query', fields })

/** What a query can name. */
export const queryTablesQuestion: Question = {
  name: ownLines['query-tables'].name,
  command: {
    line: ownLines['query-tables'],
    records: recordsWith({ table: text, keys: { type: 'array', items: text }, about: text }),
  },
  async answer(asked, _, now) {
    const all = views.map(({ name, keys, about }) => ({ table: name, keys, about }))
    const heads = { table: 'Table', keys: 'Key Fields', about: 'What' }
    return answerOf(listingOf(heads, all), asked, [], { markerTime: now, writableSince: 0 }, now)
  },
}

/** The fields of one of them. */
export const queryFieldsQuestion: Question = {
  name: ownLines['query-fields'].name,
  command: { line: ownLines['query-fields'], records: recordsWith({ field: text, type: text, key: flag }) },
  async answer(asked, _, now) {
    const name = word(asked.args, 'table') ?? ''
    const view = views.find((one) => one.name === nameHere(name))
    if (!view) throw new Declined(refusals.of('no-table', { table: toPrintable(name) }))
    const all = Object.entries(view.fields).map(([field, type]) => ({
      field,
      type,
      key: view.keys.includes(field),
    }))
    return answerOf(
      listingOf({ field: 'Field', type: 'Type', key: 'Key' }, all),
      asked,
      [],
      { markerTime: now, writableSince: 0 },
      now,
    )
  },
}
