import { StatsPushd } from '../app/netq-stats-pushd.ts'
import { runDaemon } from '../platform/daemon/daemon.ts'
import { makeLog } from '../platform/log.ts'

runDaemon(makeLog('netq-stats-pushd'), (parts) => new StatsPushd(parts))
