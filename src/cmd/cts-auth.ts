import { ClusterDaemon } from '../app/cts-auth.ts'
import { runDaemon } from '../platform/daemon/daemon.ts'
import { createLog } from '../platform/log.ts'

const log = createLog('cts-auth')
runDaemon(log, ({ address: given, ...deps }) => {
  // Whoever keeps this service running (systemd) starts it again.
  const end = () => void deps.shutdownHooks.runAll(log).then(() => process.exit(0))
  return new ClusterDaemon({ ...deps, configuredAddress: given, restart: end })
})
