import { ClusterDaemon } from '../app/cts-auth.ts'
import { runDaemon } from '../platform/daemon/daemon.ts'
import { createLog } from '../platform/log.ts'

const log = createLog('cts-auth')
runDaemon(log, ({ address: configuredAddress, ...deps }) => {
  // The supervisor (systemd) starts the service again.
  const restart = () => void deps.shutdownHooks.runAll(log).then(() => process.exit(0))
  return new ClusterDaemon({ ...deps, configuredAddress, restart })
})
