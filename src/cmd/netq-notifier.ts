import { NotifierDaemon } from '../app/netq-notifier.ts'
import { runDaemon } from '../platform/daemon/daemon.ts'
import { createLog, type LogLevel } from '../platform/log.ts'

let level: LogLevel = 'info'
const logLevel = (newLevel: LogLevel) => {
  level = newLevel
}
runDaemon(
  createLog('netq-notifier', () => level),
  (deps) => new NotifierDaemon({ ...deps, logLevel }),
)
