import { CtsAuth } from '../app/cts-auth.ts'
import { runDaemon } from '../platform/daemon/daemon.ts'
import { makeLog } from '../platform/log.ts'

const log = makeLog('cts-auth')
runDaemon(log, ({ address: given, ...parts }) => {
  // Whoever keeps this service running (systemd) starts it again.
  const end = () => void parts.releasers.releaseAll(log).then(() => process.exit(0))
  return new CtsAuth({ ...parts, given, end })
})
