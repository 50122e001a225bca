import { formatAge } from '../../base/text/format/duration.ts'
import { naturalCompare } from '../../base/text/format/natural-sort.ts'
import { compileGlob } from '../../base/text/parse/glob.ts'
import { CHECK_VERDICTS } from '../../checks/engine/types.ts'
import type { RowTransition } from '../../history/read/change-scan.ts'
import type { ValidationStatus } from '../../protocol/alerts/validation-result.ts'
import { parseValidationRow, VALIDATION_KEY_PREFIX } from '../../protocol/events/system-events.ts'
import { type QueryWarning, queryWarnings } from '../../protocol/messages/query-warnings.ts'
import { builtinQueries } from '../../protocol/query/specs.ts'
import { buildReplicaWarnings, buildStalenessWarnings } from '../../store/read/replica-staleness.ts'
import { createNameFilter, getStringArgument } from '../../tables/core/filters.ts'
import type { QueryArguments } from '../../tables/core/table.ts'
import {
  buildRetentionWarnings,
  defaultToLastDay,
  scanHistoryRange,
  toRangeMessageDetails,
} from '../changes/history-range-scan.ts'
import { defineQuery, renderResultTable } from '../core/handler.ts'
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
  every: { ...withFormat(numberSchema, 'seconds'), description: 'interval between runs, in seconds' },
  verdict: createEnumSchema(...CHECK_VERDICTS),
  time: nullableTimestampSchema,
  judged: numberSchema,
  failed: numberSchema,
  unknown: numberSchema,
  failingSince: nullableTimestampSchema,
  first: nullableStringSchema,
}

const VALIDATION_SCHEMA = { name: 'validation', fields, columns }

/** Handles `show validation`: the latest result of each scheduled check, now or at an earlier time. */
export const validationStatusHandler = defineQuery(
  builtinQueries.validation,
  VALIDATION_SCHEMA,
  async (params, { store }, at) => {
    const [validations, health] = await Promise.all([store.validations(), store.health()])
    const name = getStringArgument(params.args, 'name')
    const matching = validations.filter(createValidationFilter(params.args))
    const sorted = [...matching].sort((a, b) => naturalCompare(a.name, b.name))
    const notFound = matching.length > 0 ? [] : buildUnknownNameWarnings(name, validations)
    const resultTable = { name: 'validation', count: matching.length, ...buildValidationRows(sorted, at) }
    const warnings = [...buildReplicaWarnings(health, at), ...notFound]
    return renderResultTable(resultTable, params, warnings, { health, at })
  },
)

const VALIDATION_HISTORY_SCHEMA = { name: 'validation-history', fields, columns }

/** Handles `show validation-history`: every run of the scheduled checks in a time range. */
export const validationHistoryHandler = defineQuery(
  builtinQueries['validation-history'],
  VALIDATION_HISTORY_SCHEMA,
  async (params, { store, history }, now) => {
    const { from, to } = parseTimeRange(defaultToLastDay(params), now)!
    const range = history.openRange({ from, to: Math.min(to, now) }, now)
    const name = getStringArgument(params.args, 'name')
    const matches = createValidationFilter(params.args)
    const select = ({ key, after }: RowTransition) => {
      if (after === undefined || !key.startsWith(VALIDATION_KEY_PREFIX)) return undefined
      const validation = parseValidationRow(key, after)
      return matches(validation) ? validation : undefined
    }
    const scan = await scanHistoryRange(range, [CLUSTER_TABLE], [CLUSTER_TABLE], params, select)
    const { items, count, isTruncated } = scan
    const warnings = [
      queryWarnings.create('changes', toRangeMessageDetails(range)),
      ...range.warnings,
      ...buildRetentionWarnings(range, [], (host) => host === CLUSTER_TABLE),
      ...buildStalenessWarnings(await range.store.health(), range.to),
      ...scan.warnings,
      ...(items.length > 0 ? [] : buildUnknownNameWarnings(name, await store.validations())),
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

/** Warns if no scheduled check matches the name. */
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
          // Measure to the last run, because the state since then is unknown.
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
