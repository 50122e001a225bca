import { ApiError, apiErrors } from '../../model/messages/errors.ts'
import { EXIT } from '../../model/messages/exit.ts'
import { type Warning, warningsToJson } from '../../model/messages/warnings.ts'
import { EPOCH_SECONDS_DESCRIPTION } from '../../model/protocol/console.ts'
import { formatAge } from '../../text/format/duration.ts'
import { formatTable } from '../../text/format/table.ts'
import {
  CHANGE_SUMMARY_HEADERS,
  changeSummaryFields,
  formatChangeRows,
  toChangeSummaryJson,
} from '../changes/summary.ts'
import type { QueryContent, QueryHandler, QueryParams } from '../core/handler.ts'
import {
  createEnumSchema,
  nullableStringSchema,
  nullableTimestampSchema,
  numberSchema,
  type ResultSchema,
  stringSchema,
  timestampSchema,
} from '../core/json-schema.ts'
import { type CheckComparison, compareWithEarlier, comparisonSchema } from './compare.ts'
import type { CheckFinding, CheckResult, SuppressedFailure } from './engine/evaluate.ts'
import { runChecks } from './engine/run.ts'
import type { CheckDefinition, CheckVerdict } from './engine/types.ts'
import { explainFailures, type FailureExplanation } from './explain.ts'
import { renderNumbered } from './render-numbered.ts'

export const EXIT_BY_VERDICT: Readonly<Record<CheckVerdict, number>> = {
  passed: EXIT.success,
  failed: EXIT.negative,
  unknown: EXIT.indeterminate,
}
export const CHECK_VERDICTS: readonly CheckVerdict[] = ['passed', 'failed', 'unknown']

/** Creates the handler of `netq check <name>`. */
export function createCheckHandler(declared: CheckDefinition): QueryHandler {
  return {
    name: declared.line.name,
    command: { line: declared.line, records: describeRecords(declared) },
    hasVerdict: true,
    async execute(params, sources, at) {
      const { args } = params
      if (args.numbered === true && (args.explain === true || args.against === true))
        throw new ApiError(apiErrors.create('numbered-alone'))
      const check = (await declared.prepare?.(sources)) ?? declared
      const run = await runChecks([check], params, sources, at)
      const { results, snapshot, notes } = run
      const [result] = results as [CheckResult]
      const comparison =
        params.args.against === true ? await compareWithEarlier([check], run, params, sources, at) : undefined
      const explanation =
        params.args.explain === true && result.failed.length > 0
          ? await explainFailures(
              check,
              result.failed,
              snapshot,
              sources.history.openRange({ from: 0, to: at }, at),
            )
          : undefined
      const inputWarnings = check.missingInput ? [check.missingInput] : []
      const warnings = [
        ...notes,
        ...inputWarnings,
        ...(explanation?.notes ?? []),
        ...(comparison?.notes ?? []),
      ]
      const content =
        params.args.numbered === true
          ? renderNumbered({ check, result, snapshot }, warnings, params, (finding) =>
              formatFindings(check, finding, createLastChangedColumn(at)),
            )
          : renderReport({ check, result, explanation, comparison, at }, warnings, params)
      return { ...content, warnings: warnings, exit: comparison?.exit ?? EXIT_BY_VERDICT[result.verdict] }
    },
  }
}

interface CheckReport {
  readonly check: CheckDefinition
  readonly result: CheckResult
  /** Set if `explain` was given and something failed. */
  readonly explanation: FailureExplanation | undefined
  /** Set if `against` was given. */
  readonly comparison: CheckComparison | undefined
  readonly at: number
}

function renderReport(report: CheckReport, notes: readonly Warning[], { args }: QueryParams): QueryContent {
  return args.json === true
    ? { json: toReportJson(report, notes) }
    : { text: report.comparison?.text ?? formatReport(report) }
}

function formatReport({ check, result, explanation, at }: CheckReport): string {
  const { counts, failed, suppressed, unknown, verdict, tests } = result
  const changed = createLastChangedColumn(at)
  const summary = check.summary.map(([label, , counted]) => `${label}: ${counts[counted]}`).join(', ')
  const emptyNotice = verdict === 'unknown' && unknown.length === 0 ? 'Nothing to check.\n' : ''
  return [
    `${summary}\n${emptyNotice}`,
    ...(failed.length > 0
      ? [formatFindings(check, failed, explanation ? createFailingForColumn(explanation, at) : changed)]
      : []),
    ...(explanation ? [formatPrecedingChanges(explanation, at)] : []),
    ...(suppressed.length > 0
      ? [`Suppressed:\n${formatFindings(check, suppressed, SUPPRESSED_BY_COLUMN)}`]
      : []),
    ...(unknown.length > 0 ? [`Not checked:\n${formatFindings(check, unknown, changed)}`] : []),
    formatTable(
      ['Test', 'Name', 'Verdict', 'Judged', 'Failed', 'Unknown'],
      tests.map(({ number, name, verdict: item, ...counted }) => [
        ...[String(number), name, item],
        ...[counted.judged, counted.failed, counted.unknown].map(String),
      ]),
    ),
  ].join('\n')
}

interface LastColumn<F extends CheckFinding = CheckFinding> {
  readonly head: string
  cell(finding: F): string
}

const createLastChangedColumn = (at: number): LastColumn => ({
  head: 'Last Changed',
  cell: ({ since }) => (since === undefined ? '-' : formatAge(at - since)),
})

const SUPPRESSED_BY_COLUMN: LastColumn<SuppressedFailure> = {
  head: 'Suppressed By',
  cell: ({ suppressedBy }) => suppressedBy,
}

function createFailingForColumn({ onsets, searchedFrom }: FailureExplanation, at: number): LastColumn {
  const cell = (finding: CheckFinding) => {
    const onset = onsets.get(finding)
    return onset ? formatAge(at - onset.changed) : `over ${formatAge(at - searchedFrom)}`
  }
  return { head: 'Failing For', cell }
}

function formatPrecedingChanges({ onsets, changes }: FailureExplanation, at: number): string {
  if (onsets.size === 0) return 'The start of the failure is unknown, so no preceding changes are shown.\n'
  if (changes.length === 0)
    return 'No other changes were recorded on either end in the minute before the failure.\n'
  return `Changes on both ends in the minute before the failure:\n${formatTable(CHANGE_SUMMARY_HEADERS, formatChangeRows(changes, at))}`
}

function formatFindings<F extends CheckFinding>(
  { columns }: CheckDefinition,
  findings: readonly F[],
  lastColumn: LastColumn<F>,
): string {
  const usedColumns = columns.filter(([, key]) => findings.some(({ about }) => about[key] !== undefined))
  return formatTable(
    ['Hostname', ...usedColumns.map(([head]) => head), 'Reason', lastColumn.head],
    findings.map((item) => [
      item.hostname,
      ...usedColumns.map(([, key]) => item.about[key] ?? '-'),
      item.reason,
      lastColumn.cell(item),
    ]),
  )
}

function toReportJson(
  { check, result, explanation, comparison }: CheckReport,
  notes: readonly Warning[],
): object {
  const failingSince = (finding: CheckFinding) => {
    const onset = explanation?.onsets.get(finding)
    return explanation ? { failingSince: onset ? onset.changed / 1000 : null } : {}
  }
  return {
    ...warningsToJson(notes),
    ...{ verdict: result.verdict, judged: result.counts.things },
    failedNodes: result.failed.map((finding) => ({
      ...toFindingRecord(check, finding),
      ...failingSince(finding),
    })),
    ...(explanation ? { changes: explanation.changes.map(toChangeSummaryJson) } : {}),
    ...(comparison ? { against: comparison.records } : {}),
    ...(result.suppressed.length > 0
      ? {
          suppressedNodes: result.suppressed.map((item) => ({
            ...toFindingRecord(check, item),
            suppressedBy: item.suppressedBy,
          })),
        }
      : {}),
    unknownNodes: result.unknown.map((finding) => toFindingRecord(check, finding)),
    summary: Object.fromEntries(check.summary.map(([, key, counted]) => [key, result.counts[counted]])),
    tests: result.tests,
    truncatedResult: false,
  }
}

function toFindingRecord(
  { columns }: CheckDefinition,
  { hostname, about, reason, since, test }: CheckFinding,
): object {
  const subject = Object.fromEntries(columns.map(([, key]) => [key, about[key] ?? null]))
  return { hostname, ...subject, reason, test, lastChanged: since === undefined ? null : since / 1000 }
}

const verdict = createEnumSchema(...CHECK_VERDICTS)

function describeRecords(check: CheckDefinition): ResultSchema {
  const about = Object.fromEntries(check.columns.map(([, key]) => [key, nullableStringSchema]))
  const fields = {
    hostname: stringSchema,
    ...about,
    reason: stringSchema,
    test: stringSchema,
    lastChanged: nullableTimestampSchema,
  }
  const counted = { judged: numberSchema, failed: numberSchema, unknown: numberSchema }
  const tests = {
    number: numberSchema,
    name: stringSchema,
    verdict: createEnumSchema(...CHECK_VERDICTS, 'skipped'),
    ...counted,
  }
  const since = {
    ...nullableTimestampSchema,
    description: `Only with \`explain\`: ${EPOCH_SECONDS_DESCRIPTION}; null if the failure predates the searched history`,
  }
  const changes = { ...changeSummaryFields, lastChanged: timestampSchema }
  return {
    name: 'failedNodes',
    fields: { ...fields, failingSince: since },
    extraFields: {
      changes: {
        type: 'array',
        items: { type: 'object', properties: changes },
        description: 'Only with `explain`: changes on both ends in the minute before the failure',
      },
      against: comparisonSchema,
      verdict,
      judged: { ...numberSchema, description: 'Number of items checked, such as sessions' },
      suppressedNodes: {
        type: 'array',
        items: { type: 'object', properties: { ...fields, suppressedBy: stringSchema } },
        description: 'Failures hidden by a suppression; absent if there are none',
      },
      unknownNodes: { type: 'array', items: { type: 'object', properties: fields } },
      summary: {
        type: 'object',
        properties: Object.fromEntries(check.summary.map(([, key]) => [key, numberSchema])),
      },
      tests: { type: 'array', items: { type: 'object', properties: tests } },
    },
  }
}
