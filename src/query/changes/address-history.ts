import { forEachHost, type Transition } from '../../history/read/change-scan.ts'
import { readStateAt } from '../../history/read/snapshot-reader.ts'
import { ApiError, apiErrors } from '../../model/messages/errors.ts'
import { builtinQueries } from '../../model/queries/specs.ts'
import { fieldText } from '../../tables/core/event-builder.ts'
import { parseMacArgument, parseVlanArgument, stringArgument } from '../../tables/core/filters.ts'
import type { QuerySpec, Row, Table } from '../../tables/core/table.ts'
import { macTable } from '../../tables/l2/mac.ts'
import { addressTable } from '../../tables/l3/address.ts'
import { neighborTable } from '../../tables/l3/neighbor.ts'
import { formatAge } from '../../text/format/duration.ts'
import { normalizeIp } from '../../text/net/ip.ts'
import {
  type AvailableRange,
  createHostFilter,
  type QueryHandler,
  type QueryParams,
  renderResultTable,
} from '../core/handler.ts'
import {
  createEnumSchema,
  nullableNumberSchema,
  nullableStringSchema,
  stringSchema,
  timestampSchema,
} from '../core/json-schema.ts'
import {
  type AddressLocation,
  type AddressSighting,
  buildAddressTimeline,
  formatTimelineEntry,
  TIMELINE_ACTIONS,
} from './address-timeline.ts'
import {
  CHANGE_SCAN_TIMEOUT_MS,
  defaultToLastDay,
  type ParsedChange,
  parseTransition,
  scanHistory,
} from './range.ts'

/** Where a row of one of these tables has the address. */
const PLACES: Readonly<Record<string, (row: Row) => AddressLocation>> = {
  [macTable.name]: (row) => ({
    kind: row.origin === true ? 'own' : row.remote === true ? 'far' : 'learned',
    interface: fieldText(row, 'egressPort') ?? '?',
  }),
  [addressTable.name]: (row) => ({ kind: 'own', interface: fieldText(row, 'interface') ?? '?' }),
  [neighborTable.name]: (row) => ({
    kind: row.remote === true ? 'far' : 'learned',
    interface: fieldText(row, 'interface') ?? '?',
    mac: fieldText(row, 'macAddress') ?? '?',
  }),
}

/** @param keysOf what the keys begin with of rows that have the address that is asked for */
function historyOf(
  line: QuerySpec,
  tables: readonly Table[],
  keysOf: (args: QueryParams['args']) => readonly string[],
): QueryHandler {
  const fields = {
    time: timestampSchema,
    hostname: stringSchema,
    what: createEnumSchema(...TIMELINE_ACTIONS),
    vlan: nullableNumberSchema,
  }
  return {
    name: line.name,
    command: {
      line,
      records: {
        name: line.name,
        fields: { ...fields, from: nullableStringSchema, to: nullableStringSchema, sentence: stringSchema },
      },
    },
    async execute(asked, from, now) {
      const beginnings = keysOf(asked.args)
      const vlan = parseVlanArgument(asked.args)
      const take = (transition: Transition) => {
        if (!beginnings.some((one) => transition.key.startsWith(one))) return undefined
        const change = parseTransition(transition)
        return change && (vlan === undefined || vlanOf(change) === vlan) ? change : undefined
      }
      const { items, isTruncated, range, warnings } = await scanHistory(
        tables,
        defaultToLastDay(asked),
        from,
        now,
        take,
      )
      // Whoever asks who had an address means those, too, with whom it has been all the time.
      const first = await rowsAt(range, tables, createHostFilter(asked.hostname), take)
      const story = buildAddressTimeline([
        ...first.map((change) => ({ ...sightingOf(change), time: range.from, already: true as const })),
        ...items.toReversed().map(sightingOf),
      ])
      const listing = {
        name: line.name,
        count: story.length,
        isTruncated: isTruncated,
        headers: ['When', 'What'],
        cells: () => story.map((one) => [formatAge(now - one.time), formatTimelineEntry(one)]),
        records: () =>
          story.map((one) => ({ ...one, time: one.time / 1000, sentence: formatTimelineEntry(one) })),
      }
      return renderResultTable(listing, asked, warnings, { markerTime: now, writableSince: 0 }, now)
    },
  }
}

/** What is taken of the rows that were there when the while began. */
async function rowsAt(
  { file, from, hosts }: AvailableRange,
  tables: readonly Table[],
  fits: (hostname: string) => boolean,
  take: (transition: Transition) => ParsedChange | undefined,
): Promise<ParsedChange[]> {
  const found: ParsedChange[] = []
  const isWhole = await forEachHost(
    hosts.filter(fits),
    performance.now() + CHANGE_SCAN_TIMEOUT_MS,
    (hostname) => {
      for (const { name: table } of tables)
        for (const [key, { row, changed }] of readStateAt(file, hostname, table, from)) {
          const change = take({ hostname, table, key, at: from, changed, after: row })
          if (change) found.push(change)
        }
    },
  )
  if (!isWhole) throw new ApiError(apiErrors.create('many-changes'))
  return found
}

function sightingOf(change: ParsedChange): AddressSighting {
  const place = PLACES[change.table.name]!
  return {
    hostname: change.hostname,
    time: change.changed,
    vlan: vlanOf(change),
    before: change.before && place(change.before.row),
    after: change.after && place(change.after.row),
  }
}

function vlanOf({ before, after }: ParsedChange): number | null {
  const { vlan } = (after ?? before)!.row
  return typeof vlan === 'number' ? vlan : null
}

/** Where a MAC address was learned, and where it went. */
export const macHistoryHandler = historyOf(builtinQueries['mac-history'], [macTable], (args) => [
  `${parseMacArgument(args)} `,
])

/** On which interfaces an IP address was, and by which MAC address others knew it. */
export const addressHistoryHandler = historyOf(
  builtinQueries['address-history'],
  [addressTable, neighborTable],
  (args) => {
    const ip = normalizeIp(stringArgument(args, 'ip') ?? '')
    return [`${ip}/`, `${ip} `]
  },
)
