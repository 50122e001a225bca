import { runDaemon } from '../../base/platform/daemon/daemon.ts'
import { releaseMemoryWhenIdle } from '../../base/platform/daemon/idle-memory.ts'
import { optimizeOnlyHotCode } from '../../base/platform/daemon/optimization.ts'
import { createLog, type LogLevel } from '../../base/platform/log.ts'
import { NotifierDaemon } from '../netq-notifier.ts'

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
