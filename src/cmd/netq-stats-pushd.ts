import { StatsDaemon } from '../app/netq-stats-pushd.ts'
import { runDaemon } from '../platform/daemon/daemon.ts'
import { releaseMemoryWhenIdle } from '../platform/daemon/idle-memory.ts'
import { optimizeOnlyHotCode } from '../platform/daemon/optimization.ts'
import { createLog } from '../platform/log.ts'

releaseMemoryWhenIdle()
optimizeOnlyHotCode()

runDaemon(createLog('netq-stats-pushd'), (deps) => new StatsDaemon(deps))
