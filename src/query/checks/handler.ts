import { formatAge } from '../../base/text/format/duration.ts'
import type { AcceptedFailure, CheckFinding, SuppressedFailure } from '../../checks/engine/evaluate.ts'
import type { CheckDefinition, CheckListing, CheckVerdict, ListedRows } from '../../checks/engine/types.ts'
import { CHECK_VERDICTS } from '../../checks/engine/types.ts'
import { EPOCH_SECONDS_DESCRIPTION } from '../../protocol/console/console-api.ts'
import { ApiError, apiErrors } from '../../protocol/messages/errors.ts'
import { EXIT_STATUS } from '../../protocol/messages/exit-status.ts'
import { type QueryWarning, warningsToJson } from '../../protocol/messages/query-warnings.ts'
import type { ResultColumn } from '../../protocol/query/column-annotations.ts'
import { type Block, type BlockContent, formatBlocks, joinSections, type TableBlock } from '../core/blocks.ts'
import type { QueryContent, QueryHandler, QueryParams, StreamedContent } from '../core/handler.ts'
import {
  createEnumSchema,
  nullableStringSchema,
  nullableTimestampSchema,
  numberSchema,
  type ResultSchema,
  stringSchema,
} from '../core/json-schema.ts'
import { createListSchema, defineColumns, toHeaders, withFormat } from '../core/result-columns.ts'
import {
  applicableSchema,
  isApplicable,
  isFullyEvaluated,
  NOT_APPLICABLE,
  NOTHING_TO_CHECK,
} from './applicability.ts'
import { type CheckComparison, checkComparisonSchema, compareWithEarlier } from './compare-with-earlier.ts'
import { explainFailures, type FailureExplanation } from './explain-failures.ts'
import {
  EXPLANATION_SCHEMAS,
  formatProbableCause,
  renderRankedChanges,
  toCheckJsonContent,
  toExplanationJson,
} from './explanation-report.ts'
import { formatCheckJunit } from './junit-report.ts'
import { formatPerTestReport, type PerTestReportInput, toPerTestJson } from './per-test-report.ts'
import { runChecks } from './run.ts'

export const EXIT_STATUS_BY_VERDICT: Readonly<Record<CheckVerdict, number>> = {
  passed: EXIT_STATUS.success,
  failed: EXIT_STATUS.negative,
  unknown: EXIT_STATUS.indeterminate,
}
export const verdictSchema = createEnumSchema(...CHECK_VERDICTS)
export const TEST_COUNT_SCHEMAS = { judged: numberSchema, failed: numberSchema, unknown: numberSchema }
export const VERDICT_COLUMNS = defineColumns({
  verdict: 'Verdict',
  judged: 'Judged',
  failed: 'Failed',
  unknown: 'Unknown',
})
const TEST_COLUMNS = [...defineColumns({ number: 'Test', name: 'Name' }), ...VERDICT_COLUMNS]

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
      const { snapshot } = run
      const result = run.results[0]!
      const comparison =
        args.against === true ? await compareWithEarlier([check], run, params, sources, at) : undefined
      const explain = () =>
        explainFailures(
          [{ check, failed: result.failed }],
          snapshot,
          sources.history.openRange({ from: 0, to: at }, at),
        )
      const explanation = args.explain === true && result.failed.length > 0 ? await explain() : undefined
      const extraWarnings = [check.missingInput, explanation?.warnings, comparison?.warnings]
      const warnings = [...run.warnings, ...extraWarnings.flatMap((group) => group ?? [])]
      const isListed = args.junit !== true && args.numbered !== true
      const listed = isListed
        ? await check.listing?.list(snapshot, result.hostnames, () => sources.lease?.giveWay())
        : undefined
      const report = { check, result, snapshot, explanation, comparison, listed }
      const exit = comparison?.exit ?? EXIT_STATUS_BY_VERDICT[result.verdict]
      if (args.junit !== true) return { ...renderReport(report, warnings, params), warnings, exit }
      const probableCause = explanation && formatProbableCause(explanation, at)
      const input = { checks: [check], results: [result], comparison, probableCause, warnings, exit }
      return { text: formatCheckJunit(input), warnings, exit }
    },
  }
}

interface CheckReport extends PerTestReportInput {
  /** Set if `explain` was given and something failed. */
  readonly explanation: FailureExplanation | undefined
  /** Set if `against` was given. */
  readonly comparison: CheckComparison | undefined
  readonly listed: ListedRows | undefined
}

function renderReport(
  report: CheckReport,
  warnings: QueryWarning[],
  params: QueryParams,
): QueryContent | StreamedContent {
  const { args } = params
  const toJson = args.numbered === true ? toPerTestJson : toReportJson
  if (args.json === true)
    return toCheckJsonContent({ ...warningsToJson(warnings), ...toJson(report) }, params)
  if (args.numbered !== true) return report.comparison?.content ?? renderFindingsReport(report, warnings)
  const lastChanged = createLastChangedColumn(report.snapshot.at)
  return {
    text: formatPerTestReport(report, (findings) =>
      formatBlocks([toFindingsTable(report.check, findings, lastChanged)]),
    ),
  }
}

function renderFindingsReport(
  { check, result, explanation, snapshot, listed }: CheckReport,
  warnings: readonly QueryWarning[],
): BlockContent {
  const { at } = snapshot
  const { counts, failed, suppressed, accepted, notes, unknown, verdict, tests } = result
  const lastChanged = createLastChangedColumn(at)
  const failureAge = explanation ? createFailingForColumn(explanation, at) : lastChanged
  const summary = check.summary.map(([label, , counter]) => `${label}: ${counts[counter]}`).join(', ')
  const isEmpty = verdict === 'unknown' && unknown.length === 0
  const sections: (Block | Block[])[] = [`${summary}\n${isEmpty ? NOTHING_TO_CHECK : ''}`]
  if (explanation) sections.unshift(formatProbableCause(explanation, at))
  if (failed.length > 0) sections.push(toFindingsTable(check, failed, failureAge))
  if (explanation) sections.push(renderRankedChanges(explanation, at))
  if (suppressed.length > 0)
    sections.push({ title: 'Suppressed', ...toFindingsTable(check, suppressed, SUPPRESSED_BY_COLUMN) })
  if (accepted.length > 0)
    sections.push({ title: 'Accepted', ...toFindingsTable(check, accepted, ALERT_COLUMN) })
  if (notes.length > 0) sections.push({ title: 'Notes', ...toFindingsTable(check, notes, lastChanged) })
  if (unknown.length > 0)
    sections.push({ title: 'Not checked', ...toFindingsTable(check, unknown, lastChanged) })
  if (listed && listed.total > 0) sections.push(toListingTable(check.listing!, listed))
  const isUnused = !isApplicable(check, result) || isFullyEvaluated(check, result, snapshot, warnings)
  const cells = tests.map((test) =>
    Object.values(test.verdict === 'unknown' && isUnused ? { ...test, verdict: NOT_APPLICABLE } : test).map(
      String,
    ),
  )
  sections.push({ headers: toHeaders(TEST_COLUMNS), rows: cells })
  return { blocks: joinSections(sections), isEmptyCheck: isEmpty }
}

function toListingTable({ title, columns }: CheckListing, { rows, total }: ListedRows): TableBlock {
  const cells = rows.map((row) => Object.keys(columns).map((key) => row[key] ?? '-'))
  const share = rows.length < total ? ` (${rows.length} of ${total})` : ''
  return { title: title + share, headers: Object.values(columns), rows: cells }
}

interface LastColumn<F extends CheckFinding = CheckFinding> {
  readonly column: ResultColumn
  cell(finding: F): string
}

const LAST_CHANGED: ResultColumn = { title: 'Last Changed', field: 'lastChanged' }
const FAILING_FOR: ResultColumn = { title: 'Failing For', field: 'failingSince' }

const createLastChangedColumn = (at: number): LastColumn => ({
  column: LAST_CHANGED,
  cell: ({ since }) => (since === undefined ? '-' : formatAge(at - since)),
})

const SUPPRESSED_BY_COLUMN: LastColumn<SuppressedFailure> = {
  column: { title: 'Suppressed By', field: 'suppressedBy' },
  cell: ({ suppressedBy }) => suppressedBy,
}

const ALERT_COLUMN: LastColumn<AcceptedFailure> = {
  column: { title: 'Alert', field: 'alertId' },
  cell: ({ alertId }) => alertId,
}

function createFailingForColumn({ onsets, searchedFrom }: FailureExplanation, at: number): LastColumn {
  const cell = (finding: CheckFinding) => {
    const onset = onsets.get(finding)
    return onset ? formatAge(at - onset.changed) : `over ${formatAge(at - searchedFrom)}`
  }
  return { column: FAILING_FOR, cell }
}

function toFindingsTable<F extends CheckFinding>(
  { columns }: CheckDefinition,
  findings: readonly F[],
  lastColumn: LastColumn<F>,
): TableBlock {
  const keys = Object.keys(columns).filter((key) => findings.some(({ about }) => about[key] !== undefined))
  const cells = findings.map((finding) => {
    const subject = keys.map((key) => finding.about[key] ?? '-')
    return [finding.hostname, ...subject, finding.reason, lastColumn.cell(finding)]
  })
  const shown = Object.fromEntries(keys.map((key) => [key, columns[key]!]))
  return { headers: toHeaders(listFindingColumns(shown, lastColumn.column)), rows: cells }
}

const listFindingColumns = (subject: CheckDefinition['columns'], last: ResultColumn) => [
  ...defineColumns({ hostname: 'Hostname', ...subject, reason: 'Reason' }),
  last,
]

function toReportJson({ check, result, explanation, comparison, listed }: CheckReport): object {
  const toRecord = ({ hostname, about, reason, since, test }: CheckFinding) => {
    const subject = Object.fromEntries(Object.keys(check.columns).map((key) => [key, about[key] ?? null]))
    return { hostname, ...subject, reason, test, lastChanged: since === undefined ? null : since / 1000 }
  }
  const toFailedRecord = (finding: CheckFinding) => {
    const onset = explanation?.onsets.get(finding)
    return { ...toRecord(finding), ...(explanation && { failingSince: onset ? onset.changed / 1000 : null }) }
  }
  const suppressedNodes = result.suppressed.map((f) => ({ ...toRecord(f), suppressedBy: f.suppressedBy }))
  const acceptedNodes = result.accepted.map((f) => ({ ...toRecord(f), alertId: f.alertId }))
  return {
    verdict: result.verdict,
    applicable: isApplicable(check, result),
    judged: result.counts.checkedItems,
    failedNodes: result.failed.map(toFailedRecord),
    ...(explanation && toExplanationJson(explanation)),
    ...(comparison && { against: comparison.records }),
    ...(suppressedNodes.length > 0 && { suppressedNodes }),
    ...(acceptedNodes.length > 0 && { acceptedNodes }),
    ...(result.notes.length > 0 && { notedNodes: result.notes.map(toRecord) }),
    unknownNodes: result.unknown.map(toRecord),
    summary: Object.fromEntries(check.summary.map(([, key, counter]) => [key, result.counts[counter]])),
    tests: result.tests,
    ...(listed &&
      !(check.listing!.isOptional && listed.total === 0) && { [check.listing!.name]: listed.rows }),
    truncatedResult: listed !== undefined && listed.rows.length < listed.total,
  }
}

function describeRecords(check: CheckDefinition): ResultSchema {
  const fields = {
    hostname: stringSchema,
    ...Object.fromEntries(Object.keys(check.columns).map((key) => [key, nullableStringSchema])),
    reason: stringSchema,
    test: stringSchema,
    lastChanged: nullableTimestampSchema,
  }
  const verdict = createEnumSchema(...CHECK_VERDICTS, 'skipped')
  const description = `Only with \`explain\`: ${EPOCH_SECONDS_DESCRIPTION}; null if the failure predates the searched history`
  const counters = Object.fromEntries(check.summary.map(([, key]) => [key, numberSchema]))
  return {
    name: 'failedNodes',
    fields: { ...fields, failingSince: { ...nullableTimestampSchema, description } },
    columns: listFindingColumns(check.columns, { ...LAST_CHANGED, parts: ['failingSince', 'lastChanged'] }),
    views: { explain: listFindingColumns(check.columns, FAILING_FOR) },
    extraFields: {
      ...EXPLANATION_SCHEMAS,
      against: checkComparisonSchema,
      verdict: verdictSchema,
      applicable: applicableSchema,
      judged: { ...numberSchema, description: 'Number of items checked, such as sessions' },
      suppressedNodes: {
        ...createListSchema(
          { ...fields, suppressedBy: stringSchema },
          listFindingColumns(check.columns, SUPPRESSED_BY_COLUMN.column),
        ),
        description: 'Suppressed failures; absent if none',
      },
      acceptedNodes: {
        ...createListSchema(
          { ...fields, alertId: withFormat(stringSchema, 'alert-id') },
          listFindingColumns(check.columns, ALERT_COLUMN.column),
        ),
        description: 'Failures whose alert was accepted; absent if none',
      },
      notedNodes: {
        ...createListSchema(fields, listFindingColumns(check.columns, LAST_CHANGED)),
        description: 'Harmless findings, which do not fail the check; absent if none',
      },
      unknownNodes: createListSchema(fields, listFindingColumns(check.columns, LAST_CHANGED)),
      ...(check.listing && {
        [check.listing.name]: createListSchema(
          Object.fromEntries(Object.keys(check.listing.columns).map((key) => [key, nullableStringSchema])),
          defineColumns(check.listing.columns),
        ),
      }),
      summary: { type: 'object', properties: counters },
      tests: createListSchema(
        { number: numberSchema, name: stringSchema, verdict, ...TEST_COUNT_SCHEMAS },
        TEST_COLUMNS,
      ),
    },
  }
}
