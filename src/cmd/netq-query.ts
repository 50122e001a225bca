import { readSync, writeFileSync } from 'node:fs'
import { applySeccompSandbox } from '../platform/native/seccomp.ts'
import { serveSqlRequest } from '../query/sql/engine.ts'
import { createLineReader } from '../text/parse/line-reader.ts'

/**
 * Started by netqd for one query, which comes on its standard input with all that it may read: after its
 * start it opens nothing, and reaches no other process. `netq-query <seconds> <MiB>`: what it may take of a
 * processor and of memory.
 */
const [seconds = 0, mebibytes = 0] = process.argv.slice(2).map(Number)
const exit = await applySeccompSandbox(seconds, mebibytes * 2 ** 20)
const nextLine = createLineReader((buffer) => readSync(0, buffer))
serveSqlRequest(nextLine, (line) => writeFileSync(1, line))
exit()
