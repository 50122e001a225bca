import { setFlagsFromString } from 'node:v8'
import { runDaemon } from '../../base/platform/daemon/daemon.ts'
import { createLog, type LogLevel } from '../../base/platform/log.ts'
import { AgentDaemon } from '../netq-agent.ts'

// Switches have little memory. With 10,000 changing routes the first two flags cut it from 290 to 110 MB, at
// 2.6 times the CPU time per poll (measured), which the pause after each poll bounds. TurboFan costs another
// 10 MB, and Maglev alone collects a large table as fast.
setFlagsFromString('--optimize-for-size --semi-space-growth-factor=1 --no-turbofan')

let level: LogLevel = 'info'
const logLevel = (newLevel: LogLevel) => {
  level = newLevel
}
runDaemon(
  createLog('netq-agent', () => level),
  (deps) => new AgentDaemon({ ...deps, logLevel }),
)
