import { appendFileSync } from 'node:fs'

/** `NETQ_TEST_THOROUGH=1 npm test` runs long loops in full. The figures in docs/ come from such runs. */
export const thorough = process.env.NETQ_TEST_THOROUGH === '1'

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
  const chosen = Array.from({ length: count }, (_, i) => all[Math.floor(((i + 0.5) * all.length) / count)]!)
  const omitted = getName ? all.filter((item) => !chosen.includes(item)).map(getName) : []
  const file = process.env.NETQ_TEST_OMITTED
  if (file) appendFileSync(file, `${JSON.stringify({ what, count, total: all.length, omitted })}\n`)
  return chosen
}
