import { truncatePrintable } from '../../base/text/format/table.ts'
import type { CheckDefinition } from '../../checks/engine/types.ts'
import { interfacesCheck } from '../../checks/interfaces.ts'
import { ApiError, apiErrors } from '../../protocol/messages/errors.ts'
import { queryWarnings, warningsToJson } from '../../protocol/messages/query-warnings.ts'
import { checkNames, checkSpecs, toCheckName, toWireCheckName } from '../../protocol/query/check-specs.ts'
import { getStringArgument } from '../../tables/core/filters.ts'
import { joinSections } from '../core/blocks.ts'
import type { QueryDataSources, QueryHandler, QueryParams } from '../core/handler.ts'
import { stringSchema } from '../core/json-schema.ts'
import { defineColumns, toHeaders } from '../core/result-columns.ts'
import { applicableSchema, isApplicable, lacksOnlyLldp, NOT_APPLICABLE } from './applicability.ts'
import { checkComparisonSchema, compareWithEarlier } from './compare-with-earlier.ts'
import { explainFailures } from './explain-failures.ts'
import {
  EXPLANATION_SCHEMAS,
  formatProbableCause,
  renderRankedChanges,
  toCheckJsonContent,
  toExplanationJson,
} from './explanation-report.ts'
import { EXIT_STATUS_BY_VERDICT, TEST_COUNT_SCHEMAS, VERDICT_COLUMNS, verdictSchema } from './handler.ts'
import { ALL_CHECKS } from './index.ts'
import { formatCheckJunit } from './junit-report.ts'
import { runChecks } from './run.ts'

const COLUMNS = [...defineColumns({ check: 'Check' }), ...VERDICT_COLUMNS]

/** Handles `netq check all`: runs every check on one snapshot and prints a line for each. */
export const checkAllHandler: QueryHandler = {
  name: checkSpecs.all.name,
  command: {
    line: checkSpecs.all,
    records: {
      name: 'checks',
      columns: COLUMNS,
      fields: {
        check: stringSchema,
        verdict: verdictSchema,
        ...TEST_COUNT_SCHEMAS,
        applicable: applicableSchema,
      },
      extraFields: { against: checkComparisonSchema, verdict: verdictSchema, ...EXPLANATION_SCHEMAS },
    },
  },
  hasVerdict: true,
  async execute(params, sources, at) {
    const excluded = listExcludedChecks(params)
    const declared = ALL_CHECKS.filter(
      ({ line, target }) =>
        !excluded.includes(toCheckName(line)) && (target === undefined || isUnscopedLiveQuery(params)),
    )
    const runnable = await prepareChecks(declared, sources)
    const run = await runChecks(runnable, params, sources, at)
    const { results } = run
    const comparison =
      params.args.against === true ? await compareWithEarlier(runnable, run, params, sources, at) : undefined
    // Servers have no history.
    const failing = runnable
      .map((check, i) => ({ check, failed: results[i]!.failed }))
      .filter(({ check, failed }) => failed.length > 0 && check.target === undefined)
    const explanation =
      params.args.explain === true && failing.length > 0
        ? await explainFailures(failing, run.snapshot, sources.history.openRange({ from: 0, to: at }, at))
        : undefined
    const warnings = [...run.warnings, ...(comparison?.warnings ?? []), ...(explanation?.warnings ?? [])]
    if (excluded.length > 0) warnings.push(queryWarnings.create('checks-excluded', { checks: excluded }))
    const hasPorts = results[runnable.indexOf(interfacesCheck)]?.counts.checkedItems !== 0
    const rows = results.map((result, i) => ({
      check: toCheckName(runnable[i]!.line),
      verdict: result.verdict,
      judged: result.counts.checkedItems,
      failed: result.failed.length,
      unknown: result.unknown.length,
      applicable: isApplicable(runnable[i]!, result, hasPorts),
    }))
    const used = rows.filter(({ applicable }) => applicable)
    const linkless = rows.filter(
      (row, i) => row.applicable && lacksOnlyLldp(runnable[i]!, results[i]!, run.snapshot),
    )
    if (linkless.length > 0)
      warnings.push(queryWarnings.create('no-links', { checks: linkless.map(({ check }) => check) }))
    const counted = used.filter((row) => !linkless.includes(row))
    const hasVerdict = (candidate: string) => counted.some((row) => row.verdict === candidate)
    const verdict =
      (['failed', 'unknown'] as const).find(hasVerdict) ?? (counted.length > 0 ? 'passed' : 'unknown')
    const outcome = { warnings, exit: comparison?.exit ?? EXIT_STATUS_BY_VERDICT[verdict] }
    if (params.args.junit === true) {
      const probableCause = explanation && formatProbableCause(explanation, at)
      return {
        text: formatCheckJunit({ checks: runnable, results, comparison, probableCause, ...outcome }),
        ...outcome,
      }
    }
    if (params.args.json === true) {
      const against = comparison && { against: comparison.records }
      const causes = explanation && toExplanationJson(explanation)
      const json = {
        ...warningsToJson(warnings),
        verdict,
        checks: rows,
        ...against,
        ...causes,
        truncatedResult: false,
      }
      return { ...toCheckJsonContent(json, params), ...outcome }
    }
    if (comparison) return { ...comparison.content, ...outcome }
    const unused = rows.filter(({ applicable }) => !applicable)
    const cells = [...used, ...unused].map(({ check, verdict, judged, failed, unknown, applicable }) =>
      [check, applicable ? verdict : NOT_APPLICABLE, judged, failed, unknown].map(String),
    )
    const table = { headers: toHeaders(COLUMNS), rows: cells }
    const footnote =
      unused.length > 0 ? 'Not applicable: no node uses the feature, so the check is not counted.\n' : ''
    const opening = explanation
      ? [formatProbableCause(explanation, at), renderRankedChanges(explanation, at)]
      : []
    const closing = `${footnote}For details, run: netq check <name>\n`
    return { blocks: joinSections([...opening, table, closing]), ...outcome }
  },
}

export async function prepareChecks(
  declared: readonly CheckDefinition[],
  sources: QueryDataSources,
): Promise<CheckDefinition[]> {
  // A check whose inputs cannot be loaded has no tests, and so reports unknown.
  const prepared = await Promise.all(
    declared.map(async (check) => (await check.prepare?.(sources).catch(() => check)) ?? check),
  )
  // Skip checks that the operator has not configured.
  return prepared.filter(({ missingInput }) => missingInput === undefined)
}

/** Throws if `exclude` names an unknown check. */
function listExcludedChecks({ args }: QueryParams): string[] {
  const names =
    getStringArgument(args, 'checks')
      ?.split(',')
      .map((word) => String(toWireCheckName(word))) ?? []
  const unknown = names.find((name) => !checkNames.includes(name))
  if (unknown !== undefined)
    throw new ApiError(
      apiErrors.create('no-check-to-exclude', { check: truncatePrintable(unknown), known: checkNames }),
    )
  // Scripts exclude reachability so that no check reads all routes or depends on learned paths.
  return [...new Set(names.flatMap((name) => (name === 'reachability' ? [name, 'redundancy'] : name)))]
}

/** Server checks run only in such queries: servers have no history and are not hosts. */
const isUnscopedLiveQuery = ({ hostname, args }: QueryParams) =>
  [hostname, args.hostnames, args.around, args.against].every((value) => value === undefined)
