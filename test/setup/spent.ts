import { appendFileSync, readFileSync } from 'node:fs'
import { relative } from 'node:path'
import { afterAll, expect } from 'vitest'

/**
 * `NETQ_TEST_SPENT=<file> npm test`: each test file adds a line to that file, with the seconds of a core that
 * it took itself, those of the programs that it started, and its name. What outlives the program that started
 * it is not counted: a server's Redis, a tenth of what its cts-auth takes.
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

/** Of this process, and of its children that have ended, with theirs: fields 14 to 17, in hundredths. */
function seconds(): [own: number, started: number] {
  const stat = readFileSync('/proc/self/stat', 'utf8')
  const fields = stat
    .slice(stat.lastIndexOf(')') + 2)
    .split(' ')
    .map(Number)
  const [user = 0, system = 0, childrenUser = 0, childrenSystem = 0] = fields.slice(11)
  return [(user + system) / 100, (childrenUser + childrenSystem) / 100]
}
