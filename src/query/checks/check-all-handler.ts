import { warningsToJson } from '../../model/messages/query-warnings.ts'
import { checkSpecs, toCheckName } from '../../model/queries/check-specs.ts'
import { formatTable } from '../../text/format/table.ts'
import { subtractList } from '../../text/parse/subtract-list.ts'
import type { QueryHandler, QueryParams } from '../core/handler.ts'
import { stringSchema } from '../core/json-schema.ts'
import { checkComparisonSchema, compareWithEarlier } from './compare-with-earlier.ts'
import { LINK_FAILURE_COLUMNS } from './engine/link-pairs.ts'
import { runChecks } from './engine/run.ts'
import type { CheckDefinition } from './engine/types.ts'
import { EXIT_STATUS_BY_VERDICT, TEST_COUNT_SCHEMAS, verdictSchema } from './handler.ts'
import { ALL_CHECKS } from './index.ts'

/** Handles `netq check all`: runs every check on one snapshot and prints a line for each. */
export const checkAllHandler: QueryHandler = {
  name: checkSpecs.all.name,
  command: {
    line: checkSpecs.all,
    records: {
      name: 'checks',
      fields: { check: stringSchema, verdict: verdictSchema, ...TEST_COUNT_SCHEMAS },
      extraFields: { against: checkComparisonSchema, verdict: verdictSchema },
    },
  },
  hasVerdict: true,
  async execute(params, sources, at) {
    const declared = ALL_CHECKS.filter(({ target }) => target === undefined || isUnscopedLiveQuery(params))
    // A check whose inputs cannot be loaded has no tests, and so reports unknown.
    const prepared = await Promise.all(
      declared.map(async (check) => (await check.prepare?.(sources).catch(() => check)) ?? check),
    )
    // Skip checks that the operator has not configured.
    const runnable = prepared.filter(({ missingInput }) => missingInput === undefined)
    const run = await runChecks(runnable, params, sources, at)
    const { results } = run
    const comparison =
      params.args.against === true ? await compareWithEarlier(runnable, run, params, sources, at) : undefined
    const warnings = [...run.warnings, ...(comparison?.warnings ?? [])]
    const rows = results.map(({ verdict, counts, failed, unknown }, i) => ({
      check: toCheckName(runnable[i]!.line),
      verdict,
      judged: counts.checkedItems,
      failed: failed.length,
      unknown: unknown.length,
    }))
    const hasPorts = rows.some(({ check, judged }) => check === 'interfaces' && judged > 0)
    const absent = rows.filter(
      (row, i) => row.judged + row.unknown === 0 && mayBeAbsent(runnable[i]!, hasPorts),
    )
    const counted = absent.some(({ check }) => check === 'agents') ? rows : subtractList(rows, absent)
    const hasVerdict = (candidate: string) => counted.some((row) => row.verdict === candidate)
    const verdict = (['failed', 'unknown'] as const).find(hasVerdict) ?? 'passed'
    const outcome = { warnings, exit: comparison?.exit ?? EXIT_STATUS_BY_VERDICT[verdict] }
    if (params.args.json === true) {
      const against = comparison && { against: comparison.records }
      const json = { ...warningsToJson(warnings), verdict, checks: rows, ...against, truncatedResult: false }
      return { json, ...outcome }
    }
    const cells = rows.map((row) => Object.values(row).map(String))
    const table = formatTable(['Check', 'Verdict', 'Judged', 'Failed', 'Unknown'], cells)
    const unused = absent.map(({ check }) => check).join(', ')
    const footnote = counted.length < rows.length ? `Not used in this network (not counted): ${unused}\n` : ''
    return {
      text: comparison?.text ?? `${table}\n${footnote}For details, run: netq check <name>\n`,
      ...outcome,
    }
  },
}

/**
 * True if a check with nothing to evaluate means that the feature is unused, as when no node runs OSPF. Link
 * checks are the exception: ports without LLDP neighbors still have cables.
 */
const mayBeAbsent = ({ target, tests, columns }: CheckDefinition, hasPorts: boolean) =>
  target === undefined && tests.length > 0 && !(hasPorts && columns === LINK_FAILURE_COLUMNS)

/** Server checks run only in such queries: servers have no history and are not hosts. */
const isUnscopedLiveQuery = ({ hostname, args }: QueryParams) =>
  [hostname, args.hostnames, args.around, args.against].every((value) => value === undefined)
