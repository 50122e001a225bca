import { forEachDifference, forEachHost } from '../../history/read/change-scan.ts'
import { Shelf } from '../../history/read/newest-buffer.ts'
import { ApiError, apiErrors } from '../../model/messages/errors.ts'
import { EXIT } from '../../model/messages/exit.ts'
import { queryWarnings, type Warning, warningsToJson } from '../../model/messages/warnings.ts'
import { builtinQueries } from '../../model/queries/specs.ts'
import { buildReplicaWarnings } from '../../store/read/staleness.ts'
import { getTableTitle, selectTables, visibleTableTitles } from '../../tables/index.ts'
import { naturalCompare } from '../../text/format/natural-sort.ts'
import { formatTable } from '../../text/format/table.ts'
import { formatIsoSeconds } from '../../text/parse/time.ts'
import { MissingRowTracker } from '../core/collection-warnings.ts'
import {
  buildHostWarnings,
  createHostFilter,
  type QueryHandler,
  type QueryParams,
  type QueryResult,
  type QuerySources,
} from '../core/handler.ts'
import {
  booleanSchema,
  nullableTimestampSchema,
  numberSchema,
  stringSchema,
  timestampSchema,
} from '../core/json-schema.ts'
import { parseTimeRange } from '../core/time-range.ts'
import {
  buildRetentionWarnings,
  MAX_CHANGES_PER_RESULT,
  type ParsedChange,
  parseTransition,
  readAgentWarnings,
  toRangeDetails,
} from './range.ts'
import { changeSummaryFields, groupSimilarChanges, toChangeSummaryJson } from './summary.ts'
import { toDbState } from './table-changes.ts'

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
export const diffHandler: QueryHandler = {
  name: builtinQueries.diff.name,
  command: {
    line: builtinQueries.diff,
    records: {
      name: 'differences',
      fields: { ...changeSummaryFields, lastChanged: nullableTimestampSchema },
      extraFields: {
        ...{ from: timestampSchema, to: timestampSchema },
        complete: {
          ...booleanSchema,
          description: 'false if some data could not be compared; see `notes` for details',
        },
        tables: {
          type: 'array',
          items: {
            type: 'object',
            properties: {
              table: stringSchema,
              added: numberSchema,
              removed: numberSchema,
              changed: numberSchema,
            },
          },
        },
      },
    },
  },
  hasVerdict: true,
  execute: differences,
}

async function differences(asked: QueryParams, { history }: QuerySources, now: number): Promise<QueryResult> {
  const range = parseTimeRange(asked, now)!
  const before = history.openAt(range.from, now)
  const known = history.openRange(range, now)
  const fits = createHostFilter(asked.hostname)
  const hosts = known.hosts.filter(fits).sort(naturalCompare)
  const tables = selectTables(asked.args)
  const counts = new Map<string, Counts>()
  const missing = new MissingRowTracker()
  const shelf = new Shelf<ParsedChange>(MAX_CHANGES_PER_RESULT)
  const names = tables.map(({ name }) => name)
  const isWhole = await forEachHost(hosts, performance.now() + WITHIN_MS, (host) =>
    forEachDifference(known.file, host, names, range, (one) => {
      const change = parseTransition(one)
      if (!change) missing.record(host, 'no-row')
      if (!change) return
      count(counts, change)
      // The first stay, as if they were the newest.
      shelf.add({ ...one, at: -shelf.count }, change)
    }),
  )
  if (!isWhole) throw new ApiError(apiErrors.create('many-changes'))
  const { found } = shelf.listAfter(Number.NEGATIVE_INFINITY)
  const place = (table: string) => visibleTableTitles.indexOf(table)
  found.sort((a, b) => place(getTableTitle(a.table.name)) - place(getTableTitle(b.table.name)))
  const tally = [...counts.values()].sort((a, b) => place(a.table) - place(b.table))
  const isTruncated = found.length < shelf.count
  const gaps = await Promise.all(
    [before, known.store].map(async (store) =>
      buildReplicaWarnings({ ...(await store.health()), markerTime: now }, now),
    ),
  )
  const ofThen = await readAgentWarnings({ store: before, to: range.from }, tables, fits)
  const about = [
    queryWarnings.create('differences', toRangeDetails({ ...range, server: known.server })),
    ...gaps.flat().filter(({ code }) => code === 'past-unknown'),
    ...buildRetentionWarnings(known, tables, fits),
    ...(hosts.length > 0 ? [] : buildHostWarnings([], asked.hostname, await known.store.health())),
    ...ofThen
      .filter(({ code }) => !HARMLESS.includes(code))
      .map((note) =>
        queryWarnings.create('of-earlier', {
          time: formatIsoSeconds(range.from),
          note: queryWarnings.format(note),
        }),
      ),
    ...(await readAgentWarnings(known, tables, fits)),
    ...missing.warnings,
  ]
  const isKnown = hosts.length > 0 || asked.hostname === undefined
  const isCertain = about.every(({ code }) => HARMLESS.includes(code))
  const json = {
    ...warningsToJson(about),
    ...{ from: range.from / 1000, to: range.to / 1000 },
    complete: isCertain,
    tables: tally,
    differences: found.map(changeRecord),
    truncatedResult: isTruncated,
  }
  const equal =
    hosts.length === 0
      ? 'Nothing was compared.'
      : `No differences${isCertain ? '' : ' in the available data'}.`
  return {
    ...(asked.args.json === true
      ? { json }
      : {
          text: tally.length > 0 ? screenOf(tally, found, isTruncated) : `${equal}\n`,
        }),
    warnings: about,
    exit: !isKnown
      ? EXIT.failed
      : tally.length > 0
        ? EXIT.negative
        : isCertain
          ? EXIT.success
          : EXIT.indeterminate,
  }
}

/** What may be noted where all was compared; the others name what is not known of one of the moments. */
const HARMLESS: readonly Warning['code'][] = ['differences', 'clocks-wrong', 'clock-behind']

function count(counts: Map<string, Counts>, change: ParsedChange): void {
  const table = getTableTitle(change.table.name)
  const so = counts.get(table) ?? { table, added: 0, removed: 0, changed: 0 }
  counts.set(table, so)
  so[({ Add: 'added', Del: 'removed', Update: 'changed' } as const)[toDbState(change)]]++
}

/** When a row went is not known from the two moments. */
function changeRecord(change: ParsedChange): Record<string, unknown> {
  const record = toChangeSummaryJson(change)
  return change.after ? record : { ...record, lastChanged: null }
}

function screenOf(counts: readonly Counts[], found: readonly ParsedChange[], isTruncated: boolean): string {
  const numbers = counts.map(({ table, added, removed, changed }) => [
    table,
    ...[added, removed, changed].map(String),
  ])
  const rows = groupSimilarChanges(found, () => '').map(({ first, what, summary }) => [
    getTableTitle(first.table.name),
    first.hostname,
    what,
    summary,
  ])
  return [
    formatTable(['Table', 'Added', 'Removed', 'Changed'], numbers),
    `${isTruncated ? `First ${found.length} differences:\n` : ''}${formatTable(['Table', 'Hostname', 'What', 'Change'], rows)}`,
  ].join('\n')
}
