import { eachHost, type Transition } from '../../history/read/change-scan.ts'
import { stateAt } from '../../history/read/snapshot-reader.ts'
import { Declined, refusals } from '../../model/messages/errors.ts'
import { ownLines } from '../../model/queries/specs.ts'
import { told } from '../../tables/core/event-builder.ts'
import { macArgument, vlanArgument, word } from '../../tables/core/filters.ts'
import type { QuestionLine, Row, Table } from '../../tables/core/table.ts'
import { mac } from '../../tables/l2/mac.ts'
import { address } from '../../tables/l3/address.ts'
import { neighbor } from '../../tables/l3/neighbor.ts'
import { formatAge } from '../../text/format/duration.ts'
import { normalizeIp } from '../../text/net/ip.ts'
import { type Asked, answerOf, fitting, type KnownSpan, type Question } from '../core/handler.ts'
import { numberOrNull, oneOf, seconds, text, textOrNull } from '../core/json-schema.ts'
import { type Place, type Sighting, storyOf, WHAT, wordsOf } from './address-timeline.ts'
import { type Changed, changedIn, foundBetween, sinceYesterday, WITHIN_MS } from './range.ts'

/** Where a row of one of these tables has the address. */
const PLACES: Readonly<Record<string, (row: Row) => Place>> = {
  [mac.name]: (row) => ({
    kind: row.origin === true ? 'own' : row.remote === true ? 'far' : 'learned',
    interface: told(row, 'egressPort') ?? '?',
  }),
  [address.name]: (row) => ({ kind: 'own', interface: told(row, 'interface') ?? '?' }),
  [neighbor.name]: (row) => ({
    kind: row.remote === true ? 'far' : 'learned',
    interface: told(row, 'interface') ?? '?',
    mac: told(row, 'macAddress') ?? '?',
  }),
}

/** @param keysOf what the keys begin with of rows that have the address that is asked for */
function historyOf(
  line: QuestionLine,
  tables: readonly Table[],
  keysOf: (args: Asked['args']) => readonly string[],
): Question {
  const fields = { time: seconds, hostname: text, what: oneOf(...WHAT), vlan: numberOrNull }
  return {
    name: line.name,
    command: {
      line,
      records: {
        name: line.name,
        fields: { ...fields, from: textOrNull, to: textOrNull, sentence: text },
      },
    },
    async answer(asked, from, now) {
      const beginnings = keysOf(asked.args)
      const vlan = vlanArgument(asked.args)
      const take = (transition: Transition) => {
        if (!beginnings.some((one) => transition.key.startsWith(one))) return undefined
        const change = changedIn(transition)
        return change && (vlan === undefined || vlanOf(change) === vlan) ? change : undefined
      }
      const { found, isCut, known, notes } = await foundBetween(
        tables,
        sinceYesterday(asked),
        from,
        now,
        take,
      )
      // Whoever asks who had an address means those, too, with whom it has been all the time.
      const first = await rowsAt(known, tables, fitting(asked.hostname), take)
      const story = storyOf([
        ...first.map((change) => ({ ...sightingOf(change), time: known.from, already: true as const })),
        ...found.toReversed().map(sightingOf),
      ])
      const listing = {
        name: line.name,
        count: story.length,
        isCut,
        heads: ['When', 'What'],
        cells: () => story.map((one) => [formatAge(now - one.time), wordsOf(one)]),
        records: () => story.map((one) => ({ ...one, time: one.time / 1000, sentence: wordsOf(one) })),
      }
      return answerOf(listing, asked, notes, { markerTime: now, writableSince: 0 }, now)
    },
  }
}

/** What is taken of the rows that were there when the while began. */
async function rowsAt(
  { file, from, hosts }: KnownSpan,
  tables: readonly Table[],
  fits: (hostname: string) => boolean,
  take: (transition: Transition) => Changed | undefined,
): Promise<Changed[]> {
  const found: Changed[] = []
  const isWhole = await eachHost(hosts.filter(fits), performance.now() + WITHIN_MS, (hostname) => {
    for (const { name: table } of tables)
      for (const [key, { row, changed }] of stateAt(file, hostname, table, from)) {
        const change = take({ hostname, table, key, at: from, changed, after: row })
        if (change) found.push(change)
      }
  })
  if (!isWhole) throw new Declined(refusals.of('many-changes'))
  return found
}

function sightingOf(change: Changed): Sighting {
  const place = PLACES[change.table.name]!
  return {
    hostname: change.hostname,
    time: change.changed,
    vlan: vlanOf(change),
    before: change.before && place(change.before.row),
    after: change.after && place(change.after.row),
  }
}

function vlanOf({ before, after }: Changed): number | null {
  const { vlan } = (after ?? before)!.row
  return typeof vlan === 'number' ? vlan : null
}

/** Where a MAC address was learned, and where it went. */
export const macHistoryQuestion = historyOf(ownLines['mac-history'], [mac], (args) => [
  `${macArgument(args)} `,
])

/** On which interfaces an IP address was, and by which MAC address others knew it. */
export const addressHistoryQuestion = historyOf(ownLines['address-history'], [address, neighbor], (args) => {
  const ip = normalizeIp(word(args, 'ip') ?? '')
  return [`${ip}/`, `${ip} `]
})
