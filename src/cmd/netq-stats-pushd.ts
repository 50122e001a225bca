import { StatsDaemon } from '../app/netq-stats-pushd.ts'
import { runDaemon } from '../platform/daemon/daemon.ts'
import { createLog } from '../platform/log.ts'

runDaemon(createLog('netq-stats-pushd'), (deps) => new StatsDaemon(deps))
