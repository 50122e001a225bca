/** `NETQ_TEST_THOROUGH=1 npm test` runs long loops in full. The figures in docs/ come from such runs. */
export const thorough = process.env.NETQ_TEST_THOROUGH === '1'

/** Returns all items in a thorough run, otherwise `count` evenly spaced ones. */
export function sample<T>(what: string, all: readonly T[], count: number): T[] {
  if (thorough || all.length <= count) return [...all]
  process.stdout.write(`${what}: ${count} of ${all.length} (NETQ_TEST_THOROUGH=1 runs all)\n`)
  return Array.from({ length: count }, (_, i) => all[Math.floor(((i + 0.5) * all.length) / count)]!)
}
