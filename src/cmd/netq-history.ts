import { setFlagsFromString } from 'node:v8'
import { HistoryDaemon } from '../app/netq-history.ts'
import { runDaemon } from '../platform/daemon.ts'
import { makeLog } from '../platform/log.ts'

// What is read of the log, and what a piece is made of, is garbage a moment later. Left to itself V8 lets it
// grow to four times what is needed: 337 MB beside agents at full speed (measured).
setFlagsFromString('--heap-growing-percent=30')

runDaemon(makeLog('netq-history'), (parts) => new HistoryDaemon(parts))
