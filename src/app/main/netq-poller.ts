import { runDaemon } from '../../base/platform/daemon/daemon.ts'
import { createLog } from '../../base/platform/log.ts'
import { PollerDaemon } from '../netq-poller.ts'

runDaemon(createLog('netq-poller'), (deps) => new PollerDaemon({ ...deps, env: process.env }))
