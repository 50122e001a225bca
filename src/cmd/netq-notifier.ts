import { NotifierDaemon } from '../app/netq-notifier.ts'
import { runDaemon } from '../platform/daemon/daemon.ts'
import { type Level, makeLog } from '../platform/log.ts'

let level: Level = 'info'
const logLevel = (wanted: Level) => {
  level = wanted
}
runDaemon(
  makeLog('netq-notifier', () => level),
  (parts) => new NotifierDaemon({ ...parts, logLevel }),
)
