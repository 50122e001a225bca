import type { AuditRecorder } from '../../access/audit/recorder.ts'
import { SessionMonitor } from '../../access/auth/session-monitor.ts'
import { SessionManager } from '../../access/auth/sessions.ts'
import { SsoSettingCache } from '../../access/auth/sso/setting-cache.ts'
import { readSsoSetting } from '../../admin/settings/sso/handlers.ts'
import { collectReports } from '../../cluster/control/decide/cluster-facts.ts'
import type { ControlLoop } from './control-loop.ts'
import type { ClusterDaemonDeps } from './local-server.ts'

export interface ConsoleSessions {
  readonly sessions: SessionManager
  readonly monitor: SessionMonitor
  readonly ssoSetting: SsoSettingCache
}

/** Loads the console's sessions. The servers exchange logouts through their reports. */
export function createConsoleSessions(
  { paths, log }: ClusterDaemonDeps,
  { controller, local, observer, addReportFields }: ControlLoop,
  audit: AuditRecorder,
): ConsoleSessions {
  const ssoSetting = new SsoSettingCache(() => readSsoSetting({ controller, local }))
  const sessions = new SessionManager(
    () => controller.secrets.key,
    async () => (await ssoSetting.fetch())?.revision,
  )
  const monitor = new SessionMonitor({ paths, sessions, audit, log })
  addReportFields(() =>
    monitor.exchangeReports(observer.last ? collectReports(observer.last.view).values() : []),
  )
  return { sessions, monitor, ssoSetting }
}
