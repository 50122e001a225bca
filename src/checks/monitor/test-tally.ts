import { truncatePrintable } from '../../base/text/format/table.ts'
import type { ValidationResult } from '../../protocol/alerts/validation-result.ts'
import {
  type CheckFinding,
  type CheckResult,
  isAdvisory,
  toFindingKey,
  toVerdict,
} from '../engine/evaluate.ts'
import type { CheckDefinition } from '../engine/types.ts'

const MAX_DESCRIPTION_CHARS = 500

/** What one test contributes to the verdict of its check. */
export interface TestTally {
  readonly judged: number
  readonly failed: number
  /** Identifies the unknown findings, which several tests of a check may share. */
  readonly unknownKeys: readonly string[]
  /** True if an unknown finding counts toward the verdict. */
  readonly isUndecided: boolean
  readonly firstFailed: string | undefined
  readonly firstUnknown: string | undefined
}

/** @param number that of the one test that has run */
export function toTestTally(
  { tests, failed, unknown, unknownByTest }: CheckResult,
  number: number,
): TestTally {
  return {
    judged: tests[number]!.judged,
    failed: failed.length,
    unknownKeys: unknown.map((finding) => `${toFindingKey(finding)}\t${finding.reason}`),
    isUndecided: !unknownByTest.every(isAdvisory),
    firstFailed: failed[0] && describeFinding(failed[0]),
    firstUnknown: unknown[0] && describeFinding(unknown[0]),
  }
}

/** For example `leaf01 default swp51: not established`. */
const describeFinding = ({ hostname, about, reason }: CheckFinding): string =>
  truncatePrintable(`${[hostname, ...Object.values(about)].join(' ')}: ${reason}`, MAX_DESCRIPTION_CHARS)

export type CheckTally = Pick<ValidationResult, 'verdict' | 'judged' | 'failed' | 'unknown' | 'what'>

/** Counts like `netq check` with these tests. */
export function sumTallies({ hasDisjointTests }: CheckDefinition, tallies: readonly TestTally[]): CheckTally {
  const sum = (counts: readonly number[]) => counts.reduce((total, count) => total + count, 0)
  const judgedByTest = tallies.map((tally) => tally.judged)
  const judged = hasDisjointTests ? sum(judgedByTest) : Math.max(0, ...judgedByTest)
  const failed = sum(tallies.map((tally) => tally.failed))
  const unknown = new Set(tallies.flatMap(({ unknownKeys }) => unknownKeys)).size
  const isUndecided = tallies.some((tally) => tally.isUndecided)
  const firsts = [...tallies.map((one) => one.firstFailed), ...tallies.map((one) => one.firstUnknown)]
  const what = firsts.find((text) => text !== undefined)
  return { verdict: toVerdict(judged, failed, isUndecided), judged, failed, unknown, ...(what && { what }) }
}
