import { truncatePrintable } from '../../base/text/format/table.ts'
import type { EvaluatedRule } from '../../network/expectations/intent/rule-evaluator.ts'
import type { RuleProblem } from '../../network/expectations/intent/rule-parts.ts'
import type { ValidationResult } from '../../protocol/alerts/validation-result.ts'

const DESCRIPTION_CHARS = 500

export type TraceTally = Pick<ValidationResult, 'verdict' | 'judged' | 'failed' | 'unknown' | 'what'>

/** A trace that is deleted and added again must not get the result of its predecessor. */
export const formatTraceKey = (ruleName: string, since: number | undefined): string => `${ruleName} ${since}`

/**
 * Sums up the rule of a scheduled trace. Its findings would not do: an unknown one is only advisory, and a
 * silent source has none.
 * @param incomplete why some of its pairs were not followed
 */
export function toTraceTally({ pairs, problems }: EvaluatedRule, incomplete: string | undefined): TraceTally {
  const failures = problems.filter(({ verdict }) => verdict === 'failed')
  const [worst] = [...failures, ...problems]
  const what = failures[0] ? describe(failures[0]) : (incomplete ?? (worst && describe(worst)))
  const judged = Math.max(1, pairs)
  if (what === undefined) return { verdict: 'passed', judged, failed: 0, unknown: 0 }
  // With ECMP, one pair can end in several places.
  const count = (some: readonly RuleProblem[]) => Math.max(1, ...some.map((one) => one.pairs))
  return failures.length > 0
    ? { verdict: 'failed', judged, failed: count(failures), unknown: 0, what }
    : { verdict: 'unknown', judged, failed: 0, unknown: count(problems), what }
}

function describe({ verdict, culprit, reason }: RuleProblem): string {
  const place = culprit === undefined ? '' : ` at ${culprit}`
  return truncatePrintable(
    `${verdict === 'failed' ? 'dropped' : 'incomplete'}${place}: ${reason}`,
    DESCRIPTION_CHARS,
  )
}
