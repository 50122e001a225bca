import { setFlagsFromString } from 'node:v8'
import { AgentDaemon } from '../app/netq-agent.ts'
import { runDaemon } from '../platform/daemon/daemon.ts'
import { createLog, type LogLevel } from '../platform/log.ts'

// Switches have little memory, and polling a large table creates much garbage. With 10,000 changing routes
// these flags cut memory from 290 to 110 MB, at 2.6 times the CPU time per poll (measured); the pause after
// each poll bounds that cost. They also hold the young generation at 1 to 2 MB instead of 16.
setFlagsFromString('--optimize-for-size --semi-space-growth-factor=1')

let level: LogLevel = 'info'
const logLevel = (newLevel: LogLevel) => {
  level = newLevel
}
runDaemon(
  createLog('netq-agent', () => level),
  (deps) => new AgentDaemon({ ...deps, logLevel }),
)
