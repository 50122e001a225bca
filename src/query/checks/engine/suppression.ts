import { queryWarnings, type Warning } from '../../../model/messages/warnings.ts'
import { compileFailureMatcher, type Suppression } from '../../../model/settings/suppression.ts'
import { createHostMatcher } from '../../../text/net/hostname.ts'
import { isInRanges } from '../../../text/parse/ranges.ts'
import type { TestFinding } from './types.ts'

type HostFinding = TestFinding & { readonly hostname: string }

/** The part of a check result that shows what was not evaluated. */
interface Outcome {
  readonly unknownByTest: readonly HostFinding[]
  readonly tests: readonly { readonly number: number; readonly verdict: string }[]
}

/** Returns the name of the suppression that covers a failure, if any. */
export type SuppressionLookup = (failure: HostFinding, test: number) => string | undefined

/** Applies the active suppressions to the failures of one check, and reports what they matched. */
export class SuppressionFilter {
  private readonly rules: readonly (Suppression & { readonly matches: FailureMatcher })[]
  private readonly counts = new Map<string, { suppressed: number; changed: number }>()

  /** @param at ms since the epoch */
  constructor(suppressions: readonly Suppression[], check: string, at: number) {
    this.rules = suppressions
      .filter((item) => item.check === check && item.created <= at && at < (item.until ?? Number.MAX_VALUE))
      .map((item) => ({ ...item, matches: compileMatcher(item) }))
  }

  readonly findSuppression: SuppressionLookup = (failure, test) => {
    let suppressedBy: string | undefined
    for (const rule of this.rules) {
      if (!rule.matches(failure, test)) continue
      const counted = this.counts.get(rule.name) ?? { suppressed: 0, changed: 0 }
      this.counts.set(rule.name, counted)
      // A suppression without an end time covers only failures that have not changed since it was created.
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
  buildWarnings(result: Outcome | undefined): Warning[] {
    const isUndecided = ({ hostname = '*', tests }: Suppression) =>
      result === undefined ||
      result.unknownByTest.some((item) => createHostMatcher(hostname)(item.hostname)) ||
      result.tests.some(({ number, verdict }) => verdict === 'skipped' && coversTest(tests, number))
    const ended = this.rules.filter(
      (rule) => rule.until === undefined && !this.counts.has(rule.name) && !isUndecided(rule),
    )
    return [
      ...this.buildMatchWarnings(),
      ...ended.map(({ name }) => queryWarnings.create('suppression-ended', { name })),
    ]
  }

  private buildMatchWarnings(): Warning[] {
    return [...this.counts].flatMap(([name, { suppressed, changed }]) => [
      ...(suppressed > 0 ? [queryWarnings.create('suppressed', { name, failures: suppressed })] : []),
      ...(changed > 0 ? [queryWarnings.create('suppression-over', { name, failures: changed })] : []),
    ])
  }
}

const coversTest = (tests: string | undefined, test: number) =>
  tests === undefined || isInRanges(tests.split(','), test)

type FailureMatcher = (failure: HostFinding, test: number) => boolean

function compileMatcher({ tests, hostname, about }: Suppression): FailureMatcher {
  const matchesHost = hostname === undefined ? () => true : createHostMatcher(hostname)
  const matchesSubject = about === undefined ? () => true : compileFailureMatcher(about)
  return (failure, test) =>
    coversTest(tests, test) &&
    matchesHost(failure.hostname) &&
    matchesSubject({ ...failure.about, reason: failure.reason })
}
