import { runDaemon } from '../../base/platform/daemon/daemon.ts'
import { createLog } from '../../base/platform/log.ts'
import { ConsoleDaemon } from '../netq-gui.ts'

runDaemon(createLog('netq-gui'), (deps) => new ConsoleDaemon({ ...deps, env: process.env }))
