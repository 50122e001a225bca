import { appendFileSync, readFileSync } from 'node:fs'
import { relative } from 'node:path'
import { afterAll, expect } from 'vitest'

/**
 * `NETQ_TEST_SPENT=<file> npm test` appends a line per test file: its own CPU seconds, those of its child
 * processes, and its name. Processes that outlive their parent, such as a server's Redis, are not counted.
 */
const target = process.env.NETQ_TEST_SPENT

if (target !== undefined) {
  const before = seconds()
  afterAll(() => {
    const [own = 0, started = 0] = seconds().map((now, i) => now - before[i]!)
    const name = relative(process.cwd(), expect.getState().testPath ?? '')
    appendFileSync(target, `${own.toFixed(2)} ${started.toFixed(2)} ${name}\n`)
  })
}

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
