import { startLoop } from '../../platform/daemon/daemon.ts'
import { openLocalStore } from '../../server/api/core/forward-to-master.ts'
import { editLogins } from '../../server/api/security/agent-logins.ts'
import type { AuditRecorder } from '../../server/audit/recorder.ts'
import { AclSynchronizer } from '../../server/logins/acl-synchronizer.ts'
import { tendServerAgents } from '../../server/logins/server-agents.ts'
import type { ControlLoop } from './control-loop.ts'
import type { ClusterDaemonDeps } from './local-server.ts'

/** Starts the loops that enforce the store-access setting. */
export function startLoginLoops(deps: ClusterDaemonDeps, control: ControlLoop, audit: AuditRecorder): void {
  const { self, identity, local, controller } = control
  const synchronizer = new AclSynchronizer({
    openAdmin: () => local.redisWithLongTimeout(),
    secrets: () => controller.secrets,
  })
  startLoop(deps, 'Redis users', () => synchronizer.poll())
  startLoop(deps, "servers' agents", () =>
    tendServerAgents({
      paths: deps.paths,
      self,
      fingerprint: identity.fingerprint,
      openStore: () => openLocalStore(control),
      write: (edit) => editLogins(control, edit),
      audit: (event) => audit.record(event),
    }),
  )
}
