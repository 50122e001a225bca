import { ConsoleDaemon } from '../app/netq-gui.ts'
import { runDaemon } from '../platform/daemon/daemon.ts'
import { createLog } from '../platform/log.ts'

runDaemon(createLog('netq-gui'), (deps) => new ConsoleDaemon({ ...deps, env: process.env }))
