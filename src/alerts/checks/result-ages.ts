import type { ContinuousCheckResult } from '../../protocol/alerts/alert.ts'
import { STABLE_MS, STALE_MS } from '../../protocol/alerts/timing.ts'
import type { CheckProgress, ListedTest } from '../../protocol/checks/continuous-checks.ts'

/**
 * Knows when each test's result was last known to hold. A result ages while its test has changes to see, and
 * while netqd does not answer. Times are in milliseconds on a monotonic clock.
 */
export class ResultAges {
  private tests: readonly ListedTest[] = []
  /** By test ID. A test that has not run has no entry. */
  private readonly currentAt = new Map<string, number>()

  update({ tests, reports, behind = [] }: CheckProgress, now: number): void {
    this.tests = tests
    const ids = new Set(tests.map(({ id }) => id))
    for (const id of this.currentAt.keys()) {
      if (!ids.has(id)) this.currentAt.delete(id)
      else if (!behind.includes(id)) this.currentAt.set(id, now)
    }
    for (const { id } of reports) this.currentAt.set(id, now)
  }

  /** Returns the checks whose results are too old to pass. */
  listOutdatedChecks(now: number): string[] {
    return [...new Set(this.listOlder(STABLE_MS, now).map(({ check }) => check))]
  }

  /** Makes the verdict of an outdated check unknown, unless it has failed. */
  withdrawPasses(results: readonly ContinuousCheckResult[], now: number): ContinuousCheckResult[] {
    const outdated = this.listOutdatedChecks(now)
    return results.map((result) =>
      result.verdict === 'passed' && outdated.includes(result.check)
        ? { ...result, verdict: 'unknown' }
        : result,
    )
  }

  /** Describes the tests that no longer cover the network, if any. */
  describeStaleTests(now: number): string | undefined {
    const names = this.listOlder(STALE_MS, now).map(({ check, test }) => `${check}: ${test}`)
    if (names.length === 0) return undefined
    return `failures may raise no alert, because these tests are over ${STALE_MS / 1000} s behind the changes: ${names.join(', ')}`
  }

  /** Returns the time of the oldest result that a page would wait for. */
  findOldestAwaited(now: number): number {
    const times = this.tests.map(({ id, isSlow }) => (isSlow ? now : (this.currentAt.get(id) ?? now)))
    return Math.min(now, ...times)
  }

  private listOlder(ageMs: number, now: number): ListedTest[] {
    return this.tests.filter(({ id }) => now - (this.currentAt.get(id) ?? now) > ageMs)
  }
}
