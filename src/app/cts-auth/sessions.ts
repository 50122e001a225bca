import type { AuditRecorder } from '../../server/audit/recorder.ts'
import { SessionMonitor } from '../../server/auth/session-monitor.ts'
import { SessionManager } from '../../server/auth/sessions.ts'
import { collectReports } from '../../server/control/decide/cluster-facts.ts'
import type { ControlLoop } from './control-loop.ts'
import type { ClusterDaemonDeps } from './local-server.ts'

export interface ConsoleSessions {
  readonly sessions: SessionManager
  readonly monitor: SessionMonitor
}

/** Loads the console's sessions. The servers exchange logouts through their reports. */
export function createConsoleSessions(
  { paths, log }: ClusterDaemonDeps,
  { controller, observer, addReportFields }: ControlLoop,
  audit: AuditRecorder,
): ConsoleSessions {
  const sessions = new SessionManager(() => controller.secrets.key)
  const monitor = new SessionMonitor({ paths, sessions, audit, log })
  addReportFields(() =>
    monitor.exchangeReports(observer.last ? collectReports(observer.last.view).values() : []),
  )
  return { sessions, monitor }
}
