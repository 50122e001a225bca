import { StatsPushd } from '../app/netq-stats-pushd.ts'
import { runDaemon } from '../platform/daemon/daemon.ts'
import { createLog } from '../platform/log.ts'

runDaemon(createLog('netq-stats-pushd'), (parts) => new StatsPushd(parts))
