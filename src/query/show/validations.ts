import { formatAge } from '../../base/text/format/duration.ts'
import { naturalCompare } from '../../base/text/format/natural-sort.ts'
import { compileGlob } from '../../base/text/parse/glob.ts'
import { CHECK_VERDICTS } from '../../checks/engine/types.ts'
import type { RowTransition } from '../../history/read/change-scan.ts'
import type { ValidationStatus } from '../../protocol/alerts/validation-result.ts'
import { toUnevaluatedResult, VERDICT_SERIES } from '../../protocol/checks/verdict-record.ts'
import { parseValidationRow, VALIDATION_KEY_PREFIX } from '../../protocol/events/system-events.ts'
import { type QueryWarning, queryWarnings } from '../../protocol/messages/query-warnings.ts'
import { builtinQueries } from '../../protocol/query/specs.ts'
import { buildReplicaWarnings, buildStalenessWarnings } from '../../store/read/replica-staleness.ts'
import { createNameFilter, getStringArgument } from '../../tables/core/filters.ts'
import type { QueryArguments } from '../../tables/core/table.ts'
import {
  buildRetentionWarnings,
  defaultToLastDay,
  MAX_CHANGES_PER_RESULT,
  scanHistoryRange,
  toRangeMessageDetails,
} from '../changes/history-range-scan.ts'
import { defineQuery, type QueryDataSources, renderResultTable } from '../core/handler.ts'
import {
  createEnumSchema,
  nullableStringSchema,
  nullableTimestampSchema,
  numberSchema,
  stringSchema,
} from '../core/json-schema.ts'
import { defineColumns, toHeaders, withFormat } from '../core/result-columns.ts'
import type { ResultTable } from '../core/result-table.ts'
import { parseTimeRange } from '../core/time-range.ts'
import { listIntervalRows, readVerdictGaps, readVerdictSpans } from './verdict-history.ts'

/** Servers record their own state under this table name and pseudo-hostname. */
const CLUSTER_TABLE = 'cluster'

const columns = defineColumns({
  name: 'Name',
  check: 'Type',
  verdict: 'Verdict',
  time: 'When',
  judged: 'Judged',
  failed: 'Failed',
  unknown: 'Unknown',
  failingSince: { title: 'Failing For', span: ['failingSince', 'time'] },
  first: 'First',
})

const fields = {
  name: stringSchema,
  check: stringSchema,
  every: {
    ...withFormat(numberSchema, 'seconds'),
    description: 'interval of the rows of its history, in seconds',
  },
  verdict: createEnumSchema(...CHECK_VERDICTS),
  time: nullableTimestampSchema,
  judged: numberSchema,
  failed: numberSchema,
  unknown: numberSchema,
  failingSince: nullableTimestampSchema,
  first: nullableStringSchema,
}

const VALIDATION_SCHEMA = { name: 'validation', fields, columns }

/** Handles `show validation`: the result of each validation, now or at an earlier time. */
export const validationStatusHandler = defineQuery(
  builtinQueries.validation,
  VALIDATION_SCHEMA,
  async (params, sources, at) => {
    const [stored, health] = await Promise.all([sources.store.validations(), sources.store.health()])
    const validations = health.past ? await continueRecords(stored, sources, at) : stored
    const name = getStringArgument(params.args, 'name')
    const matching = validations.filter(createValidationFilter(params.args))
    const sorted = [...matching].sort((a, b) => naturalCompare(a.name, b.name))
    const notFound = matching.length > 0 ? [] : buildUnknownNameWarnings(name, validations)
    const resultTable = { name: 'validation', count: matching.length, ...buildValidationRows(sorted, at) }
    const warnings = [...buildReplicaWarnings(health, at), ...notFound]
    return renderResultTable(resultTable, params, warnings, { health, at })
  },
)

/** Returns the results at a past time, given the last records before it. */
async function continueRecords(
  validations: readonly ValidationStatus[],
  sources: QueryDataSources,
  at: number,
): Promise<ValidationStatus[]> {
  const gaps = await readVerdictGaps(sources, { from: at, to: at })
  const isEvaluated = !gaps.some(({ from, until }) => from < at && at < until)
  return validations.map((validation) => {
    if (!validation.isRecord) return validation
    const result = isEvaluated ? { ...validation.result!, at } : toUnevaluatedResult(validation, at)
    return { ...validation, result }
  })
}

const VALIDATION_HISTORY_SCHEMA = { name: 'validation-history', fields, columns }

/** Handles `show validation-history`: a row for each interval of each validation in a time range. */
export const validationHistoryHandler = defineQuery(
  builtinQueries['validation-history'],
  VALIDATION_HISTORY_SCHEMA,
  async (params, sources, now) => {
    const { store, history } = sources
    const { from, to } = parseTimeRange(defaultToLastDay(params), now)!
    const range = history.openRange({ from, to: Math.min(to, now) }, now)
    const name = getStringArgument(params.args, 'name')
    const matches = createValidationFilter(params.args)
    // Releases up to 0.5.0 stored each run.
    const select = ({ key, after }: RowTransition) => {
      if (after === undefined || !key.startsWith(VALIDATION_KEY_PREFIX)) return undefined
      const validation = parseValidationRow(key, after)
      return matches(validation) ? validation : undefined
    }
    const scan = await scanHistoryRange(range, [CLUSTER_TABLE], [CLUSTER_TABLE], params, select)
    const spans = readVerdictSpans(range, await readVerdictGaps(sources, range), matches)
    const rows = [...scan.items]
    let { count } = scan
    for (const [subject, own] of spans) {
      const intervals = listIntervalRows(subject, own)
      // One more than fits shows that the result is cut short.
      const limit = params.args.count === true ? Infinity : MAX_CHANGES_PER_RESULT + 1
      for (const row of intervals.take(limit)) {
        count++
        if (limit !== Infinity) rows.push(row)
      }
    }
    rows.sort((a, b) => b.result.at - a.result.at)
    const items = rows.slice(0, MAX_CHANGES_PER_RESULT)
    const omitted = rows[MAX_CHANGES_PER_RESULT]
    const isTruncated = scan.isTruncated || omitted !== undefined
    const cutWarnings = omitted
      ? [queryWarnings.create('changes-cut', { time: new Date(omitted.result.at).toISOString() })]
      : scan.warnings
    const warnings = [
      queryWarnings.create('changes', toRangeMessageDetails(range)),
      ...range.warnings,
      ...buildRetentionWarnings(range, [], (host) => host === CLUSTER_TABLE || host === VERDICT_SERIES.host),
      ...buildStalenessWarnings(await range.store.health(), range.to),
      ...cutWarnings,
      ...(count > 0 ? [] : buildUnknownNameWarnings(name, await store.validations())),
    ]
    const resultTable = { name: 'validation-history', count, isTruncated, ...buildValidationRows(items, now) }
    return renderResultTable(resultTable, params, warnings)
  },
)

function createValidationFilter(args: QueryArguments): (validation: ValidationStatus) => boolean {
  const matchesName = createNameFilter(args, 'name')
  const matchesCheck = createNameFilter(args, 'check')
  return ({ name, check }) => matchesName(name) && matchesCheck(check)
}

/** Warns if no validation matches the name. */
function buildUnknownNameWarnings(
  name: string | undefined,
  validations: readonly ValidationStatus[],
): QueryWarning[] {
  const suggestions = validations.map((validation) => validation.name).sort(naturalCompare)
  return name === undefined || suggestions.some(compileGlob(name))
    ? []
    : [queryWarnings.create('no-validation', { name, instead: suggestions })]
}

function buildValidationRows(
  validations: readonly ValidationStatus[],
  at: number,
): Pick<ResultTable, 'headers' | 'cells' | 'records'> {
  return {
    headers: toHeaders(columns),
    cells: () =>
      validations.map(({ name, check, result }) => {
        if (!result) return [name, check, 'unknown', '-', '0', '0', '0', '-', 'not run yet']
        const { verdict, judged, failed, unknown, since, what: firstFailure = '-' } = result
        return [
          ...[name, check, verdict, `${formatAge(at - result.at)} ago`],
          ...[judged, failed, unknown].map(String),
          // Measure to the time of the result, because the state since then is unknown.
          ...[since === undefined ? '-' : formatAge(result.at - since), firstFailure],
        ]
      }),
    records: () =>
      validations.map(({ name, check, every, result }) => ({
        name,
        check,
        every: every / 1000,
        verdict: result?.verdict ?? 'unknown',
        time: result ? result.at / 1000 : null,
        judged: result?.judged ?? 0,
        failed: result?.failed ?? 0,
        unknown: result?.unknown ?? 0,
        failingSince: result?.since === undefined ? null : result.since / 1000,
        first: result?.what ?? null,
      })),
  }
}
