import { isCutShort } from '../../checks/engine/evaluate.ts'
import { AcceptanceMatcher, ActiveAcceptances } from '../../checks/monitor/acceptance-matcher.ts'
import { mergeBoundFindings } from '../../checks/monitor/bound-findings.ts'
import { toCheckName } from '../../protocol/query/check-specs.ts'
import type { PatternSelector } from '../../settings/acceptances/schema.ts'
import { getStringArgument } from '../../tables/core/filters.ts'
import type { QueryDataSources, QueryParams, SerializedQueryResult } from '../core/handler.ts'
import { ALL_CHECKS } from './index.ts'
import { runChecks } from './run.ts'

/** Serves `MATCH_SUPPRESSION_QUERY`. */
export async function executeSuppressionMatch(
  params: QueryParams,
  sources: QueryDataSources,
  at: number,
): Promise<SerializedQueryResult> {
  const selector = JSON.parse(getStringArgument(params.args, 'selector')!) as PatternSelector
  const declared = ALL_CHECKS.find(({ line }) => toCheckName(line) === selector.check)!
  const check = (await declared.prepare?.(sources)) ?? declared
  // The tests that need a keyword run too.
  const args = Object.fromEntries(
    check.tests.flatMap(({ keyword }) => (keyword ? [[keyword, true] as const] : [])),
  )
  const unaccepted = { ...sources, acceptances: async () => [], alertMembers: async () => [] }
  const { results, snapshot } = await runChecks([check], { args }, unaccepted, at)
  const { failed, unknownByTest } = results[0]!
  const everything = { name: '', created: at, by: '', until: Infinity, selector }
  const matcher = new AcceptanceMatcher(new ActiveAcceptances([everything], [], at), selector.check, snapshot)
  // A path that cannot be verified raises an alert too.
  for (const finding of [...failed, ...unknownByTest.filter((one) => one.listParts && !isCutShort(one))])
    matcher.findPattern(
      finding,
      check.tests.findIndex(({ name }) => name === finding.test),
    )
  const findings = mergeBoundFindings(matcher.listCovered(everything.name))
  return { type: 'json', body: `${JSON.stringify({ findings })}\n`, warnings: [] }
}
