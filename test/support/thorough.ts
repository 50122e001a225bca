import { appendFileSync } from 'node:fs'
import { onTestFinished, test } from 'vitest'

/** `NETQ_TEST_THOROUGH=1 npm test` runs long loops in full. The figures in docs/ come from such runs. */
export const thorough = process.env.NETQ_TEST_THOROUGH === '1'

/** Set by `npm run test:all`. */
export const runsAllTiers = process.env.NETQ_TEST_ALL === '1'

/** `npm test` without paths shortens the long loops. CI, `test:changed` and a run of named files do not. */
const quick = process.env.NETQ_TEST_QUICK === '1' && !thorough
const QUICK_FRACTION = 0.1

/** Returns how many of a long loop's repetitions to run. */
export const countRuns = (count: number): number => (quick ? Math.ceil(count * QUICK_FRACTION) : count)

/** Returns the cases of a long loop to run. */
export const selectCases = <T>(all: readonly T[]): T[] => pickEvenly(all, countRuns(all.length))

/** Declares a test that needs seconds of CPU for the size of its input. Plain `npm test` leaves it out. */
export function testAtScale(name: string, run: () => unknown, timeoutMs?: number): void {
  if (!quick) test(name, run, timeoutMs)
}

/** Stops the clock of the checks' deadlines until the test ends, so that speed decides no verdict. */
export function suspendDeadlines(): void {
  const { now } = performance
  const frozenMs = performance.now()
  performance.now = () => frozenMs
  onTestFinished(() => {
    performance.now = now
  })
}

const pickEvenly = <T>(all: readonly T[], count: number): T[] =>
  Array.from({ length: count }, (_, i) => all[Math.floor(((i + 0.5) * all.length) / count)]!)

/**
 * Returns all items in a thorough run, otherwise `count` evenly spaced ones.
 * @param getName names an item in CI's summary of omitted cases; not needed for repetitions of one case
 */
export function sample<T>(
  what: string,
  all: readonly T[],
  count: number,
  getName?: (item: T) => string,
): T[] {
  if (thorough || all.length <= count) return [...all]
  process.stdout.write(`${what}: ${count} of ${all.length} (NETQ_TEST_THOROUGH=1 runs all)\n`)
  const chosen = pickEvenly(all, count)
  const omitted = getName ? all.filter((item) => !chosen.includes(item)).map(getName) : []
  const file = process.env.NETQ_TEST_OMITTED
  if (file) appendFileSync(file, `${JSON.stringify({ what, count, total: all.length, omitted })}\n`)
  return chosen
}
