import { NotifierDaemon } from '../app/netq-notifier.ts'
import { runDaemon } from '../platform/daemon/daemon.ts'
import { releaseMemoryWhenIdle } from '../platform/daemon/idle-memory.ts'
import { optimizeOnlyHotCode } from '../platform/daemon/optimization.ts'
import { createLog, type LogLevel } from '../platform/log.ts'

releaseMemoryWhenIdle()
optimizeOnlyHotCode()

let level: LogLevel = 'info'
const logLevel = (newLevel: LogLevel) => {
  level = newLevel
}
runDaemon(
  createLog('netq-notifier', () => level),
  (deps) => new NotifierDaemon({ ...deps, logLevel }),
)
