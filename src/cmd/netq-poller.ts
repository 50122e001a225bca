import { PollerDaemon } from '../app/netq-poller.ts'
import { runDaemon } from '../platform/daemon/daemon.ts'
import { createLog } from '../platform/log.ts'

runDaemon(createLog('netq-poller'), (deps) => new PollerDaemon({ ...deps, env: process.env }))
