import { NotifierDaemon } from '../app/netq-notifier.ts'
import { runDaemon } from '../platform/daemon/daemon.ts'
import { createLog, type LogLevel } from '../platform/log.ts'

let level: LogLevel = 'info'
const logLevel = (wanted: LogLevel) => {
  level = wanted
}
runDaemon(
  createLog('netq-notifier', () => level),
  (parts) => new NotifierDaemon({ ...parts, logLevel }),
)
