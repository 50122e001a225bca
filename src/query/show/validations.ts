import { findNewestChanges, type Transition } from '../../history/read/change-scan.ts'
import { parseValidationRow, VALIDATION_KEY_PREFIX } from '../../model/events/validation-events.ts'
import { queryWarnings, type Warning } from '../../model/messages/warnings.ts'
import { builtinQueries } from '../../model/queries/specs.ts'
import type { ValidationStatus } from '../../model/settings/validation.ts'
import { buildReplicaWarnings, buildStalenessWarnings } from '../../store/read/staleness.ts'
import { createNameFilter, stringArgument } from '../../tables/core/filters.ts'
import { formatAge } from '../../text/format/duration.ts'
import { naturalCompare } from '../../text/format/natural-sort.ts'
import { compileGlob } from '../../text/parse/glob.ts'
import {
  buildRetentionWarnings,
  CHANGE_SCAN_TIMEOUT_MS,
  defaultToLastDay,
  MAX_CHANGES_PER_RESULT,
  toRangeDetails,
} from '../changes/range.ts'
import { CHECK_VERDICTS } from '../checks/handler.ts'
import { type QueryHandler, renderResultTable } from '../core/handler.ts'
import {
  createEnumSchema,
  nullableStringSchema,
  nullableTimestampSchema,
  numberSchema,
  stringSchema,
} from '../core/json-schema.ts'
import type { ResultTable } from '../core/result-table.ts'
import { parseTimeRange } from '../core/time-range.ts'

/** What the servers write of themselves: the table, and as whose it is kept. */
const OF_SERVERS = 'cluster'

const headers = ['Name', 'Type', 'Verdict', 'When', 'Judged', 'Failed', 'Unknown', 'Failing For', 'First']

const fields = {
  ...{
    name: stringSchema,
    check: stringSchema,
    every: { ...numberSchema, description: 'interval between runs, in seconds' },
  },
  verdict: createEnumSchema(...CHECK_VERDICTS),
  time: nullableTimestampSchema,
  ...{
    judged: numberSchema,
    failed: numberSchema,
    unknown: numberSchema,
    failingSince: nullableTimestampSchema,
    first: nullableStringSchema,
  },
}

/** What came of the scheduled checks the last time, now or at a moment of the past. */
export const validationHandler: QueryHandler = {
  name: builtinQueries.validation.name,
  command: { line: builtinQueries.validation, records: { name: 'validation', fields } },
  async execute(asked, { store }, at) {
    const [all, health] = await Promise.all([store.validations(), store.health()])
    const name = stringArgument(asked.args, 'name')
    const isWanted = createNameFilter(asked.args, 'name')
    const wanted = all.filter((one) => isWanted(one.name))
    const sorted = [...wanted].sort((a, b) => naturalCompare(a.name, b.name))
    const unknown = wanted.length > 0 ? [] : unknownName(name, all)
    const listing = { name: 'validation', count: wanted.length, ...rowsOf(sorted, at) }
    return renderResultTable(listing, asked, [...buildReplicaWarnings(health, at), ...unknown], health, at)
  },
}

/** The same of each time in a while: when a check began to fail, and how often it did. */
export const validationHistoryHandler: QueryHandler = {
  name: builtinQueries['validation-history'].name,
  command: {
    line: builtinQueries['validation-history'],
    records: { name: 'validation-history', fields },
  },
  async execute(asked, { store, history }, now) {
    const { from, to } = parseTimeRange(defaultToLastDay(asked), now)!
    const known = history.openRange({ from, to: Math.min(to, now) }, now)
    const name = stringArgument(asked.args, 'name')
    const isWanted = createNameFilter(asked.args, 'name')
    const take = ({ key, after }: Transition) => {
      if (after === undefined || !key.startsWith(VALIDATION_KEY_PREFIX)) return undefined
      const one = parseValidationRow(key, after)
      return isWanted(one.name) ? one : undefined
    }
    const asking = { hosts: [OF_SERVERS], tables: [OF_SERVERS], from: known.from, to: known.to }
    const limits = {
      limit: MAX_CHANGES_PER_RESULT,
      timeoutMs: CHANGE_SCAN_TIMEOUT_MS,
      countAll: asked.args.count === true,
    }
    const { found, count, since } = await findNewestChanges(known.file, asking, limits, take)
    const isTruncated = since > known.from
    const told = [
      queryWarnings.create('changes', toRangeDetails(known)),
      ...known.warnings,
      ...buildRetentionWarnings(known, [], (host) => host === OF_SERVERS),
      ...buildStalenessWarnings(await known.store.health(), known.to),
      ...(isTruncated ? [queryWarnings.create('changes-cut', { time: new Date(since).toISOString() })] : []),
      ...(found.length > 0 ? [] : unknownName(name, await store.validations())),
    ]
    const listing = { name: 'validation-history', count, isTruncated, ...rowsOf(found, now) }
    return renderResultTable(listing, asked, told, { markerTime: now, writableSince: 0 }, now)
  },
}

/** What to say where nothing is called so. */
function unknownName(name: string | undefined, all: readonly ValidationStatus[]): Warning[] {
  const instead = all.map((one) => one.name).sort(naturalCompare)
  return name === undefined || instead.some(compileGlob(name))
    ? []
    : [queryWarnings.create('no-validation', { name, instead })]
}

function rowsOf(
  all: readonly ValidationStatus[],
  at: number,
): Pick<ResultTable, 'headers' | 'cells' | 'records'> {
  return {
    headers: headers,
    cells: () =>
      all.map(({ name, check, result }) => {
        if (!result) return [name, check, 'unknown', '-', '0', '0', '0', '-', 'not run yet']
        const { verdict, judged, failed, unknown, since, what = '-' } = result
        return [
          ...[name, check, verdict, `${formatAge(at - result.at)} ago`],
          ...[judged, failed, unknown].map(String),
          // Since it was made last nobody has looked.
          ...[since === undefined ? '-' : formatAge(result.at - since), what],
        ]
      }),
    records: () =>
      all.map(({ name, check, every, result }) => ({
        ...{ name, check, every: every / 1000, verdict: result?.verdict ?? 'unknown' },
        time: result ? result.at / 1000 : null,
        ...{ judged: result?.judged ?? 0, failed: result?.failed ?? 0, unknown: result?.unknown ?? 0 },
        failingSince: result?.since === undefined ? null : result.since / 1000,
        first: result?.what ?? null,
      })),
  }
}
