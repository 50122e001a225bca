import { compileHostMatcher, type LabelLookup } from '../../base/text/net/node-selector.ts'
import { isInRanges } from '../../base/text/parse/number-ranges.ts'
import { type QueryWarning, queryWarnings } from '../../protocol/messages/query-warnings.ts'
import { type CheckSuppression, compileFailureMatcher } from '../../settings/suppressions/schema.ts'
import type { CheckFinding, CheckResult, SuppressionLookup } from './evaluate.ts'

export const isSuppressionActive = ({ created, until }: CheckSuppression, at: number) =>
  created <= at && at < (until ?? Number.MAX_VALUE)

/** Applies the active suppressions to the failures of one check, and reports what they matched. */
export class SuppressionFilter {
  private readonly rules: readonly (CheckSuppression & { readonly matches: FailureMatcher })[]
  private readonly nodes: LabelLookup
  private readonly counts = new Map<string, { suppressed: number; changed: number }>()

  /** @param at ms since the epoch */
  constructor(suppressions: readonly CheckSuppression[], check: string, at: number, nodes: LabelLookup) {
    this.nodes = nodes
    this.rules = suppressions
      .filter((rule) => rule.check === check && isSuppressionActive(rule, at))
      .map((rule) => ({ ...rule, matches: compileMatcher(rule, nodes) }))
  }

  readonly findSuppression: SuppressionLookup = (failure, test) => {
    let suppressedBy: string | undefined
    for (const rule of this.rules) {
      if (!rule.matches(failure, test)) continue
      const counted = this.counts.get(rule.name) ?? { suppressed: 0, changed: 0 }
      this.counts.set(rule.name, counted)
      // A suppression without an end time matches only failures that have not changed since it was created.
      const hasChanged = rule.until === undefined && (failure.since ?? 0) > rule.created
      counted[hasChanged ? 'changed' : 'suppressed'] += 1
      if (!hasChanged) suppressedBy ??= rule.name
    }
    return suppressedBy
  }

  /**
   * Reports the suppressions that matched, and those whose failure has cleared.
   * @param result undefined if the query was scoped, so that nothing can be declared cleared
   */
  buildWarnings(result: CheckResult | undefined): QueryWarning[] {
    const isUndecided = ({ hostname = '*', tests }: CheckSuppression) =>
      result === undefined ||
      result.unknownByTest.some((finding) => compileHostMatcher(hostname, this.nodes)(finding.hostname)) ||
      result.tests.some(({ number, verdict }) => verdict === 'skipped' && includesTest(tests, number))
    const ended = this.rules.filter(
      (rule) => rule.until === undefined && !this.counts.has(rule.name) && !isUndecided(rule),
    )
    const matched = [...this.counts].flatMap(([name, { suppressed, changed }]) => [
      ...(suppressed > 0 ? [queryWarnings.create('suppressed', { name, failures: suppressed })] : []),
      ...(changed > 0 ? [queryWarnings.create('suppression-over', { name, failures: changed })] : []),
    ])
    return [...matched, ...ended.map(({ name }) => queryWarnings.create('suppression-ended', { name }))]
  }
}

const includesTest = (tests: string | undefined, test: number) =>
  tests === undefined || isInRanges(tests.split(','), test)

type FailureMatcher = (failure: CheckFinding, test: number) => boolean

function compileMatcher({ tests, hostname, about }: CheckSuppression, nodes: LabelLookup): FailureMatcher {
  const matchesHost = hostname === undefined ? () => true : compileHostMatcher(hostname, nodes)
  const matchesSubject = about === undefined ? () => true : compileFailureMatcher(about)
  return (failure, test) =>
    includesTest(tests, test) &&
    matchesHost(failure.hostname) &&
    matchesSubject({ ...failure.about, reason: failure.reason })
}
