import { readSync, writeFileSync } from 'node:fs'
import { applySeccompSandbox } from '../../base/platform/native/seccomp.ts'
import { createLineReader } from '../../base/text/parse/line-reader.ts'
import { serveSqlRequest } from '../../query/sql/engine.ts'

/**
 * Sandbox for one SQL query, started by netqd as `netq-query <CPU seconds> <memory MiB>`. The query and all
 * its data arrive on standard input; after startup the process can open no file and reach no other process.
 */
const [seconds = 0, mebibytes = 0] = process.argv.slice(2).map(Number)
const exit = await applySeccompSandbox(seconds, mebibytes * 2 ** 20)
const nextLine = createLineReader((buffer) => readSync(0, buffer))
serveSqlRequest(nextLine, (line) => writeFileSync(1, line))
exit()
