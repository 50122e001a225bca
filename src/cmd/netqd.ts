import { setFlagsFromString } from 'node:v8'
import { QueryDaemon } from '../app/netqd.ts'
import { runDaemon } from '../platform/daemon/daemon.ts'
import { createLog } from '../platform/log.ts'

// What an answer was made of is garbage a moment later, and V8 lets it grow to four times what is needed
// where a thread may have much. All checks of 1,000 nodes, three times: 396 MiB at most instead of 592, in as
// much time (measured).
setFlagsFromString('--heap-growing-percent=40')

runDaemon(createLog('netqd'), (deps) => new QueryDaemon(deps))
