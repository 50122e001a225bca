import { NotifierDaemon } from '../app/netq-notifier.ts'
import { runDaemon } from '../platform/daemon/daemon.ts'
import { releaseMemoryWhenIdle } from '../platform/daemon/idle-memory.ts'
import { createLog, type LogLevel } from '../platform/log.ts'

releaseMemoryWhenIdle()

let level: LogLevel = 'info'
const logLevel = (newLevel: LogLevel) => {
  level = newLevel
}
runDaemon(
  createLog('netq-notifier', () => level),
  (deps) => new NotifierDaemon({ ...deps, logLevel }),
)
