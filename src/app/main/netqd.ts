import { setFlagsFromString } from 'node:v8'
import { runDaemon } from '../../base/platform/daemon/daemon.ts'
import { createLog } from '../../base/platform/log.ts'
import { startMemoryControl } from '../../query/service/memory.ts'
import { QueryDaemon } from '../netqd.ts'

// Query data is short-lived, and with a high heap limit V8 lets the heap grow to four times the live size.
// Running all checks on 1,000 nodes three times peaks at 396 MiB instead of 592, in the same time (measured).
setFlagsFromString('--heap-growing-percent=40')
// The rows of small tables are kept, from which V8 would conclude that the millions of routes are too.
setFlagsFromString('--no-allocation-site-pretenuring')
// The young generation of a worker keeps this size while the process is small.
setFlagsFromString('--min-semi-space-size=2')

void startMemoryControl()

runDaemon(createLog('netqd'), (deps) => new QueryDaemon({ ...deps, env: process.env }))
