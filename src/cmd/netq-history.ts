import { setFlagsFromString } from 'node:v8'
import { HistoryDaemon } from '../app/netq-history.ts'
import { runDaemon } from '../platform/daemon/daemon.ts'
import { createLog } from '../platform/log.ts'

// What is read of the log, and what a piece is made of, is garbage a moment later. Left to itself V8 lets it
// grow, and keeps the room: 313 MB at rest after a flood (measured). Packing takes 8 us a change so, not 4.
setFlagsFromString('--optimize-for-size --semi-space-growth-factor=1')

runDaemon(createLog('netq-history'), (deps) => new HistoryDaemon(deps))
