import { queryWarnings, type Warning } from '../../../model/messages/warnings.ts'
import { compileFailureMatcher, type Suppression } from '../../../model/settings/suppression.ts'
import { createHostMatcher } from '../../../text/net/hostname.ts'
import { isInRanges } from '../../../text/parse/ranges.ts'
import type { Finding } from './types.ts'

type At = Finding & { readonly hostname: string }

/** What of a check could not be judged, and which tests were made. */
interface Outcome {
  readonly open: readonly At[]
  readonly tests: readonly { readonly number: number; readonly verdict: string }[]
}

/** By which of these a failure of the test of that number is suppressed; undefined: it counts. */
export type Suppresses = (failed: At, test: number) => string | undefined

/** What the operators' suppressions do with the failures of one check at a moment, and what is to be said. */
export class Suppressing {
  private readonly rules: readonly (Suppression & { readonly fits: Fits })[]
  private readonly counts = new Map<string, { held: number; over: number }>()

  /** @param at ms since the epoch */
  constructor(all: readonly Suppression[], check: string, at: number) {
    this.rules = all
      .filter((one) => one.check === check && one.created <= at && at < (one.until ?? Number.MAX_VALUE))
      .map((one) => ({ ...one, fits: fitting(one) }))
  }

  readonly by: Suppresses = (failed, test) => {
    let by: string | undefined
    for (const rule of this.rules) {
      if (!rule.fits(failed, test)) continue
      const counted = this.counts.get(rule.name) ?? { held: 0, over: 0 }
      this.counts.set(rule.name, counted)
      // Made for this failure: one that has changed since is another.
      const isOver = rule.until === undefined && (failed.since ?? 0) > rule.created
      counted[isOver ? 'over' : 'held'] += 1
      if (!isOver) by ??= rule.name
    }
    return by
  }

  /**
   * Of each that had to do with the answer, and of each whose cause has ended: nothing fails any more of what
   * it was made for.
   * @param result undefined: not everything was asked for
   */
  notes(result: Outcome | undefined): Warning[] {
    const isOpen = ({ hostname = '*', tests }: Suppression) =>
      result === undefined ||
      result.open.some((one) => createHostMatcher(hostname)(one.hostname)) ||
      result.tests.some(({ number, verdict }) => verdict === 'skipped' && isOfTest(tests, number))
    const ended = this.rules.filter(
      (rule) => rule.until === undefined && !this.counts.has(rule.name) && !isOpen(rule),
    )
    return [
      ...this.touched(),
      ...ended.map(({ name }) => queryWarnings.create('suppression-ended', { name })),
    ]
  }

  private touched(): Warning[] {
    return [...this.counts].flatMap(([name, { held, over }]) => [
      ...(held > 0 ? [queryWarnings.create('suppressed', { name, failures: held })] : []),
      ...(over > 0 ? [queryWarnings.create('suppression-over', { name, failures: over })] : []),
    ])
  }
}

const isOfTest = (tests: string | undefined, test: number) =>
  tests === undefined || isInRanges(tests.split(','), test)

type Fits = (failed: At, test: number) => boolean

function fitting({ tests, hostname, about }: Suppression): Fits {
  const isHost = hostname === undefined ? () => true : createHostMatcher(hostname)
  const isAbout = about === undefined ? () => true : compileFailureMatcher(about)
  return (failed, test) =>
    isOfTest(tests, test) && isHost(failed.hostname) && isAbout({ ...failed.about, reason: failed.reason })
}
