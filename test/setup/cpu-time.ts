import { appendFileSync, readFileSync } from 'node:fs'
import { relative } from 'node:path'
import { afterAll, expect } from 'vitest'

/**
 * Measures the CPU time of each test file, for budget-reporter.ts. `NETQ_TEST_SPENT=<file> npm test` also
 * appends a line per test file: its own CPU seconds, those of its child processes, and its name. Processes
 * that outlive their parent, such as a server's Redis, are not counted.
 */
const target = process.env.NETQ_TEST_SPENT
const before = seconds()

// biome-ignore lint/correctness/noEmptyPattern: Vitest requires a pattern for the fixtures.
afterAll(({}, file) => {
  const [own = 0, started = 0] = seconds().map((now, i) => now - before[i]!)
  Object.assign(file.meta, { cpuSeconds: own + started })
  const name = relative(process.cwd(), expect.getState().testPath ?? '')
  if (target !== undefined) appendFileSync(target, `${own.toFixed(2)} ${started.toFixed(2)} ${name}\n`)
})

/** Reads fields 14 to 17 of /proc/self/stat, in hundredths of a second. */
function seconds(): [own: number, started: number] {
  const stat = readFileSync('/proc/self/stat', 'utf8')
  const fields = stat
    .slice(stat.lastIndexOf(')') + 2)
    .split(' ')
    .map(Number)
  const [user = 0, system = 0, childrenUser = 0, childrenSystem = 0] = fields.slice(11)
  return [(user + system) / 100, (childrenUser + childrenSystem) / 100]
}
