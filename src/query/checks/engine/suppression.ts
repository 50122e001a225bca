import { queryWarnings, type Warning } from '../../../model/messages/warnings.ts'
import { compileFailureMatcher, type Suppression } from '../../../model/settings/suppression.ts'
import { createHostMatcher } from '../../../text/net/hostname.ts'
import { isInRanges } from '../../../text/parse/ranges.ts'
import type { TestFinding } from './types.ts'

type HostFinding = TestFinding & { readonly hostname: string }

/** What of a check could not be judged, and which tests were made. */
interface Outcome {
  readonly unknownByTest: readonly HostFinding[]
  readonly tests: readonly { readonly number: number; readonly verdict: string }[]
}

/** By which of these a failure of the test of that number is suppressed; undefined: it counts. */
export type SuppressionLookup = (failure: HostFinding, test: number) => string | undefined

/** What the operators' suppressions do with the failures of one check at a moment, and what is to be said. */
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
      // Made for this failure: one that has changed since is another.
      const hasChanged = rule.until === undefined && (failure.since ?? 0) > rule.created
      counted[hasChanged ? 'changed' : 'suppressed'] += 1
      if (!hasChanged) suppressedBy ??= rule.name
    }
    return suppressedBy
  }

  /**
   * Of each that had to do with the answer, and of each whose cause has ended: nothing fails any more of what
   * it was made for.
   * @param result undefined: not everything was asked for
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
