import { eachDifference, eachHost } from '../../history/read/change-scan.ts'
import { Shelf } from '../../history/read/newest-buffer.ts'
import { Declined, refusals } from '../../model/messages/errors.ts'
import { EXIT } from '../../model/messages/exit.ts'
import { type Note, notes, notesJson } from '../../model/messages/warnings.ts'
import { ownLines } from '../../model/queries/specs.ts'
import { buildReplicaWarnings } from '../../store/read/staleness.ts'
import { shownAs, shownNames, tablesAsked } from '../../tables/index.ts'
import { naturalCompare } from '../../text/format/natural-sort.ts'
import { formatTable } from '../../text/format/table.ts'
import { formatIsoSeconds } from '../../text/parse/time.ts'
import { Missing } from '../core/collection-warnings.ts'
import {
  type AnswerValue,
  type Asked,
  fitting,
  hostNotes,
  type Question,
  type Sources,
} from '../core/handler.ts'
import { flag, number, seconds, secondsOrNull, text } from '../core/json-schema.ts'
import { rangeAsked } from '../core/time-range.ts'
import { agentsNotes, type Changed, changedIn, MOST, notKept, timesOf } from './range.ts'
import { summaryFields, summaryRecord, together } from './summary.ts'
import { dbState } from './table-changes.ts'

/**
 * Half of it is no answer, so it has longer than others that look through changes. All tables of 1,000 hosts
 * with 333 changes a day take some 2 s, and more on a busy server.
 */
const WITHIN_MS = 15_000

/** How many rows of a table differ. */
interface Counts {
  readonly table: string
  added: number
  removed: number
  changed: number
}

/** How the network differs between two moments. */
export const diffQuestion: Question = {
  name: ownLines.diff.name,
  command: {
    line: ownLines.diff,
    records: {
      name: 'differences',
      fields: { ...summaryFields, lastChanged: secondsOrNull },
      beside: {
        ...{ from: seconds, to: seconds },
        complete: { ...flag, description: 'false: not all could be compared; the notes say what' },
        tables: {
          type: 'array',
          items: {
            type: 'object',
            properties: { table: text, added: number, removed: number, changed: number },
          },
        },
      },
    },
  },
  judges: true,
  answer: differences,
}

async function differences(asked: Asked, { past }: Sources, now: number): Promise<AnswerValue> {
  const range = rangeAsked(asked, now)!
  const before = past.at(range.from, now)
  const known = past.between(range, now)
  const fits = fitting(asked.hostname)
  const hosts = known.hosts.filter(fits).sort(naturalCompare)
  const tables = tablesAsked(asked.args)
  const counts = new Map<string, Counts>()
  const missing = new Missing()
  const shelf = new Shelf<Changed>(MOST)
  const names = tables.map(({ name }) => name)
  const isWhole = await eachHost(hosts, performance.now() + WITHIN_MS, (host) =>
    eachDifference(known.file, host, names, range, (one) => {
      const change = changedIn(one)
      if (!change) missing.tell(host, 'no-row')
      if (!change) return
      count(counts, change)
      // The first stay, as if they were the newest.
      shelf.put({ ...one, at: -shelf.count }, change)
    }),
  )
  if (!isWhole) throw new Declined(refusals.of('many-changes'))
  const { found } = shelf.after(Number.NEGATIVE_INFINITY)
  const place = (table: string) => shownNames.indexOf(table)
  found.sort((a, b) => place(shownAs(a.table.name)) - place(shownAs(b.table.name)))
  const tally = [...counts.values()].sort((a, b) => place(a.table) - place(b.table))
  const isCut = found.length < shelf.count
  const gaps = await Promise.all(
    [before, known.store].map(async (store) =>
      buildReplicaWarnings({ ...(await store.health()), markerTime: now }, now),
    ),
  )
  const ofThen = await agentsNotes({ store: before, to: range.from }, tables, fits)
  const about = [
    notes.of('differences', timesOf({ ...range, server: known.server })),
    ...gaps.flat().filter(({ code }) => code === 'past-unknown'),
    ...notKept(known, tables, fits),
    ...(hosts.length > 0 ? [] : hostNotes([], asked.hostname, await known.store.health())),
    ...ofThen
      .filter(({ code }) => !HARMLESS.includes(code))
      .map((note) => notes.of('of-earlier', { time: formatIsoSeconds(range.from), note: notes.words(note) })),
    ...(await agentsNotes(known, tables, fits)),
    ...missing.notes,
  ]
  const isKnown = hosts.length > 0 || asked.hostname === undefined
  const isCertain = about.every(({ code }) => HARMLESS.includes(code))
  const json = {
    ...notesJson(about),
    ...{ from: range.from / 1000, to: range.to / 1000 },
    complete: isCertain,
    tables: tally,
    differences: found.map(changeRecord),
    truncatedResult: isCut,
  }
  const equal =
    hosts.length === 0
      ? 'Nothing was compared.'
      : `Nothing is different${isCertain ? '' : ', as far as is known'}.`
  return {
    ...(asked.args.json === true
      ? { json }
      : {
          text: tally.length > 0 ? screenOf(tally, found, isCut) : `${equal}\n`,
        }),
    notes: about,
    exit: !isKnown ? EXIT.failed : tally.length > 0 ? EXIT.no : isCertain ? EXIT.done : EXIT.unjudged,
  }
}

/** What may be noted where all was compared; the others name what is not known of one of the moments. */
const HARMLESS: readonly Note['code'][] = ['differences', 'clocks-wrong', 'clock-behind']

function count(counts: Map<string, Counts>, change: Changed): void {
  const table = shownAs(change.table.name)
  const so = counts.get(table) ?? { table, added: 0, removed: 0, changed: 0 }
  counts.set(table, so)
  so[({ Add: 'added', Del: 'removed', Update: 'changed' } as const)[dbState(change)]]++
}

/** When a row went is not known from the two moments. */
function changeRecord(change: Changed): Record<string, unknown> {
  const record = summaryRecord(change)
  return change.after ? record : { ...record, lastChanged: null }
}

function screenOf(counts: readonly Counts[], found: readonly Changed[], isCut: boolean): string {
  const numbers = counts.map(({ table, added, removed, changed }) => [
    table,
    ...[added, removed, changed].map(String),
  ])
  const rows = together(found, () => '').map(({ first, what, summary }) => [
    shownAs(first.table.name),
    first.hostname,
    what,
    summary,
  ])
  return [
    formatTable(['Table', 'Added', 'Removed', 'Changed'], numbers),
    `${isCut ? `The first ${found.length} of them:\n` : ''}${formatTable(['Table', 'Hostname', 'What', 'Change'], rows)}`,
  ].join('\n')
}
