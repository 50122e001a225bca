import { setFlagsFromString } from 'node:v8'
import { runDaemon } from '../../base/platform/daemon/daemon.ts'
import { releaseMemoryWhenIdle } from '../../base/platform/daemon/idle-memory.ts'
import { optimizeOnlyHotCode } from '../../base/platform/daemon/optimization.ts'
import { createLog } from '../../base/platform/log.ts'
import { ClusterDaemon } from '../cts-auth.ts'

// The polls leave garbage in the old generation, which V8 would let grow to three times the live size.
setFlagsFromString('--heap-growing-percent=40')
releaseMemoryWhenIdle()
optimizeOnlyHotCode()

const log = createLog('cts-auth')
runDaemon(log, ({ address: configuredAddress, ...deps }) => {
  // The supervisor (systemd) starts the service again.
  const restart = () => void deps.shutdownHooks.runAll(log).then(() => process.exit(0))
  return new ClusterDaemon({ ...deps, configuredAddress, restart })
})
