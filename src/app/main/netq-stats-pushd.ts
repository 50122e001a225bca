import { runDaemon } from '../../base/platform/daemon/daemon.ts'
import { releaseMemoryWhenIdle } from '../../base/platform/daemon/idle-memory.ts'
import { optimizeOnlyHotCode } from '../../base/platform/daemon/optimization.ts'
import { createLog } from '../../base/platform/log.ts'
import { StatsDaemon } from '../netq-stats-pushd.ts'

releaseMemoryWhenIdle()
optimizeOnlyHotCode()

runDaemon(createLog('netq-stats-pushd'), (deps) => new StatsDaemon(deps))
