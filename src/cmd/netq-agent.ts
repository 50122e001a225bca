import { setFlagsFromString } from 'node:v8'
import { AgentDaemon } from '../app/netq-agent.ts'
import { runDaemon } from '../platform/daemon/daemon.ts'
import { createLog, type LogLevel } from '../platform/log.ts'

// A switch has little memory and a reading of a large table is all garbage a moment later: with 10,000 routes
// that change 110 MB instead of 290 MB, at 2.6 times the processor time of such a reading (measured), which
// the rest after it bounds. The room for what is new stays at 1 or 2 MB: it would grow to 16, and stay so.
setFlagsFromString('--optimize-for-size --semi-space-growth-factor=1')

let level: LogLevel = 'info'
const logLevel = (newLevel: LogLevel) => {
  level = newLevel
}
runDaemon(
  createLog('netq-agent', () => level),
  (deps) => new AgentDaemon({ ...deps, logLevel }),
)
