import { ConsoleDaemon } from '../app/netq-gui.ts'
import { runDaemon } from '../platform/daemon/daemon.ts'
import { makeLog } from '../platform/log.ts'

runDaemon(makeLog('netq-gui'), (parts) => new ConsoleDaemon(parts))
